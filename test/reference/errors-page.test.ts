import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { ErrorsResult } from '../../harness/run/errors-result.ts';
import { adviceOn } from '../../harness/judge/write-errors.ts';
import { errorsPage, measured } from './errors-page.ts';

test('the reference page of errors is up to date; `npm run docs` writes it', () => {
  const file = new URL('../../docs/results/errors.md', import.meta.url);
  expect(readFileSync(file, 'utf8')).toBe(errorsPage(measured));
});

test('no client throws NotApplied for an error whose write took effect', () => {
  const wrong = measured.flatMap(({ system, errors }) =>
    errors
      .filter(({ notApplied, applied }) => notApplied && applied > 0)
      .map(({ error }) => `${system}: ${error}`),
  );
  expect(wrong).toEqual([]);
});

test('an error is unclear only if every run with it lost acknowledged writes', () => {
  const run = (lost: number, ...texts: string[]): ErrorsResult => ({
    schema: 'labrys/errors@1',
    run: '',
    system: 'store',
    workload: 'set',
    runtime: 'local',
    faults: 1,
    acknowledged: 1000,
    lost,
    errors: texts.map((error) => {
      const counts = { error, notApplied: true, writes: 300, timedOut: 0, applied: 0, absent: 300 };
      return { ...counts, advice: adviceOn(counts, { acknowledged: 1000, lost }) };
    }),
    reproduce: '',
  });
  const page = errorsPage([run(15, 'refused', 'closed'), run(0, 'refused')]);
  expect(page).toContain('| `refused` | 0 of 600 | `NotApplied` | perhaps |');
  expect(page).toContain('| `closed` | 0 of 300 | `NotApplied` | unclear |');
});
