import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { checkFile, type FileResult } from './check-file.ts';
import { describeMap } from './describe-map.ts';
import { describeResult } from './describe-result.ts';
import { parseOptions } from './options.ts';
import { printCheck } from './output.ts';

const folder = mkdtempSync(join(tmpdir(), 'knossos-js-'));
afterAll(() => rmSync(folder, { recursive: true }));

const WRITE_SKEW = `{:process 0 :type :invoke :f :txn :value [[:r :x nil] [:w :y 1]]}
{:process 1 :type :invoke :f :txn :value [[:r :y nil] [:w :x 1]]}
{:process 0 :type :ok :f :txn :value [[:r :x nil] [:w :y 1]]}
{:process 1 :type :ok :f :txn :value [[:r :y nil] [:w :x 1]]}
`;

test.each([
  ['rw-register', WRITE_SKEW],
  ['predicates', WRITE_SKEW.replaceAll(':w ', ':insert ')],
])('%s: a pass is announced before the other levels are decided', async (type, history) => {
  const file = join(folder, 'history');
  writeFileSync(file, history);
  const options = parseOptions({ model: `${type},read-committed` });
  const early: FileResult[] = [];
  const late = await checkFile(file, { ...options, onVerdict: (known) => early.push(known) });
  expect([...early, late].map(({ report }) => [report.verdict, report.levels?.['serializable']])).toEqual([
    ['pass', 'unknown'],
    ['pass', 'refuted'],
  ]);
  expect(late.report).not.toHaveProperty('isMapDeferred');

  let text = '';
  await printCheck(
    (more) => (text += more),
    {},
    (printing) => checkFile(file, { ...options, ...printing }),
  );
  expect(text).toBe(describeResult(late) + describeMap(late.report));
});
