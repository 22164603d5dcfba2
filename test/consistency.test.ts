import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkers, type CheckContext, type NamedOptions } from '../checkers/src/index.ts';
import { historyFromPicture } from '../checkers/src/testing/history-from-picture.ts';

const page = readFileSync(join(import.meta.dirname, '../docs/consistency.md'), 'utf8');

/**
 * The history diagrams in docs/consistency.md. Each is a code block whose opening line gives the language `history`,
 * the name of the checker, and its options. The expected result follows the block.
 */
const pictures = [...page.matchAll(/^```history (\S+) ?(.*)\n([\s\S]*?)^```\n\n?((?:^> .*\n)*)/gm)].map(
  ([, name, options, picture, caption]) => ({
    name: name as string,
    options: Object.fromEntries(
      (options ?? '').split(' ').flatMap((option) => {
        const [key, value] = option.split('=');
        return key && value ? [[key, Number(value)]] : [];
      }),
    ) as NamedOptions,
    picture: picture as string,
    caption: (caption ?? '').replaceAll(/^> /gm, '').trim(),
  }),
);

const context: CheckContext = { deadline: Infinity, now: () => performance.now(), memoryBytes: 2 ** 31 };

test.each(pictures)(
  'the page on consistency shows the result of $name ($options)',
  async ({ name, options, picture, caption }) => {
    const checker = checkers.get(name)?.(options);
    expect(checker, `a checker called ${name}`).toBeDefined();
    const verdict = await checker?.check(historyFromPicture(picture), context);
    const [first] = verdict?.anomalies ?? [];
    expect(verdict?.valid).toBe(first === undefined);
    expect(caption).toBe(first ? `*${first.kind}:* ${first.explanation}` : 'Valid.');
  },
);

test('every named checker has a picture with a violation', () => {
  const broken = new Set(pictures.filter(({ caption }) => caption.startsWith('*')).map(({ name }) => name));
  expect([...checkers.keys()].filter((name) => !broken.has(name))).toEqual([]);
});
