import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import type { BugTrial } from '../kit/testing/bug-catalog.ts';
import { simulatedTrial } from '../kit/testing/simulated-trial.ts';

const system = fileURLToPath(new URL('testing/unreliable.ts', import.meta.url));

/**
 * Maps each workload to the seeded bugs that it cannot detect. These bugs lose data, but none of the workload's results
 * depend on that data. The tests pass, but the verdict must state what was not tested.
 */
const NEEDS_NO_DATA: Readonly<Record<string, readonly string[]>> = {
  echo: ['never-replicates', 'forgets'],
  membership: ['forgets'],
};

/**
 * The workloads and options to test here. test/catalog/ already covers the other workloads, and locks with their
 * default options.
 */
const trials: readonly BugTrial[] = [
  { workload: 'echo' },
  { workload: 'membership' },
  { workload: 'unique-ids' },
  { workload: 'lock', with: { promise: 'fencing' } },
  { workload: 'lock', with: { deaths: 0, mayBeLost: true }, options: { locks: 'plain' } },
];

test.each(trials.map((trial) => [JSON.stringify(trial), trial] as const))(
  'nodes that never replicate or that forget at a kill do not pass, but correct ones do: %s',
  async (_, trial) => {
    const run = async (nodes: number, bug?: string) => {
      const faults = bug === 'never-replicates' ? {} : { nemesis: 'kill' };
      const { result } = await simulatedTrial(
        system,
        { ...trial, ...faults, nodes, time: '6s', rate: 30 },
        1,
        bug,
      );
      return `${result.verdict}: ${result.sentence}`;
    };
    const expected = (bug: string): RegExp =>
      NEEDS_NO_DATA[String(trial.workload)]?.includes(bug)
        ? /^pass: (?!.*linearizable).* replication and durability were not tested/
        : /^(violation|undecided)/;
    expect.soft(await run(3, 'never-replicates')).toMatch(expected('never-replicates'));
    expect.soft(await run(1, 'forgets')).toMatch(expected('forgets'));
    expect.soft(await run(3)).toMatch(/^pass/);
  },
);

test('ids with the number of their node need no replication, but a node that forgets its counter never passes', async () => {
  const trial = {
    workload: 'unique-ids',
    options: { ids: 'by-node' },
    nemesis: 'kill:one',
    nodes: 3,
    time: '3s',
    rate: 30,
  };
  const run = async (bug: string, clients: number, seed: number) =>
    (await simulatedTrial(system, { ...trial, clients }, seed, bug)).result;
  expect((await run('never-replicates', 9, 1)).sentence).toMatch(/^All .* were not tested/);
  const verdicts = async (clients: number): Promise<Set<string>> => {
    const all = new Set<string>();
    for (let seed = 1; seed <= 8; seed++) all.add((await run('forgets', clients, seed)).verdict);
    return all;
  };
  expect(await verdicts(9)).toEqual(new Set(['violation']));
  expect(await verdicts(1)).toEqual(new Set(['violation', 'undecided']));
});

test.each([
  ['never-replicates', { nodes: 3 }, 'Do the nodes replicate?'],
  ['forgets', { nodes: 1, nemesis: 'kill' }, 'Do the nodes keep their data when they are killed?'],
])('if a bank that %s is undecided, the advice names that cause', async (bug, trial, hint) => {
  const { result } = await simulatedTrial(
    system,
    { workload: 'bank', time: '6s', rate: 30, ...trial },
    1,
    bug,
  );
  expect(result.sentence).toContain(hint);
});
