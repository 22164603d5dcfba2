import { expect, test } from 'vitest';
import { prepare } from '../../harness/plan/prepare.ts';
import { runTest } from '../../harness/run/run-test.ts';
import type { TestOptions } from '../../harness/plan/test-options.ts';

/** Simulates `count` runs of the scenario, and returns their verdicts and annotations. */
async function runs(system: string, options: TestOptions = {}, count = 6) {
  const all = [];
  for (let seed = 1; seed <= count; seed++) {
    const common = { runtime: 'sim', nemesis: 'chaos', time: 15_000, rate: 30, quorum: 'always' } as const;
    const prepared = await prepare(system, { ...common, ...options, seed });
    const run = await runTest(prepared);
    const steps = run.annotations.filter(({ name }) => name === 'step');
    all.push({ steps, annotations: run.annotations, verdict: run.result.verdict });
  }
  return all;
}

const KINDS = {
  kill: /^kill/,
  pause: /^pause/,
  links: /^(cut|hold)/,
  hang: /^stall syncs/,
  late: /^delay/,
  clock: /clock jump/,
};

test.each<[string, TestOptions, string]>([
  ['raft', {}, 'kill pause links hang late clock'],
  ['raft', { workload: 'lock' }, 'kill pause links hang late'],
  ['ticket-lock', {}, 'kill pause links hang late clock'],
  ['primary-backup', { options: { reads: 'lease' } }, 'kill pause links hang late'],
  ['three-phase-commit', {}, 'kill'],
])(
  '%s with %j gets the steps that it tolerates, and causes no false positive',
  async (system, options, expected) => {
    const all = await runs(system, options);
    const steps = all.flatMap((run) => run.steps);
    const seen = Object.entries(KINDS).filter(([, pattern]) => steps.some(({ what }) => pattern.test(what)));
    expect(seen.map(([kind]) => kind).join(' ')).toBe(expected);
    expect(all.map(({ verdict }) => verdict)).not.toContain('violation');
  },
);

test('it begins at once, and goes on until the end of the run', async () => {
  const times = (await runs('nwr', { workload: 'sessions' })).flatMap(({ steps }) =>
    steps.map(({ time }) => time / 1e9),
  );
  for (let second = 0; second < 15; second++) expect(times.map(Math.floor)).toContain(second);
});

test('the final phase begins when no disk hangs any more', async () => {
  let outlasting = 0;
  for (const { steps, annotations } of await runs(
    'nwr',
    { workload: 'sessions', time: 6000, rate: 10 },
    40,
  )) {
    const ends = steps.map(
      ({ time, what }) => time + Number(/stall syncs for (\d+) ms/.exec(what)?.[1] ?? 0) * 1e6,
    );
    expect(annotations.find(({ what }) => what === 'final')?.time).toBeGreaterThan(Math.max(...ends));
    if (Math.max(...ends) > 6.5e9) outlasting++;
  }
  expect(outlasting).toBeGreaterThan(0);
});

test('it is skipped if a majority must stay up, and no node can be spared', async () => {
  for (const { annotations } of await runs('raft', { nodes: 2, quorum: 'never' }, 1))
    expect(annotations.find(({ name }) => name === 'skipped')?.what).toContain('too small to lose a node');
});
