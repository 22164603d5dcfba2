import type { History, HistoryEvent } from '../../history.ts';
import { tabulate } from '../../history/tabulate.ts';
import { seededRandom } from '../../testing/seeded-random.ts';
import type { SessionGuarantee } from '../guarantees.ts';

export interface BayouLoad {
  readonly seed: number;
  readonly operations: number;
  /** The session guarantees that the simulated store provides. */
  readonly guarantees: readonly SessionGuarantee[];
  /** The fraction of writes that delete their key. */
  readonly deletes: number;
  /** The number of keys. The default is 6. */
  readonly keys?: number;
  /** The mean number of operations that pass before a write reaches another node. The default is 30. */
  readonly lag?: number;
}

interface Write {
  readonly key: number;
  readonly value: number | null;
  /**
   * The write's timestamp, which totally orders all writes. It combines a Lamport clock with the number of the node.
   */
  readonly stamp: number;
  readonly dependencies: readonly Write[];
}

const NODES = 3;
const SESSIONS = 5;

/**
 * Simulates a store that provides session guarantees as Terry et al. (1994) describe them, and returns its history.
 * Sessions move between nodes, and remember the writes that they have made and read. A write reaches the other nodes in
 * any order, together with the writes that it depends on. One write in 50 gets no response.
 */
export function bayouHistory({
  seed,
  operations,
  guarantees,
  deletes,
  keys = 6,
  lag = 30,
}: BayouLoad): History {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  const nodes = Array.from({ length: NODES }, () => ({
    has: new Set<Write>(),
    last: new Map<number, Write>(),
    clock: 0,
  }));
  const sessions = Array.from({ length: SESSIONS }, () => ({
    node: 0,
    written: [] as Write[],
    read: [] as Write[],
  }));
  const arrivals = new Map<number, (readonly [node: number, write: Write])[]>();
  const deliver = (at: number, writes: readonly Write[]): void => {
    const node = nodes[at];
    for (let pending = [...writes], write = pending.pop(); write; write = pending.pop()) {
      if (node.has.has(write)) continue;
      node.has.add(write);
      node.clock = Math.max(node.clock, Math.floor(write.stamp / NODES));
      if (write.stamp > (node.last.get(write.key)?.stamp ?? -1)) node.last.set(write.key, write);
      pending.push(...write.dependencies);
    }
  };
  const events: HistoryEvent[] = [];
  for (let process = 0; process < operations; process++) {
    for (const [node, write] of arrivals.get(process) ?? []) deliver(node, [write]);
    const id = below(SESSIONS);
    const session = sessions[id];
    // A session can forget the writes that have reached every node.
    for (const carried of ['written', 'read'] as const)
      session[carried] = session[carried].filter((write) => nodes.some(({ has }) => !has.has(write)));
    if (below(4) === 0) session.node = below(NODES);
    const required = (ofWrites: SessionGuarantee, ofReads: SessionGuarantee): Write[] => [
      ...(guarantees.includes(ofWrites) ? session.written : []),
      ...(guarantees.includes(ofReads) ? session.read : []),
    ];
    const [key, node] = [below(keys), nodes[session.node]];
    const record = (f: string, type: 'ok' | 'info', input?: number, output?: number | null): void => {
      const common = { process, f, key, time: process };
      events.push({
        ...common,
        index: events.length,
        type: 'invoke',
        session: id,
        node: `n${session.node}`,
        value: input,
      });
      events.push({ ...common, index: events.length, type, value: output });
    };
    if (below(2) === 0) {
      deliver(session.node, required('read your writes', 'monotonic reads'));
      const write = node.last.get(key);
      if (write) session.read.push(write);
      record('read', 'ok', undefined, write?.value ?? null);
      continue;
    }
    const dependencies = required('monotonic writes', 'writes follow reads');
    deliver(session.node, dependencies);
    const write = {
      key,
      value: random() < deletes ? null : process,
      stamp: (node.clock + 1) * NODES + session.node,
      dependencies,
    };
    deliver(session.node, [write]);
    for (const other of nodes.keys()) {
      const at = process + 1 + below(2 * lag);
      arrivals.set(at, [...(arrivals.get(at) ?? []), [other, write]]);
    }
    const isAnswered = below(50) > 0;
    if (isAnswered) session.written.push(write);
    record(write.value === null ? 'delete' : 'write', isAnswered ? 'ok' : 'info', write.value ?? undefined);
  }
  return tabulate(events).history;
}
