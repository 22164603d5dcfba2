import type { Key, Operations } from 'knossos-js';
import type { Invocation, Observation, OperationGenerator, Property, Turn } from '../../workload.ts';
import { patienceNs, RETRY_NS } from '../patience.ts';
import { Probes, type PlannedProbe } from './probes.ts';

type Next = Invocation<Operations> | 'wait' | 'done';

/**
 * The fraction of operations in the main phase that evaluate an invariant. It applies only if the application has an
 * `always` invariant.
 */
const CHECK_SHARE = 0.3;
/**
 * The number of completed actions that count as recent. Half of the evaluations of a per-key invariant use the key of a
 * recent action, because a write may take a moment to become visible. The other half use any key, because old data is
 * stored in other places than new data.
 */
const RECENT = 8;

/** The fraction of calls to an idempotent action that are immediately sent a second time. */
const DUPLICATE_SHARE = 0.25;
/** If another action comes after an action, these of its successes are not followed until the very end of the run. */
const FOLLOWED_LAST: readonly number[] = [5, 20, 80];
/** The maximum number of calls of one idempotent action that are retried at the very end of the run. */
const MAX_RETRIED_LAST = 20;

/**
 * Generates the operations of the main phase. It calls actions on a steady stream of new keys, and evaluates the
 * `always` invariants in between.
 */
export class Traffic implements OperationGenerator<Operations> {
  /**
   * The keys on which an action was invoked. A key is added when an action is invoked rather than when it is generated,
   * because `labrys shrink` skips some generated actions.
   */
  readonly keys: Key[] = [];
  /** The actions that have succeeded on each key, and those that may have taken effect on it. */
  readonly #actionsOn = new Map<Key, { readonly succeeded: Set<string>; readonly possible: string[] }>();
  readonly #actions: readonly string[];
  readonly #always: readonly Property[];
  readonly #callsPerKey: number;
  readonly #recent: Key[] = [];
  readonly #idempotent: readonly string[];
  /** The calls that are waiting to be sent a second time. */
  readonly #repeats: Next[] = [];
  /**
   * The calls that were retried because they received no response, each stored as the string `action key`. A call is
   * retried only once.
   */
  readonly #retried = new Set<string>();
  /** For each action that comes after another one, that other action and the keys that are ready for it. */
  readonly #followers: ReadonlyMap<string, { readonly first: string; readonly keys: Key[] }>;
  readonly #successes = new Map<string, number>();
  readonly #followedLast: PlannedProbe[] = [];
  #calls = 0;

  constructor(
    actions: readonly string[],
    invariants: readonly Property[],
    callsPerKey: number,
    idempotent: readonly string[] = [],
    after: Readonly<Record<string, string>> = {},
  ) {
    this.#followers = new Map(Object.entries(after).map(([name, first]) => [name, { first, keys: [] }]));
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
      const keys = random.fraction() < 0.5 ? this.#recent : this.keys;
      const key = keys[random.below(keys.length)];
      if (key !== undefined) return { f: name, key } as Next;
    }
    const f = random.pick(this.#actions.filter((name) => this.#followers.get(name)?.keys.length !== 0));
    const key = this.#followers.get(f)?.keys.shift() ?? `k${Math.floor(this.#calls++ / this.#callsPerKey)}`;
    const call = { f, key } as Next;
    if (this.#idempotent.includes(f) && random.fraction() < DUPLICATE_SHARE) this.#repeats.push(call);
    return call;
  }

  /** Adds a key that no call has used yet, and returns it. This method must not be called until the main phase is over. */
  newKey(): Key {
    this.#calls += this.#callsPerKey;
    const key = `k${Math.floor(this.#calls / this.#callsPerKey)}`;
    this.keys.push(key);
    return key;
  }

  /**
   * The calls that show whether old keys can still be used. They continue a few journeys that were begun early, and
   * retry the idempotent calls that never succeeded, because a fault may have left their keys locked. An application may
   * refuse every duplicate, so those are retried only if it accepts the duplicate of a successful call.
   */
  get oldKeys(): readonly PlannedProbe[] {
    const all = [...this.#actionsOn];
    const retries = this.#idempotent.flatMap((action): PlannedProbe[] => {
      const [done] = all.findLast(([, { succeeded }]) => succeeded.has(action)) ?? [];
      const ifAccepted = all
        .filter(([, { succeeded, possible }]) => possible.includes(action) && !succeeded.has(action))
        // A key is most likely to be locked if its retry was refused, which leaves a single possible call.
        .toSorted(([, a], [, b]) => a.possible.length - b.possible.length)
        .slice(0, MAX_RETRIED_LAST)
        .map(([oldKey]): PlannedProbe => ({ action, oldKey, isRetry: true }));
      return done === undefined || ifAccepted.length === 0
        ? []
        : [{ action, oldKey: done, isRetry: true, ifAccepted }];
    });
    return [...this.#followedLast, ...retries];
  }

  /** One call of each action that has succeeded and needs no other action first, to be made with an old session. */
  get oldSessions(): readonly PlannedProbe[] {
    return [...this.#successes.keys()].flatMap((action) => (this.#followers.has(action) ? [] : { action }));
  }

  observe({ type, f, key }: Observation<Operations>): void {
    if (key === undefined || !this.#actions.includes(f as string)) return;
    this.#record(type, f as string, key);
    if (type !== 'invoke' && this.#recent.push(key) > RECENT) this.#recent.shift();
    if (type !== 'info' || !this.#idempotent.includes(f as string) || this.#retried.has(`${f} ${key}`))
      return;
    this.#retried.add(`${f} ${key}`);
    this.#repeats.push({ f, key } as Next);
  }

  #record(type: Observation<Operations>['type'], f: string, key: Key): void {
    if (!this.#actionsOn.has(key)) this.keys.push(key);
    const { succeeded, possible } = this.#actionsOn.get(key) ?? {
      succeeded: new Set<string>(),
      possible: [],
    };
    this.#actionsOn.set(key, { succeeded, possible });
    if (type === 'invoke') possible.push(f);
    if (type === 'fail') possible.splice(possible.lastIndexOf(f), 1);
    if (type !== 'ok' || succeeded.has(f)) return;
    succeeded.add(f);
    const successes = (this.#successes.get(f) ?? 0) + 1;
    this.#successes.set(f, successes);
    for (const [action, { first, keys }] of this.#followers)
      if (first === f && FOLLOWED_LAST.includes(successes)) this.#followedLast.push({ action, oldKey: key });
      else if (first === f) keys.push(...Array.from({ length: this.#callsPerKey }, () => key));
  }
}

/** The time between two evaluations of `always` invariants while the final phase waits, in nanoseconds. */
const SAMPLE_NS = 1e9 / 15;

/** The input of an evaluation that must be repeated at every node or replica that the invariant could have asked. */
export const EVERY_REPLICA = 'at every replica';

/**
 * Returns the generator of the final phase, which begins when the actions work again. It tries the old sessions, and
 * then evaluates the invariants. Old keys are tried last, because a retry could repair what the invariants are meant to
 * find. The invariants are then evaluated once more, although those with `forEachKey` only on the old keys.
 */
export function finalOperations(
  invariants: readonly Property[],
  traffic: Traffic,
): OperationGenerator<Operations> {
  const probes = traffic.oldKeys;
  const oldKeys = probes
    .flatMap((probe) => [probe, ...(probe.ifAccepted ?? [])])
    .map(({ oldKey }) => oldKey as Key);
  const newKey = (): Key => traffic.newKey();
  return oneAfterAnother([
    () => new Probes(traffic.oldSessions, newKey),
    () => new FinalChecks(invariants, [...traffic.keys]),
    () => new Probes(probes, newKey),
    () => new FinalChecks(oldKeys.length > 0 ? invariants : [], [...new Set(oldKeys)]),
  ]);
}

/**
 * Creates each generator when the one before it is done. A generator must not be done while any of its operations is in
 * progress.
 */
function oneAfterAnother(steps: (() => OperationGenerator<Operations>)[]): OperationGenerator<Operations> {
  let current = steps.shift()?.();
  return {
    next(turn) {
      for (; current; current = steps.shift()?.()) {
        const next = current.next(turn);
        if (next !== 'done') return next;
      }
      return 'done';
    },
    observe: (event) => current?.observe?.(event),
  };
}

/** The work that remains to be done for one invariant in the final phase, as a queue of evaluations. */
interface Queue {
  readonly name: string;
  /**
   * The queued evaluations, sorted by their earliest start time, `notBefore`. The evaluations before the index `head`
   * have already been invoked.
   */
  readonly tasks: { readonly key: Key | undefined; readonly notBefore: number }[];
  head: number;
  /**
   * The last time that an evaluation of this invariant produced a result. Until there is a result, the field holds the
   * time at which the first evaluation is due.
   */
  progressAt: number;
}

/**
 * Evaluates each invariant once, or once per key. If an invariant gives the system some time to settle, the evaluation
 * waits until all of that time has passed, because an earlier success might not last. For example, an order that has
 * been charged once may still be charged again by a late retry. The `always` invariants are evaluated before and after
 * that wait, and on random keys during it.
 */
class FinalChecks implements OperationGenerator<Operations> {
  readonly #queues: readonly Queue[];
  /** The time of the first call to `next`. The times in the queues are relative to it. */
  #began: number | undefined;
  /**
   * The time of the latest call to `next`, which serves as the current time. It is never far behind, because the driver
   * calls `next` after every operation, and several times a second for idle processes.
   */
  #now = 0;
  /** The queue of each evaluation that is in progress, by its process. A random sample has no queue. */
  readonly #underWay = new Map<number, Queue | undefined>();
  readonly #always: readonly Property[];
  readonly #keys: readonly Key[];
  readonly #waitNs: number;
  #nextSample = 0;

  constructor(invariants: readonly Property[], keys: readonly Key[]) {
    this.#always = invariants.filter(({ kind }) => kind === 'always');
    this.#keys = keys;
    this.#waitNs = Math.max(0, ...invariants.map(({ withinMs = 0 }) => withinMs * 1e6));
    this.#queues = invariants.flatMap(({ name, forEachKey, withinMs }) =>
      [...new Set(withinMs === undefined ? [0, this.#waitNs] : [withinMs * 1e6])].map((notBefore) => {
        const tasks = (forEachKey ? keys : [undefined]).map((key) => ({ key, notBefore }));
        return { name, tasks, head: 0, progressAt: notBefore };
      }),
    );
  }

  next({ process, random, time: absolute }: Turn): Next {
    const time = (this.#now = absolute - (this.#began ??= absolute));
    const open = this.#queues.filter(({ tasks, head }) => head < tasks.length);
    // The invariants take turns, so that an invariant whose evaluations hang does not block the others.
    const [queue] = open
      .filter(({ tasks, head }) => (tasks[head]?.notBefore as number) <= time)
      .toSorted((a, b) => a.head - b.head);
    if (queue !== undefined) {
      this.#underWay.set(process, queue);
      return { f: queue.name, key: queue.tasks[queue.head++]?.key, value: EVERY_REPLICA } as Next;
    }
    if (open.length === 0) return this.#underWay.size === 0 ? 'done' : 'wait';
    if (time >= this.#waitNs || time < this.#nextSample || this.#always.length * this.#keys.length === 0)
      return 'wait';
    // Make up for the samples of the last second at most, because idle processes get their turns in bursts.
    this.#nextSample = Math.max(this.#nextSample, time - 1e9) + SAMPLE_NS;
    this.#underWay.set(process, undefined);
    const { name, forEachKey } = random.pick(this.#always);
    return { f: name, key: forEachKey ? random.pick(this.#keys) : undefined, value: EVERY_REPLICA } as Next;
  }

  observe({ process, type, key, isRefused }: Observation<Operations>): void {
    if (type === 'invoke') return;
    if (type !== 'ok') this.#nextSample = this.#now + SAMPLE_NS;
    const queue = this.#underWay.get(process);
    this.#underWay.delete(process);
    if (queue === undefined) return;
    const now = this.#now;
    if (type === 'ok') queue.progressAt = now;
    else if (now - queue.progressAt < patienceNs(isRefused))
      queue.tasks.push({ key, notBefore: now + RETRY_NS });
    else queue.head = queue.tasks.length;
  }
}
