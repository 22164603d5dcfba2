import type { HistoryEvent, Key, Operations } from 'knossos-js';
import { seeded, type Random } from '../../harness/random.ts';
import type { Invocation, OperationGenerator, Source } from '../../harness/workload.ts';

/**
 * A reference implementation of an object, which executes one operation at a time and returns its result. `time` is in
 * nanoseconds.
 */
export type Reference<Ops extends Operations> = (
  key: Key | undefined,
  f: keyof Ops,
  input: unknown,
  time?: number,
) => unknown;

export interface SimulateOptions {
  readonly seed: number;
  readonly operations: number;
  readonly clients: number;
  /**
   * The fraction of operations that do not succeed. Half of them end in `fail` and half in `info`, and half of the
   * `info` operations still take effect.
   */
  readonly lost: number;
  readonly reads: readonly string[];
}

/**
 * Simulates a linearizable system. Every operation takes effect at a random instant between its call and its return,
 * and the seed determines these instants. An operation with an unknown outcome takes effect either at its instant or
 * not at all.
 */
export function simulate<Ops extends Operations>(
  source: Source<Ops>,
  object: Reference<Ops>,
  { seed, operations, clients, lost, reads }: SimulateOptions,
): HistoryEvent[] {
  const random = seeded(seed).fork('simulate');
  const turns = seeded(seed).fork('turns');
  const generator = generatorOf(source);
  const agenda = new EventQueue();
  const events: HistoryEvent[] = [];
  let invoked = 0;
  for (let client = 0; client < clients; client++) scheduleNext(client, client, 0);
  agenda.run();
  return events;

  function scheduleNext(client: number, process: number, at: number): void {
    agenda.at(at, () => {
      if (invoked === operations) return;
      const node = `n${(client % 3) + 1}`;
      const invocation = generator.next({ process, node, time: at, random: turns });
      if (invocation === 'done') return;
      if (invocation === 'wait') return scheduleNext(client, process, at + 1e6);
      invoked++;
      perform(client, process, at, node, invocation);
    });
  }

  function perform(
    client: number,
    process: number,
    at: number,
    node: string,
    invocation: Invocation<Ops>,
  ): void {
    const { key, value } = invocation;
    const f = invocation.f as keyof Ops & string;
    const isRead = reads.includes(f);
    const common = { process, f, key };
    const record = (time: number, type: HistoryEvent['type'], fields: Partial<HistoryEvent>): void => {
      events.push({ index: events.length, time, ...common, type, ...fields } as HistoryEvent);
      generator.observe?.({ ...common, type, ...('value' in fields && { value: fields.value }) });
    };
    record(at, 'invoke', { node, value });
    const returnTime = at + latency(random);
    const effectTime = Math.round(at + random.fraction() * (returnTime - at));
    const fate = random.fraction();
    let output: unknown;
    if (fate >= lost || (fate < lost / 4 && !isRead))
      agenda.at(effectTime, () => (output = object(key, f, value, effectTime)));
    agenda.at(returnTime, () => {
      if (fate >= lost) record(returnTime, 'ok', output === undefined ? {} : { value: output });
      else if (fate >= lost / 2 || isRead) record(returnTime, 'fail', { error: 'refused' });
      else record(returnTime, 'info', { error: 'timed out' });
      // After an operation with an unknown outcome, the process is retired and a new process replaces it.
      scheduleNext(
        client,
        fate < lost / 2 && !isRead ? process + clients : process,
        returnTime + Math.round(latency(random) / 4),
      );
    });
  }
}

/** Returns a random latency in nanoseconds. It is usually about 1 ms, but occasionally much longer. */
function latency(random: Random): number {
  return Math.round(
    1e6 * (0.2 + random.fraction() + (random.fraction() < 0.02 ? 20 * random.fraction() : 0)),
  );
}

/** A queue that runs actions in time order. Actions with the same time run in the order in which they were added. */
class EventQueue {
  /** The pending actions in reverse order, so that the next action is at the end of the array. */
  readonly #events: { readonly time: number; readonly act: () => void }[] = [];

  at(time: number, act: () => void): void {
    let index = this.#events.length;
    while (index > 0 && (this.#events[index - 1]?.time ?? 0) <= time) index--;
    this.#events.splice(index, 0, { time, act });
  }

  run(): void {
    for (let item = this.#events.pop(); item !== undefined; item = this.#events.pop()) item.act();
  }
}

export function generatorOf<Ops extends Operations>(source: Source<Ops>): OperationGenerator<Ops> {
  if (!(Symbol.iterator in source)) return source;
  const iterator = source[Symbol.iterator]();
  return {
    next() {
      const { done, value } = iterator.next();
      return done === true ? 'done' : (value as Invocation<Ops>);
    },
  };
}
