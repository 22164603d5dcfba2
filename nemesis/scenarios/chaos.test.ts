import { expect, test } from 'vitest';
import { prepare } from '../../harness/cli/prepare.ts';
import { resultOfSimulated, simulateTest } from '../../harness/cli/simulate.ts';
import type { TestOptions } from '../../harness/cli/test-command.ts';

/** The verdicts and the steps of six runs. */
async function runs(system: string, options: TestOptions = {}) {
  const all = [];
  for (const seed of ['1', '2', '3', '4', '5', '6']) {
    const common = { runtime: 'sim', nemesis: 'chaos', time: '15s', rate: '30', quorum: 'always' } as const;
    const prepared = await prepare(system, { ...common, ...options, seed });
    const run = await simulateTest(prepared);
    const steps = run.marks.filter(({ name }) => name === 'step');
    all.push({ steps, verdict: resultOfSimulated(prepared, run).verdict });
  }
  return all;
}

const KINDS = {
  kill: /^kill/,
  pause: /^pause/,
  links: /^(cut|hold)/,
  hang: /^let syncs hang/,
  late: /^delay/,
  clock: /clock jump/,
};

test.each<[string, TestOptions, string]>([
  ['raft', {}, 'kill pause links hang late clock'],
  ['raft', { workload: 'lock' }, 'kill pause links hang late'],
  ['ticket-lock', {}, 'kill pause links hang late clock'],
  ['primary-backup', { option: ['reads=lease'] }, 'kill pause links hang late'],
  ['three-phase-commit', {}, 'kill'],
])('%s with %j gets the steps that it tolerates, and is not accused', async (system, options, expected) => {
  const all = await runs(system, options);
  const steps = all.flatMap((run) => run.steps);
  const seen = Object.entries(KINDS).filter(([, pattern]) => steps.some(({ what }) => pattern.test(what)));
  expect(seen.map(([kind]) => kind).join(' ')).toBe(expected);
  expect(all.map(({ verdict }) => verdict)).not.toContain('violation');
});

test('with --quorum never, at most one of three nodes is down', async () => {
  for (const { steps } of await runs('raft', { quorum: 'never' })) {
    const down = new Set<string>();
    for (const { what, nodes = [] } of steps) {
      for (const node of nodes)
        if (/^(kill|pause) /.test(what)) down.add(node);
        else if (/^(restart|resume) /.test(what)) down.delete(node);
      expect(down.size).toBeLessThanOrEqual(1);
    }
  }
});

test('it begins at once, and goes on until the end of the run', async () => {
  const times = (await runs('nwr', { workload: 'sessions' })).flatMap(({ steps }) =>
    steps.map(({ time }) => time / 1e9),
  );
  for (let second = 0; second < 15; second++) expect(times.map(Math.floor)).toContain(second);
});
