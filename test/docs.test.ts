import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '..');
const pages = globSync('{*.md,results/README.md,{checkers,docker,docs,findings,harness}/**/*.md}', {
  cwd: root,
}).filter((page) => !/node_modules|\/dist\//.test(page));

/** A block that starts with ```ts file=path must be identical to that file, which other tests execute. */
test('code in the docs equals the tested files', () => {
  const stale = pages.flatMap((page) =>
    [...read(page).matchAll(/^```\w+ file=(\S+)\n([\s\S]*?)^```$/gm)]
      .filter(([, file, code]) => !existsSync(join(root, file as string)) || read(file as string) !== code)
      .map(([, file]) => `${page} shows another ${file}`),
  );
  expect(stale).toEqual([]);
});

test('links between pages are valid', () => {
  const broken = pages.flatMap((page) =>
    [...read(page).matchAll(/\]\((?!https?:|#|mailto:)([^)#\s]+)/g)]
      .filter(([, target]) => !existsSync(join(root, dirname(page), target as string)))
      .map(([, target]) => `${page} links to ${target}`),
  );
  expect(broken).toEqual([]);
});

test('links to sections are valid', () => {
  const anchorsOf = (page: string): readonly string[] =>
    [...read(page).matchAll(/^#+ (.*)/gm)].map(([, heading = '']) =>
      heading
        .toLowerCase()
        .replaceAll(/\]\([^)]*\)|[^\p{L}\p{N} _-]/gu, '')
        .replaceAll(' ', '-'),
    );
  const broken = pages.flatMap((page) =>
    [...read(page).matchAll(/\]\(([^):#\s]+\.md)?#([^)\s]+)\)/g)]
      .filter(([, file, anchor = '']) => !anchorsOf(file ? join(dirname(page), file) : page).includes(anchor))
      .map(([link]) => `${page} links to ${link.slice(2, -1)}`),
  );
  expect(broken).toEqual([]);
});

test('decisions have unique numbers', () => {
  const numbers = globSync('docs/decisions/*.md', { cwd: root }).map((page) => /\d{4}/.exec(page)?.[0]);
  expect(numbers.length).toBeGreaterThan(4);
  expect(new Set(numbers).size).toBe(numbers.length);
});

test('no page has merge conflict markers', () => {
  expect(pages.filter((page) => /^(<{7}|={7}|>{7})( |$)/m.test(read(page)))).toEqual([]);
});

const read = (file: string): string => readFileSync(join(root, file), 'utf8');

test('the guide lists every optional member of a system, in the groups of its type', () => {
  const source = readFileSync(join(root, 'harness/system.ts'), 'utf8');
  const required = ['name', 'ports', 'recipe', 'ready', 'clients'];
  const declared = [...source.matchAll(/^interface System(\w+) \{\n(.*?)^\}/gms)].map(
    ([, group, body = '']) => [
      group,
      body
        .match(/(?<=^ {2}(?:readonly )?)\w+(?=[?:(])/gm)
        ?.filter((name) => !required.includes(name))
        .toSorted(),
    ],
  );
  const guide = readFileSync(join(root, 'docs/how-to/a-system.md'), 'utf8');
  const listed = [...guide.matchAll(/^\| \*\*(\w+)\*\* \| \|\n((?:\| `.*\n)+)/gm)].map(
    ([, group, rows = '']) => [group, rows.match(/(?<=^\| (?:`[^`]+`, )*`)\w+(?=[`(])/gm)?.toSorted()],
  );
  expect(declared).toHaveLength(6);
  expect(listed).toEqual(declared);
});
