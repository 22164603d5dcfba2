import type { HistoryEvent, Mark } from 'knossos-js';
import { seeded } from '../../random.ts';

/** The parameters of a generated history of registers. */
export interface LoadParameters {
  readonly seed: number;
  readonly nodes: number;
  readonly clients: number;
  readonly keys: number;
  readonly seconds: number;
  readonly perSecond: number;
  readonly faults: readonly PlannedFault[];
}

export interface PlannedFault {
  readonly name: string;
  readonly what: string;
  readonly nodes: readonly string[];
  readonly from: number;
  readonly to: number;
  /**
   * The election that the fault causes. The new leader is elected 1.15 s after the fault begins. `deposes` identifies
   * the previous leader and the time at which it steps down.
   */
  readonly elects?: {
    readonly node: string;
    readonly term: number;
    readonly deposes: { readonly node: string; readonly at: number };
  };
}

export interface PlannedOperation {
  readonly process: number;
  readonly node: string;
  readonly f: 'read' | 'write' | 'cas';
  readonly key: string;
  readonly call: number;
  readonly end: number;
  readonly type: 'ok' | 'fail' | 'info';
  readonly input?: unknown;
  readonly output?: unknown;
  readonly error?: string;
}

export interface GeneratedLoad {
  readonly events: (HistoryEvent | Mark)[];
  readonly operations: readonly PlannedOperation[];
}

/**
 * Generates a legal history in which faults have their typical effects on throughput and latency. The operations in
 * `planted` are then added to it.
 */
export function generateLoad(load: LoadParameters, planted: readonly PlannedOperation[] = []): GeneratedLoad {
  const random = seeded(load.seed);
  const starts = Float64Array.from({ length: load.clients }, () => random.fraction() / 10);
  const values = new Map<string, number>();
  const operations: PlannedOperation[] = [...planted];
  const pause = load.clients / load.perSecond;
  for (let process = 0; process < load.clients; process++) {
    const node = `n${(process % load.nodes) + 1}`;
    for (let now = starts[process] as number; now < load.seconds;) {
      const key = `x${Math.floor(load.keys * random.fraction() ** 2)}`;
      const fault = load.faults.find(({ from, to }) => from <= now && now < to);
      const affected = fault?.nodes.includes(node) ?? false;
      const electing = fault !== undefined && now - fault.from < 1.1;
      const usualLatency = 0.002 + -Math.log(1 - random.fraction()) * 0.004 * (fault ? 1.6 : 1);
      const starting = load.faults.some(({ name, to }) => name === 'kill' && to <= now && now - to < 0.8);
      const fails =
        (affected && random.fraction() < 0.97) || ((electing || starting) && random.fraction() < 0.9);
      const f = random.pick(['read', 'read', 'read', 'write', 'write', 'cas'] as const);
      const latency = fails ? 0.5 : usualLatency;
      const kind = random.fraction();
      const overlapping = planted.find(
        (one) => one.process === process && one.call < now + latency && now < one.end,
      );
      if (overlapping !== undefined) {
        now = overlapping.end + 0.001;
        continue;
      }
      const base = { process, node, f, key, call: now, end: now + latency };
      if (fails)
        operations.push({
          ...base,
          type: f === 'read' || kind < 0.6 ? 'fail' : 'info',
          ...inputs(f, 0, 0),
          error: kind < 0.6 ? 'connect ECONNREFUSED' : 'no answer in 500 ms',
        });
      else
        operations.push({
          ...base,
          type: 'ok',
          ...inputs(f, values.get(key) ?? 0, (values.get(key) ?? 0) + 1),
          ...(f === 'read' ? { output: null } : f === 'cas' ? { output: true } : {}),
        });
      if (!fails && f !== 'read') values.set(key, (values.get(key) ?? 0) + 1);
      now += latency + pause * (0.3 + random.fraction() * 1.4) * 0.8;
    }
  }
  return { operations, events: eventsOf(operations, load.faults) };
}

function inputs(f: PlannedOperation['f'], from: number, to: number): { input?: unknown } {
  return f === 'read' ? {} : { input: f === 'write' ? to : [from, to] };
}

/** Converts operations and faults into events and annotations, sorted by time. */
function eventsOf(
  operations: readonly PlannedOperation[],
  faults: readonly PlannedFault[],
): (HistoryEvent | Mark)[] {
  const unsorted: UnsortedEvent[] = operations.flatMap((o): UnsortedEvent[] => [
    {
      time: ns(o.call),
      build: (index) => ({
        index,
        time: ns(o.call),
        process: o.process,
        node: o.node,
        type: 'invoke',
        f: o.f,
        key: o.key,
        value: o.input,
      }),
    },
    {
      time: ns(o.end),
      build: (index) => ({
        index,
        time: ns(o.end),
        process: o.process,
        type: o.type,
        f: o.f,
        key: o.key,
        ...(o.type === 'ok' && o.output !== undefined ? { value: o.output } : {}),
        error: o.error,
      }),
    },
  ]);
  for (const fault of faults) unsorted.push(...annotationsOf(fault));
  unsorted.push({
    time: 1,
    build: (index) => ({
      index,
      time: 1,
      type: 'mark',
      name: 'role',
      what: 'n1 is the leader in term 3',
      nodes: ['n1'],
      details: { role: 'leader', term: 3 },
    }),
  });
  const indexOf = new Map<PlannedFault, number>();
  return unsorted.toSorted((a, b) => a.time - b.time).map(({ build }, index) => build(index, indexOf));
}

function ns(seconds: number): number {
  return Math.round(seconds * 1e9);
}

/**
 * An event whose construction is deferred until after sorting, when its index is known. The event for healing a fault
 * also needs the index of the fault's injection.
 */
interface UnsortedEvent {
  readonly time: number;
  readonly build: (index: number, indexOf: Map<PlannedFault, number>) => HistoryEvent | Mark;
}

/**
 * Returns the annotations that the harness would write for a fault: its injection, its heal, and any changes of leader.
 */
function annotationsOf(fault: PlannedFault): UnsortedEvent[] {
  const { name, what, nodes, from, to } = fault;
  const evidence = { outcome: 'confirmed', how: `${nodes.join(' ')} could not be reached from the others` };
  const annotation = (
    at: number,
    rest: (index: number, indexOf: Map<PlannedFault, number>) => Omit<Mark, 'index' | 'time' | 'type'>,
  ): UnsortedEvent => ({
    time: ns(at),
    build: (index, indexOf) => ({ index, time: ns(at), type: 'mark', ...rest(index, indexOf) }),
  });
  const leads = fault.elects;
  const needs = [name === 'partition' ? 'cut' : name];
  const leaves = { kill: 'dead', pause: 'paused' }[name];
  return [
    annotation(from, (index, indexOf) => {
      indexOf.set(fault, index);
      return {
        name: 'fault',
        what: `${name} ${what}`,
        nodes,
        details: { fault: name, effect: what, needs, evidence, leaves },
      };
    }),
    annotation(to, (_, indexOf) => ({
      name: 'heal',
      what: `${name} ${what}`,
      nodes,
      ends: indexOf.get(fault) as number,
      details: { fault: name },
    })),
    ...(leads === undefined
      ? []
      : [
          annotation(from + 1.15, () => ({
            name: 'role',
            what: `${leads.node} is the leader in term ${leads.term}`,
            nodes: [leads.node],
            details: { role: 'leader', term: leads.term },
          })),
          annotation(leads.deposes.at, () => ({
            name: 'role',
            what: `${leads.deposes.node} is no longer the leader`,
            nodes: [leads.deposes.node],
            details: { role: 'other' },
          })),
        ]),
  ];
}
