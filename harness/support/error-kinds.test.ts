import { expect, test } from 'vitest';
import { soundsLikeDamage } from './error-kinds.ts';

test.for<[string, boolean]>([
  ['POST api/orders/k9 returned 500 the index is corrupt', true],
  ['could not decode stored row: Unexpected end of JSON input', true],
  ['failed to decode the response: unexpected EOF', false],
  ['Unexpected token \'\0\', "\0\0\0\0" is not valid JSON', true],
  ['Bad table magic number in 000012.sst', true],
  ['POST api/checksum/k9 returned 500 {"error":"connect ECONNREFUSED"}', false],
  [`${'x'.repeat(3000)}: the index is corrupt`, true],
  ["Table 't' is marked as crashed and should be repaired", true],
  ['another server process exited abnormally and possibly corrupted shared memory', false],
  ['starting up, 0 corrupt pages so far', false],
  ['starting up, 10 corrupt pages so far', true],
])('whether “%s” speaks of damaged data: %s', ([message, expected]) => {
  expect(soundsLikeDamage(message)).toBe(expected);
});
