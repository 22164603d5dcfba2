import { expect, test } from 'vitest';
import { parseLine } from './assertions.ts';

const line = (fields: object): string =>
  JSON.stringify({ antithesis_assert: { message: 'm', must_hit: true, hit: true, ...fields } });

test.for([
  [{ assert_type: 'always', condition: true }, 'always', true],
  [{ assert_type: 'always', condition: false, must_hit: false }, 'always', false],
  [{ assert_type: 'always', condition: false, hit: false }, 'always', undefined],
  [{ assert_type: 'sometimes', condition: false }, 'sometimes', false],
  [{ assert_type: 'reachability', condition: false }, 'sometimes', true],
  // When code that should be unreachable is reached, the Python and JavaScript SDKs report `condition: true`, while the
  // other SDKs report `condition: false`.
  [{ assert_type: 'reachability', must_hit: false, condition: true }, 'always', false],
  [{ assert_type: 'reachability', must_hit: false, condition: false }, 'always', false],
  [{ assert_type: 'reachability', must_hit: false, condition: false, hit: false }, 'always', undefined],
] as const)('%j', ([fields, kind, holds]) => {
  expect(parseLine(line(fields))).toMatchObject({ message: 'm', kind, holds });
});

test('zero bytes and numbers that JSON lacks do not hide a failed assertion', () => {
  const text = line({ assert_type: 'always', condition: false, details: { a: 1, b: 2, c: 'NaN "inf"' } });
  expect(parseLine(`\0\0${text.replace(':1', ':NaN').replace(':2', ':-inf')}`)).toMatchObject({
    holds: false,
    seen: '{"a":"NaN","b":"-inf","c":"NaN \\"inf\\""}',
  });
});

test('other lines of the format are ignored, and malformed ones are reported', () => {
  expect(parseLine('{"antithesis_setup":"complete"}')).toBe('setup');
  expect(parseLine('{"antithesis_sdk":{"sdk_version":"0.7.0"}}')).toBeUndefined();
  expect(() => parseLine('{"antithesis_assert":{"mess')).toThrow('not JSON');
  expect(() => parseLine(line({ assert_type: 'always', condition: 'false' }))).toThrow('`condition`');
  expect(() => parseLine(line({ assert_type: 'always' }))).toThrow('`condition`');
  expect(() => parseLine(line({ assert_type: 'reachability', must_hit: undefined }))).toThrow('`must_hit`');
});
