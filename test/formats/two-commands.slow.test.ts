import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FILE_OPTIONS, main } from 'knossos-js/cli';
import { afterAll, expect, test } from 'vitest';
import { CommandLine, type Output } from './command-line.ts';

const folder = mkdtempSync(join(tmpdir(), 'labrys-commands-'));
const labrys = new CommandLine();
afterAll(async () => {
  await labrys.close();
  rmSync(folder, { recursive: true });
});

const example = (name: string): string =>
  readFileSync(join(import.meta.dirname, '../../checkers/examples', name), 'utf8');
const operation = (fields: string): string =>
  ['invoke', 'ok'].map((type) => `{:process 0, :type :${type}, ${fields}}\n`).join('');
const entries = [...Array(20).keys()];

const FILES = {
  stale: example('stale-read.jsonl'),
  ambiguous: example('ambiguous.edn'),
  skew: example('write-skew.txt'),
  torn: `${example('stale-read.jsonl')}{"index":`,
  unread: operation(':f :write, :value 1'),
  malformed: '{:process 0 :type}',
  appends:
    entries.map((entry) => operation(`:f :append, :value ${entry}`)).join('') +
    operation(`:f :read, :value [${entries.with(18, 19).with(19, 18).join(' ')}]`),
};

const CASES: readonly (readonly [file: keyof typeof FILES, options: string, code: number])[] = [
  ['stale', '', 1],
  ['stale', '--model staleness --k 2 --delta-ms 100', 0],
  ['stale', '--check-budget 5s --memory 100 --quiet', 1],
  ['stale', '--check-budget 5', 64],
  ['stale', '--initial 0', 64],
  ['ambiguous', '--format edn --keyed --initial 0 --nil-read nothing-known --proof', 0],
  ['ambiguous', '--initial 0 --failed-cas refused --nil-read initial-value', 1],
  ['skew', '', 1],
  ['skew', '--model snapshot-isolation', 0],
  ['torn', '', 1],
  ['unread', '', 2],
  ['malformed', '', 64],
  ['appends', '', 1],
];

/**
 * Strips the output that is expected to differ between `labrys` and `knossos-js`: the name of the command, the duration
 * of the check, and the line about the report, which only Labrys writes.
 */
function comparable({ code, out, err }: Output): Output {
  return {
    code,
    out: out.replace(/\n {2}report {2}.*\n$/, '').replaceAll(/^ {2}time to check: .*\n|"ms":[\d.]+/gm, ''),
    err: err.replaceAll(/^(labrys|knossos-js): /gm, ''),
  };
}

test.each(CASES)('`labrys check` and `knossos-js` print the same: %s %s', async (name, options, code) => {
  const file = join(folder, name);
  writeFileSync(file, FILES[name]);
  for (const form of [[], ['--json']]) {
    const words = [file, ...options.split(' ').filter(Boolean), ...form];
    const own = { out: '', err: '' };
    const streams = { out: (text: string) => (own.out += text), err: (text: string) => (own.err += text) };
    const expected = comparable({ code: await main(words, streams), ...own });
    expect(comparable(await labrys.run(['check', ...words, '--results', folder]))).toEqual(expected);
    expect([expected.code, expected.out + expected.err]).toEqual([code, expect.stringMatching(/\w/)]);
  }
});

test('every option for files is among these cases', () => {
  const used = CASES.flatMap(([, options]) => options.split(' '));
  expect(used).toEqual(expect.arrayContaining(FILE_OPTIONS.map(({ name }) => `--${name}`)));
});
