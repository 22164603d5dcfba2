import type { History, Key, Operations } from '../history.ts';
import type { TableBuilder } from '../history/builder.ts';
import { NOTHING } from '../history/values.ts';
import { seededRandom } from './seeded-random.ts';
import { EventQueue } from './event-queue.ts';
import { NamedBuilder } from './named-builder.ts';

/** The parameters of the simulated clients that produce a history. */
export interface ClientLoad {
  readonly operations: number;
  readonly clients: number;
  readonly seed: number;
  /** The fraction of operations that never return. Half of these still take effect, in some cases much later. */
  readonly crashed?: number;
}

/**
 * An operation of a simulated client. `input` is an encoded value (see history/values.ts), and `effect` applies the
 * operation and returns its encoded output.
 */
export interface ClientOperation {
  readonly f: string;
  readonly key?: Key;
  readonly input: number;
  effect(): number;
}

/**
 * Simulates clients that invoke operations back to back, and returns their history, which the seed determines. The
 * history is correct, because each operation takes effect at a single instant between its invocation and its return.
 *
 * `nextOperation` receives the operation's number, its process, a source of random numbers in [0, 1), and the table
 * builder.
 */
export function clientHistory<Ops extends Operations>(
  { operations, clients, seed, crashed = 0 }: ClientLoad,
  nextOperation: (
    number: number,
    process: number,
    random: () => number,
    builder: TableBuilder<Ops>,
  ) => ClientOperation,
): History<Ops> {
  const random = seededRandom(seed);
  const exponential = (mean: number): number => -Math.log(1 - random()) * mean;
  const builder = new NamedBuilder<Ops>();
  const schedule = new EventQueue<Step>();
  let index = 0;
  let retired = clients;
  for (let process = 0; process < clients; process++)
    schedule.push(exponential(1), { stage: 'call', process });
  for (let item = schedule.pop(), issued = 0; item; item = schedule.pop()) {
    const { key: time, value: step } = item;
    const { process } = step;
    const now = Math.round(time * 1e6);
    if (step.stage === 'call') {
      if (issued >= operations) continue;
      const operation = nextOperation(issued++, process, random, builder);
      const pending = { operation, answer: NOTHING };
      builder.call(index++, now, process, operation.f, operation.key, operation.input, undefined);
      const latency = exponential(1);
      if (random() < crashed) {
        const delay = random() < 0.5 ? random() * latency : exponential(50);
        if (random() < 0.5) schedule.push(time + delay, { stage: 'effect', process, pending });
        schedule.push(time + latency, { stage: 'call', process: retired++ });
      } else {
        schedule.push(time + random() * latency, { stage: 'effect', process, pending });
        schedule.push(time + latency, { stage: 'return', process, pending });
      }
    } else if (step.stage === 'effect') step.pending.answer = step.pending.operation.effect();
    else {
      builder.end(index++, now, process, step.pending.operation.f, step.pending.answer);
      schedule.push(time + 1e-9, { stage: 'call', process });
    }
  }
  return builder.finish();
}

type Step =
  | { readonly stage: 'call'; readonly process: number }
  | { readonly stage: 'effect' | 'return'; readonly process: number; readonly pending: PendingOperation };

interface PendingOperation {
  readonly operation: ClientOperation;
  answer: number;
}
