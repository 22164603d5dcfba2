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
const OPTIONS: Readonly<Record<string, Trial['with']>> = { 'hash-slots': { every: 0.2 } };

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
