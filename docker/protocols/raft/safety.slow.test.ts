import { expect, test } from 'vitest';
import type { MakeNode, Messages } from '../../../harness/kit/index.ts';
import { injectRandomFaults, type RandomFaults } from '../../../harness/kit/testing/random-faults.ts';
import type { Bug } from './bugs.ts';
import type { RaftMessages } from './messages.ts';
import protocol from './raft.ts';

interface SafetyReport {
  readonly leaders: number;
  /** How many terms had more than one leader. Each is a violation of election safety (figure 3 of the Raft paper). */
  readonly contested: number;
  readonly entries: number;
  /** How many log indexes held two different entries with the same term. Each is a violation of log matching. */
  readonly mismatched: number;
  /** How many log indexes held committed entries with different terms. Each is a violation of state machine safety. */
  readonly overwritten: number;
  /** The number of configurations that leaders have sent. */
  readonly configurations: number;
}

interface RunOptions {
  readonly seed: number;
  readonly bug?: Bug;
  readonly options?: Readonly<Record<string, string>>;
  /** Whether members are added and removed during the run. */
  readonly changes?: boolean;
}

/** Runs Raft under random faults, and records which nodes claim to be the leader and which entries the leaders send. */
async function checkInvariants({
  seed,
  bug,
  options = {},
  changes = false,
}: RunOptions): Promise<SafetyReport> {
  const leaders = new Map<number, Set<string>>();
  const entries = new Map<string, Set<string>>();
  const committed = new Map<number, Set<number>>();
  const configurations = new Set<string>();
  const note = <K, V>(map: Map<K, Set<V>>, key: K, value: V): void =>
    void map.set(key, (map.get(key) ?? new Set()).add(value));
  const make = protocol({ options, bug }) as unknown as MakeNode<Messages, Messages>;
  await injectRandomFaults({
    seed,
    writeTo: 'leader',
    ...(changes && { adminOperation: randomMembershipChange }),
    make: (host) =>
      make({
        ...host,
        report: (status) => {
          if (status.role === 'leader' && status.term !== undefined) note(leaders, status.term, host.id);
          host.report(status);
        },
        call: (to, name, body, ...rest) => {
          if (name === 'appendEntries') {
            const {
              prevIndex,
              prevTerm,
              entries: sent,
              commit,
            } = body as RaftMessages['appendEntries']['in'];
            if (prevIndex <= commit) note(committed, prevIndex, prevTerm);
            sent.forEach(({ term, command }, i) => {
              const index = prevIndex + 1 + i;
              note(entries, `${index} ${term}`, JSON.stringify(command));
              if (index <= commit) note(committed, index, term);
              if (command.f === 'configure') configurations.add(JSON.stringify(command.configuration));
            });
          }
          return host.call(to, name, body, ...rest);
        },
      }),
  });
  const withSeveral = (map: Map<unknown, Set<unknown>>): number =>
    [...map.values()].filter(({ size }) => size > 1).length;
  return {
    leaders: leaders.size,
    contested: withSeveral(leaders),
    entries: entries.size,
    mismatched: withSeveral(entries),
    overwritten: withSeveral(committed),
    configurations: configurations.size,
  };
}

const randomMembershipChange: NonNullable<RandomFaults['adminOperation']> = (random, nodes) => [
  'change',
  { node: random.pick(nodes), to: random.pick(['out', 'newcomer', 'newcomer', 'learner']) },
];

const SAFE = { contested: 0, mismatched: 0, overwritten: 0 };
const SEEDS = Array.from({ length: 8 }, (_, i) => i + 1);

test('a term has at most one leader, and an index and a term identify an entry (election safety, log matching)', async () => {
  for (const seed of SEEDS) {
    const report = await checkInvariants({ seed });
    expect(report).toMatchObject(SAFE);
    expect(report.leaders).toBeGreaterThan(3);
    expect(report.entries).toBeGreaterThan(100);
  }
});

test('both hold with a pipeline and leadership transfers; transfer-without-vote violates election safety', async () => {
  const options = { pipeline: '8', transfer: '700' };
  const contested = [];
  for (const seed of SEEDS) {
    const report = await checkInvariants({ seed, options });
    expect(report).toMatchObject(SAFE);
    expect(report.leaders).toBeGreaterThan(3);
    contested.push((await checkInvariants({ seed, bug: 'transfer-without-vote', options })).contested);
  }
  expect(Math.max(...contested)).toBeGreaterThan(0);
});

test('vote-not-persisted violates election safety and log matching', async () => {
  const report = [];
  for (const seed of SEEDS) report.push(await checkInvariants({ seed, bug: 'vote-not-persisted' }));
  if (process.env['LABRYS_SHOW']) console.log(report);
  expect(report.filter(({ contested }) => contested > 0).length).toBeGreaterThan(0);
  expect(report.filter(({ mismatched }) => mismatched > 0).length).toBeGreaterThan(0);
});

test('state machine safety holds during membership changes; overlapping-changes violates it', async () => {
  let overwritten = 0;
  for (const seed of SEEDS) {
    const report = await checkInvariants({ seed, changes: true });
    expect(report).toMatchObject(SAFE);
    expect(report.configurations).toBeGreaterThan(10);
  }
  // Only a few seeds show this bug, so we try many.
  for (let seed = 1; seed <= 60 && overwritten === 0; seed++)
    overwritten += (await checkInvariants({ seed, bug: 'overlapping-changes', changes: true })).overwritten;
  expect(overwritten).toBeGreaterThan(0);
});
