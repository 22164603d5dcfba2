import type { Key, Operations } from 'knossos-js';
import type { Invocation, Observation, OperationGenerator, Property, Turn } from '../../workload.ts';

type Next = Invocation<Operations> | 'wait' | 'done';

/** The share of the main phase's operations that evaluate an invariant, if there is one that must always hold. */
const CHECK_SHARE = 0.3;
/** An invariant is evaluated for one of the keys on which the last so many actions have ended. */
const RECENT = 8;

/** The share of the calls of an idempotent action that are sent a second time at once. */
const DUPLICATE_SHARE = 0.25;

/** The main phase: actions on ever new keys, and between them the invariants that must always hold. */
export class Traffic implements OperationGenerator<Operations> {
  /** The keys on which an action has been invoked. `labrys shrink` leaves out some of the actions that were generated. */
  readonly keys = new Set<Key>();
  readonly #actions: readonly string[];
  readonly #always: readonly Property[];
  readonly #callsPerKey: number;
  readonly #recent: Key[] = [];
  readonly #idempotent: readonly string[];
  /** The calls that are to be sent again next. */
  readonly #repeats: Next[] = [];
  /** The calls that have been sent again because they had no answer, as `action key`. Each is repeated only once. */
  readonly #retried = new Set<string>();
  #calls = 0;

  constructor(
    actions: readonly string[],
    invariants: readonly Property[],
    callsPerKey: number,
    idempotent: readonly string[] = [],
  ) {
    this.#idempotent = idempotent;
    this.#actions = actions;
    this.#always = invariants.filter(({ kind }) => kind === 'always');
    this.#callsPerKey = callsPerKey;
  }

  next({ random }: Turn): Next {
    if (this.#repeats.length > 0) return this.#repeats.shift() as Next;
    if (this.#always.length > 0 && random.fraction() < CHECK_SHARE) {
      const { name, forEachKey } = random.pick(this.#always);
      if (!forEachKey) return { f: name } as Next;
      const key = this.#recent[random.below(this.#recent.length)];
      if (key !== undefined) return { f: name, key } as Next;
    }
    const f = random.pick(this.#actions);
    const call = { f, key: `k${Math.floor(this.#calls++ / this.#callsPerKey)}` } as Next;
    if (this.#idempotent.includes(f) && random.fraction() < DUPLICATE_SHARE) this.#repeats.push(call);
    return call;
  }

  observe({ type, f, key }: Observation<Operations>): void {
    if (key === undefined || !this.#actions.includes(f as string)) return;
    if (type === 'invoke') this.keys.add(key);
    else if (this.#recent.push(key) > RECENT) this.#recent.shift();
    if (type !== 'info' || !this.#idempotent.includes(f as string) || this.#retried.has(`${f} ${key}`))
      return;
    this.#retried.add(`${f} ${key}`);
    this.#repeats.push({ f, key } as Next);
  }
}

/** The pause before an evaluation is tried again after an error. */
const RETRY_NS = 1e9;
/** An invariant is given up if none of its evaluations has come to a result for this long. */
const GIVE_UP_NS = 20e9;

/** The evaluations of one invariant that are still to be made. */
interface Queue {
  readonly name: string;
  /** In the order of `notBefore`. Those before `head` have been invoked. */
  readonly tasks: { readonly key: Key | undefined; readonly notBefore: number }[];
  head: number;
  /** When an evaluation last came to a result, or else when the first one was due. */
  progressAt: number;
}

/**
 * The final phase: each invariant is evaluated once, or once for each key. An invariant with a time limit is evaluated only when that
 * has passed, and not as soon as it holds: an order that has been charged once may still be charged again by a late retry.
 */
export class FinalChecks implements OperationGenerator<Operations> {
  readonly #queues: readonly Queue[];
  /** The time of the first turn. The times in the queues count from it. */
  #began: number | undefined;
  /** The time of the latest turn. Idle processes get a turn several times a second, and after each operation. */
  #now = 0;
  #underWay = 0;

  constructor(invariants: readonly Property[], keys: readonly Key[]) {
    this.#queues = invariants.map(({ name, forEachKey, withinMs = 0 }) => {
      const notBefore = withinMs * 1e6;
      const tasks = (forEachKey ? keys : [undefined]).map((key) => ({ key, notBefore }));
      return { name, tasks, head: 0, progressAt: notBefore };
    });
  }

  next(turn: Turn): Next {
    const time = (this.#now = turn.time - (this.#began ??= turn.time));
    const open = this.#queues.filter(({ tasks, head }) => head < tasks.length);
    // In turn, so that an invariant whose evaluations hang does not keep the others waiting.
    const [queue] = open
      .filter(({ tasks, head }) => (tasks[head]?.notBefore as number) <= time)
      .toSorted((a, b) => a.head - b.head);
    if (queue === undefined) return open.length === 0 && this.#underWay === 0 ? 'done' : 'wait';
    return { f: queue.name, key: queue.tasks[queue.head++]?.key } as Next;
  }

  observe({ type, f, key }: Observation<Operations>): void {
    this.#underWay += type === 'invoke' ? 1 : -1;
    const queue = this.#queues.find(({ name }) => name === f);
    if (type === 'invoke' || queue === undefined) return;
    const now = this.#now;
    if (type === 'ok') queue.progressAt = now;
    else if (now - queue.progressAt < GIVE_UP_NS) queue.tasks.push({ key, notBefore: now + RETRY_NS });
    else queue.head = queue.tasks.length;
  }
}
