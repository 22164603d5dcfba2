import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { quote } from './quote.ts';

/** Generates command arguments that consist mostly of shell metacharacters. */
const word = fc.string({
  unit: fc.oneof(
    fc.constantFrom(...'\'"`$\\ \n\t;&|<>(){}[]*?!#~=%^-'),
    fc.string({ minLength: 1, maxLength: 1 }),
  ),
});

test('a shell passes on quoted words unchanged', async () => {
  const words = fc.array(
    word.filter((text) => !text.includes('\0')),
    { minLength: 1, maxLength: 100, size: 'max' },
  );
  await fc.assert(
    fc.property(words, (sent) => {
      const received = execFileSync('sh', ['-c', quote(['printf', '%s\\0', ...sent])], { encoding: 'utf8' });
      expect(received.split('\0').slice(0, -1)).toEqual(sent);
    }),
    { numRuns: 10 },
  );
});

test('a word with a zero byte is rejected', () => {
  expect(() => quote(['echo', 'a\0b'])).toThrow(RangeError);
});
