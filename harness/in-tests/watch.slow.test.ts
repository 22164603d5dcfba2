import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { simulatedTrial, type TrialResult } from '../kit/testing/simulated-trial.ts';

const system = fileURLToPath(new URL('testing/watched.ts', import.meta.url));

const run = (events: string, bug?: string): Promise<TrialResult> =>
  simulatedTrial(system, { workload: 'watch', with: { events, within: 300 }, time: '4s', rate: 500 }, 1, bug);

test.each([
  ['all', undefined],
  ['coalesced', 'resumes-with-latest-values'],
  ['concurrent', undefined],
])(
  'a store that provides the guarantee of %s events passes, although it compacts its log',
  async (events, bug) => {
    const { result, verdicts } = await run(events, bug);
    expect(result.verdict, result.sentence).toBe('pass');
    // The checker counts many watchers, because a watcher restarts as a new one whenever compaction discards the log
    // position that it had reached.
    expect(verdicts[0]?.facts['watchers']).toBeGreaterThan(15);
  },
);

test.each([
  ['resumes-from-now', 'all', 'skipped event'],
  ['resumes-from-now', 'coalesced', 'wrong copy'],
  ['resumes-one-too-early', 'all', 'repeated event'],
  ['resumes-newest-first', 'all', 'reordered event'],
  ['resumes-newest-first', 'coalesced', 'reordered event'],
  ['resumes-without-deletions', 'all', 'skipped event'],
  ['resumes-with-latest-values', 'all', 'skipped event'],
  ['never-replicates', 'all', 'diverged'],
  ['never-replicates', 'concurrent', 'diverged'],
  ['forgets-everything', 'all', 'lost'],
  ['forgets-everything', 'concurrent', 'lost'],
])('a store that %s breaks the guarantee of %s events: %s', async (bug, events, kind) => {
  expect((await run(events, bug)).kinds).toContain(kind);
});
