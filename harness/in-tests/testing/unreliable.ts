import type { Key, Operations } from 'knossos-js';
import lock from '../../../workloads/lock.ts';
import membership from '../../../workloads/membership.ts';
import uniqueIds from '../../../workloads/unique-ids.ts';
import { clientFor, NotApplied, type Call, type Client, type ClientBinding } from '../../client.ts';
import { StateMachine } from '../../kit/state-machine.ts';
import { stateMachineClient } from '../../kit/state-machine-client.ts';
import { askOneNode, kitSystem } from '../../kit/system.ts';
import type { Time } from '../../time.ts';
import { IN_MEMORY, objectFor } from './in-memory.ts';
import protocol from './incarnations.ts';

/** Wraps the state machine that the replicated logs use, so that clients can call it directly without a log. */
function machine(time: Time) {
  const state = new StateMachine();
  const methods = stateMachineClient({
    propose: async (command) => state.apply(command),
    stateForRead: async () => state,
    state: () => state,
    now: () => time.now() / 1e6,
  });
  return <F extends keyof typeof methods>(f: F) =>
    ({ key, value }: Call<unknown>) =>
      methods[f](value as never, key) as ReturnType<(typeof methods)[F]>;
}

/** Locks without fencing tokens or leases. The resource that they protect accepts every `use` operation. */
const plainLocks = objectFor(lock, () => {
  const holders = new Map<Key, number>();
  return {
    acquire: async ({ key, process }) => !holders.has(key) && holders.set(key, process) && [null, null],
    use: async () => true,
    release: async ({ key, process }) => holders.get(key) === process && holders.delete(key),
  };
});

const fencedLocks = objectFor(lock, (time) => {
  const of = machine(time);
  return { acquire: of('acquire'), use: of('use'), release: of('release') };
});

/** An id generator with a separate counter for each node. The last digit of an id is the node's number. */
const numberedIds: ClientBinding = clientFor(uniqueIds, ({ node, time }) => {
  const counts = counters.get(time) ?? new Map<string, number>();
  counters.set(time, counts);
  return {
    async generate() {
      const count = (counts.get(node.name) ?? 0) + 1;
      counts.set(node.name, count);
      return 10 * count + Number(node.name.slice(1));
    },
  };
});
const counters = new WeakMap<Time, Map<string, number>>();

/** For each node, the time in nanoseconds until which a `silence` operation keeps it unresponsive. */
const silences = new WeakMap<Time, Map<string, number>>();

/** Correct in-memory implementations of the workloads that {@link IN_MEMORY} does not cover. */
const OBJECTS: readonly ClientBinding[] = [
  {
    ...fencedLocks,
    open: (connection) =>
      (connection.settings.options['locks'] === 'plain' ? plainLocks : fencedLocks).open(connection),
  },
  clientFor(membership, ({ node, nodes, time }) => {
    const until = silences.get(time) ?? new Map<string, number>();
    silences.set(time, until);
    const members = async () =>
      nodes.map(({ name }) => name).filter((name) => (until.get(name) ?? 0) <= time.now());
    return {
      members,
      settled: members,
      silence: async ({ value }) => void until.set(node.name, time.now() + value * 1e6),
    };
  }),
];

function withKindOfIds(binding: ClientBinding): ClientBinding {
  if (binding.workload !== numberedIds.workload) return binding;
  return {
    ...binding,
    open: (connection) =>
      (connection.settings.options['ids'] === 'by-node' ? numberedIds : binding).open(connection),
  };
}

const timesOfRuns = new WeakMap<Time, Map<unknown, Time>>();

/**
 * Wraps a binding so that clients can reach the object only while their node is running. With a seeded bug, each node,
 * or each incarnation of a node, gets a separate object.
 */
function atNodes(binding: ClientBinding): ClientBinding {
  return {
    ...binding,
    async open(connection) {
      const { node, time, settings } = connection;
      const times = timesOfRuns.get(time) ?? new Map<unknown, Time>();
      timesOfRuns.set(time, times);
      const perform = async (f: string, call: Call): Promise<unknown> => {
        const incarnation = await askOneNode(node, 'incarnation', null, call.signal).catch(
          (cause: unknown) => {
            throw new NotApplied('the node is down', { cause });
          },
        );
        const owner =
          settings.bug === 'never-replicates' ? node.name : settings.bug === 'forgets' ? incarnation : '';
        // `objectFor` keeps one object per `Time` instance, so we give each owner a separate copy of `time`.
        if (!times.has(owner)) times.set(owner, { ...time, now: () => time.now() });
        const object = await binding.open({ ...connection, time: times.get(owner) as Time });
        const result = await object[f]?.(call);
        // This delay makes operations overlap even at a low rate.
        await new Promise<void>((resolve) => void time.after(40, resolve));
        return result;
      };
      const names = Object.keys(await binding.open(connection));
      return Object.fromEntries(
        names.map((f) => [f, (call: Call) => perform(f, call)]),
      ) as Client<Operations>;
    },
  };
}

export default kitSystem({
  name: 'unreliable',
  module: new URL('./incarnations.ts', import.meta.url),
  protocol,
  options: {
    ids: { about: 'who counts the ids', default: 'shared', choices: ['shared', 'by-node'] },
    locks: { about: 'whether locks have fencing tokens', default: 'fenced', choices: ['fenced', 'plain'] },
  },
  bugs: {
    'never-replicates': 'each node keeps what it is told to itself',
    forgets: 'a node begins without any data after a kill',
  },
  clients: [...IN_MEMORY, ...OBJECTS].map(withKindOfIds).map(atNodes),
});
