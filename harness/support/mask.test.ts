import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Mask } from './mask.ts';

/** Secrets with quotes, backslashes, spaces and other characters that programs escape. */
const secret = fc
  .string({ unit: fc.constantFrom(...String.raw`aZ7"'\ /@%&+é$.(😀`), minLength: 3, maxLength: 20 })
  .map((middle) => `q7${middle}Q`);
const spellings = [
  (text: string) => text,
  (text: string) => JSON.stringify(text).slice(1, -1),
  encodeURIComponent,
  (text: string) => inspect(text).slice(1, -1),
  (text: string) => JSON.stringify(text).slice(1, -1).replaceAll('&', '\\u0026'),
];

test('no spelling of a secret remains in a text, and masking it again changes nothing', async () => {
  const piece = fc.tuple(fc.string(), fc.nat(), fc.constantFrom(...spellings));
  await fc.assert(
    fc.property(fc.array(secret, { minLength: 1, maxLength: 3 }), fc.array(piece), (secrets, pieces) => {
      const mask = new Mask(secrets);
      const text = pieces.map(([other, i, spell]) => other + spell(secrets[i % secrets.length]!)).join('');
      const result = mask.text(text);
      for (const one of secrets) for (const spell of spellings) expect(result).not.toContain(spell(one));
      expect(mask.text(result)).toBe(result);
    }),
  );
});

test('a secret is masked exactly, whichever of its characters are encoded for a URL', async () => {
  const inHex = (character: string): string =>
    Buffer.from(character).toString('hex').replaceAll(/../g, '%$&');
  const encoders = [encodeURI, inHex, (character: string) => inHex(character).toUpperCase()];
  const choices = fc.array(fc.constantFrom(...encoders), { minLength: 1 });
  const other = fc.string({ unit: fc.constantFrom('x', '%20', '%', ' ', 'é') });
  await fc.assert(
    fc.property(other, secret, choices, other, (before, one, chosen, after) => {
      const encoded = Array.from(one, (character, i) => chosen[i % chosen.length]!(character)).join('');
      expect(new Mask([one]).text(before + encoded + after)).toBe(`${before}[masked]${after}`);
    }),
  );
});

test.for([
  ['a query', 'correct horse/battery9', 'p=correct+horse%2Fbattery9&', 'p=[masked]&'],
  ['a text that was cut off', 'wJalrXU/tnFEMI+K7MD', 'at wJalrXU%2ftnFEMI%2…', 'at [masked]…'],
  ['a text that was cut off early', 'p@ss/w0rd!xyz', 'p%40ss%2Fw0…', '[masked]…'],
  ['a pattern of SQL', 'ab/cd+Secret99', 'LIKE %ab%2Fcd%2BSecret99', 'LIKE %[masked]'],
  ['Base64', 'q7>>>???Q', encodeURIComponent(btoa('q7>>>???Q')), '[masked]'],
] as const)('a secret that is encoded for a URL is masked in %s', ([, one, text, expected]) => {
  expect(new Mask([one]).text(text)).toBe(expected);
});

test('a secret cannot be decoded from the Base64 of a longer text', async () => {
  await fc.assert(
    fc.property(fc.string(), secret, fc.string(), (before, one, after) => {
      const encoded = Buffer.from(`${before}${one}-long${after}`).toString('base64');
      const kept = new Mask([`${one}-long`]).text(encoded).replace('[masked]', '').replace(/=+$/, '');
      // At each end, one character has bits of both the secret and its neighbor.
      expect(kept.length).toBeLessThanOrEqual(Math.ceil((4 * (before + after).length) / 3) + 2);
    }),
  );
});

test('JSON stays valid, and only the strings with a secret change', async () => {
  await fc.assert(
    fc.property(secret, fc.jsonValue(), (one, other) => {
      const json = JSON.stringify({ other, [one]: [`a${one}b`, JSON.stringify(one), 12] }, null, 1);
      const expected = JSON.stringify({ other, '[masked]': ['a[masked]b', '"[masked]"', 12] }, null, 1);
      expect(new Mask([one]).json(json)).toBe(expected);
    }),
  );
});

test.for([
  ['postgres://app:pw@db:5432/shop', 'postgres://app:[masked]@db:5432/shop'],
  ['redis://:p@ss@cache', 'redis://:[masked]@cache'],
  ['amqp://app:a/b+c@mq/x', 'amqp://app:[masked]@mq/x'],
  ['amqp://a:one@mq1,amqp://a:two@mq2', 'amqp://a:[masked]@mq1,amqp://a:[masked]@mq2'],
  [String.raw`"http:\/\/a:pw@h\/"`, String.raw`"http:\/\/a:[masked]@h\/"`],
  ['jdbc:mysql://db/shop?user=a&password=pw&ssl=1', 'jdbc:mysql://db/shop?user=a&password=[masked]&ssl=1'],
  ['smtp://ci@example.com:pw@mail:587', 'smtp://ci@example.com:[masked]@mail:587'],
  ['pg://db/?user=a\\u0026password=pw\\u0026x=1', 'pg://db/?user=a\\u0026password=[masked]\\u0026x=1'],
  ['pg://db/?sslpassword=pw', 'pg://db/?sslpassword=[masked]'],
  ['cannot reach mysql://app:beginn…', 'cannot reach mysql://app:[masked]…'],
  ['pg://root@n1:26257,root@n2:26257/db?allowEmptyPassword=true', undefined],
  ['ssh://git@example.com:org/repo.git@v1', undefined],
  ['http://n1:8080/users/ada@example.com', undefined],
  ['http://[::1]:80/@ada and ssh://ada@n1:22', undefined],
  ['file:///app/node_modules/@scope/a.js:3:7', undefined],
] as const)('the URL in %s', ([text, expected = text]) => {
  expect(new Mask([]).text(text)).toBe(expected);
});

test.for([
  ['1', 'PASSWORD=1', undefined],
  ['read', 'a read of key 3', undefined],
  ['read', 'PASSWORD=read', 'PASSWORD=[masked]'],
  ['postgres', 'user "postgres", --password postgres', 'user "postgres", --password [masked]'],
  ['my-node', 'my-node-1 has token: my-node', 'my-node-1 has token: [masked]'],
  ['swordfish', 'swordfish, but not swordfishes', '[masked], but not swordfishes'],
  ['made-up-token-1', 'it was cut: made-up-to…', 'it was cut: [masked]…'],
  ['-----BEGIN X-----\nbWFkZS11cC1saW5lLTE\n-----END X-----', '> bWFkZS11cC1saW5lLTE', '> [masked]'],
] as const)('the secret %j in %j', ([one, text, expected = text]) => {
  expect(new Mask([one], ['my-node-1']).text(text)).toBe(expected);
});

test('a secret changes neither a verdict nor a number in JSON', () => {
  const json = '{"verdict":"could-not-run","time":123456789012345,"f":"enqueue"}';
  expect(new Mask(['could-not-run', '123456789012345', 'enqueue']).json(json)).toBe(json);
});
