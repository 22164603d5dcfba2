import { createHmac } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { signCookie, valueOf } from './cookie.ts';
import { hmac } from './sha256.ts';

test('the signature is HMAC-SHA256', async () => {
  await fc.assert(
    fc.property(fc.string({ maxLength: 64 }), fc.string({ maxLength: 200 }), (secret, text) => {
      expect(hmac(secret, text)).toBe(createHmac('sha256', secret).update(text).digest('hex'));
    }),
    { numRuns: 200 },
  );
});

test('a cookie with an invalid signature is rejected', () => {
  const [value, signature] = signCookie('s1', 7);
  expect(valueOf('s1', [value, signature])).toBe(7);
  expect(() => valueOf('s1', [8, signature])).toThrow('invalid signature');
  expect(() => valueOf('s2', [value, signature])).toThrow('invalid signature');
});
