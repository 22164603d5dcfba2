import type { History } from '../history.ts';
import { FALSE, NOTHING, NULL, TRUE } from '../history/values.ts';
import type { CasRegisterOps } from '../linearizable/models/register.ts';
import { seededRandom } from './seeded-random.ts';
import { EventQueue } from './event-queue.ts';
import { NamedBuilder } from './named-builder.ts';

/** The parameters of a simulated history of registers. */
export interface RegisterLoad {
  readonly operations: number;
  readonly clients: number;
  readonly seed: number;
  readonly keys?: number;
  /** The skew of the key distribution: 0 is uniform, 1 is Zipf's law. */
  readonly zipf?: number;
  /**
   * The fraction of operations that never return. Half of the writes among them still take effect, in some cases much
   * later.
   */
  readonly crashed?: number;
  /** The number of distinct values. By default, every write uses a new value. */
  readonly values?: number;
  readonly cas?: boolean;
  readonly reads?: number;
  /**
   * The mean think time between the operations of a client, as a multiple of the mean latency. A value of 0 gives full
   * load, which is the hardest case to check.
   */
  readonly think?: number;
  /**
   * The maximum number of versions by which a read may lag. Each read chooses its lag at random, between 0 and this
   * number. The default is 0.
   */
  readonly behind?: number;
  /** The number of stale reads to inject into the last tenth of the history. */
  readonly stale?: number;
}

export interface SimulatedHistory {
  readonly history: History<CasRegisterOps>;
  /** The ids of the injected stale reads. */
  readonly injected: readonly number[];
}

/**
 * Simulates correct registers, and returns their history, which the seed determines. Each operation takes effect at a
 * single instant between its invocation and its return. With `behind`, reads may return older values. With `stale`,
 * violations are injected into the finished history.
 */
export function registerHistory(load: RegisterLoad): SimulatedHistory {
  const {
    operations,
    clients,
    keys = 1,
    crashed = 0,
    values,
    cas = false,
    think = 0,
    stale = 0,
    behind = 0,
  } = load;
  const reads = load.reads ?? (cas ? 1 / 3 : 1 / 2);
  const random = seededRandom(load.seed);
  const exponential = (mean: number): number => -Math.log(1 - random()) * mean;
  const chooseKey = zipfian(keys, load.zipf ?? 0, random);
  const builder = new NamedBuilder<CasRegisterOps>();
  const schedule = new EventQueue<{
    readonly stage: 'call' | 'effect' | 'return';
    readonly process: number;
    readonly op?: Op;
  }>();
  const state = new Map<number, number>();
  const written = new Map<number, { readonly value: number; readonly at: number }[]>();
  /** The most recent values of each key, ending with the current value. */
  const recent = new Map<number, readonly number[]>();
  const ended: Op[] = [];
  let nextValue = 1;
  let retired = clients;
  let issued = 0;
  let index = 0;
  const value = (): number => (values === undefined ? nextValue++ : 1 + Math.floor(random() * values));
  const set = (key: number, to: number): void => {
    state.set(key, to);
    if (behind > 0) recent.set(key, [...(recent.get(key) ?? [NULL]).slice(-behind), to]);
    if (stale === 0) return;
    const all = written.get(key);
    if (all) all.push({ value: to, at: index });
    else written.set(key, [{ value: to, at: index }]);
  };

  for (let process = 0; process < clients; process++)
    schedule.push(exponential(1), { stage: 'call', process });
  for (let item = schedule.pop(); item; item = schedule.pop()) {
    const { key: time, value: step } = item;
    if (step.stage === 'call') {
      if (issued >= operations) continue;
      const choice = random();
      const f = choice < reads ? 'read' : cas && random() < 0.5 ? 'cas' : 'write';
      const key = chooseKey();
      const op: Op = { id: issued++, f, key, call: index, from: NULL, to: NULL, answer: NOTHING };
      if (f !== 'read') op.to = value();
      if (f === 'cas')
        op.from =
          random() < 0.5
            ? (state.get(key) ?? NULL)
            : values === undefined
              ? Math.max(1, nextValue - 2)
              : 1 + Math.floor(random() * values);
      const input =
        f === 'read'
          ? NOTHING
          : f === 'write'
            ? op.to
            : builder.encoder.pair(op.from, op.to, op.from === NULL ? null : op.from, op.to);
      builder.call(index++, Math.round(time * 1e6), step.process, f, key, input, undefined);
      const latency = exponential(1);
      if (random() < crashed) {
        if (f !== 'read' && random() < 0.5)
          schedule.push(time + (random() < 0.5 ? random() * latency : exponential(50)), {
            ...step,
            stage: 'effect',
            op,
          });
        schedule.push(time + latency, { stage: 'call', process: retired++ });
      } else {
        schedule.push(time + random() * latency, { ...step, stage: 'effect', op });
        schedule.push(time + latency, { ...step, stage: 'return', op });
      }
    } else if (step.stage === 'effect' && step.op) {
      const { op } = step;
      const now = state.get(op.key) ?? NULL;
      const last = recent.get(op.key) ?? [NULL];
      if (op.f === 'read') op.answer = behind > 0 ? last[Math.floor(random() * last.length)] : now;
      else if (op.f === 'write') set(op.key, op.to);
      else {
        op.answer = now === op.from ? TRUE : FALSE;
        if (now === op.from) set(op.key, op.to);
      }
    } else if (step.op) {
      const { op } = step;
      builder.end(index++, Math.round(time * 1e6), step.process, op.f, op.answer);
      if (stale > 0) ended.push(op);
      schedule.push(time + (think > 0 ? exponential(think) : 1e-9), { stage: 'call', process: step.process });
    }
  }
  const history = builder.finish();
  return { history, injected: injectStaleReads(history, ended, written, stale, clients) };
}

interface Op {
  readonly id: number;
  readonly f: 'read' | 'write' | 'cas';
  readonly key: number;
  readonly call: number;
  from: number;
  to: number;
  answer: number;
}

/**
 * Changes reads in the last tenth of the history, so that they return values that were overwritten long before the
 * reads began.
 */
function injectStaleReads(
  history: History<CasRegisterOps>,
  ended: readonly Op[],
  written: ReadonlyMap<number, readonly { readonly value: number; readonly at: number }[]>,
  stale: number,
  clients: number,
): number[] {
  const injected: number[] = [];
  for (const op of ended.toSorted((a, b) => a.id - b.id)) {
    if (injected.length >= stale) break;
    if (op.f !== 'read' || op.id < history.length * 0.9) continue;
    const overwritten = (written.get(op.key) ?? []).filter(({ at }) => at < op.call - 20 * clients);
    if (overwritten.length < 3) continue;
    history.output[op.id] = overwritten.at(-3)?.value as number;
    injected.push(op.id);
  }
  return injected;
}

/**
 * Returns a function that picks a random key. The probability of a key is inversely proportional to its rank raised to
 * the power `skew`.
 */
function zipfian(keys: number, skew: number, random: () => number): () => number {
  if (keys === 1) return () => 0;
  if (skew === 0) return () => Math.floor(random() * keys);
  const sums = new Float64Array(keys);
  let sum = 0;
  for (let k = 0; k < keys; k++) sums[k] = sum += (k + 1) ** -skew;
  return () => {
    const choice = random() * sum;
    let low = 0;
    let high = keys - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (sums[middle] < choice) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}
