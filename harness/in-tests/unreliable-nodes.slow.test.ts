import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import type { Trial } from '../kit/testing/bug-catalog.ts';
import { simulatedTrial } from '../kit/testing/simulated-trial.ts';
import { loadWorkload, namesOfWorkloads } from '../plan/plugins.ts';

const system = fileURLToPath(new URL('testing/unreliable.ts', import.meta.url));

/** Such nodes are right in these cases, because no answer depends on what they lack. The pass must say that this was not tested. */
const NEEDS_NO_DATA: Readonly<Record<string, readonly string[]>> = {
  echo: ['never-replicates', 'forgets'],
  membership: ['forgets'],
};

/** The options that a short run needs. */
const OPTIONS: Readonly<Record<string, Trial['with']>> = {
  'hash-slots': { every: 0.2 },
  jobs: { delay: 600, work: 400, lease: 1000, within: 4000 },
};

/** The options with which a workload asks for less. */
const WEAKER: Readonly<Record<string, readonly Trial['with'][]>> = {
  counter: [{ mayBeStale: true }],
  lock: [{ promise: 'fencing' }],
  log: [{ mayBeStale: true }],
  queue: [{ promise: 'total' }],
  set: [{ mayBeStale: true }],
};

/** The models with which correct nodes run as well, one of each kind. */
const CONTROLLED = new Set<unknown>([
  undefined,
  'linearizable',
  'causal',
  'staleness',
  'serializable',
  'read-committed',
]);

const workloads = await Promise.all(namesOfWorkloads().map((name) => loadWorkload(name)));
const trials = workloads.flatMap(({ name: workload, models }): Trial[] => [
  ...(models?.refutes.map((model) => ({ workload, model })) ?? [{ workload, with: OPTIONS[workload] }]),
  ...(WEAKER[workload] ?? []).map((options) => ({ workload, with: options })),
]);
trials.push({ workload: 'lock', with: { deaths: 0, mayBeLost: true }, options: { locks: 'plain' } });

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
    if (CONTROLLED.has(trial.model)) expect.soft(await run(3)).toMatch(/^pass/);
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
