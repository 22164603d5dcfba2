import {
  checkersOf,
  convergence,
  restrictTo,
  SESSION_MODELS,
  type History,
  type Key,
  type ModelName,
} from 'knossos-js';
import type { Random } from '../harness/random.ts';
import type { Invocation, Observation, OperationGenerator, Turn, Workload } from '../harness/workload.ts';
import { agreedReads, ObservedRegisters } from './shared/agreed-reads.ts';
import { MAX_TRIES } from './shared/final-reads.ts';
import { numberFrom, wholeNumber } from './shared/options.ts';
import { keyName, RotatingKeys } from './shared/rotating-keys.ts';
import { sessionsMet, sessionsMoved } from './shared/session-evidence.ts';

export type SessionOps = {
  /** Returns `null` if the key was never written, or was deleted. */
  read: { in: void; out: number | null };
  /** Every value is written once. */
  write: { in: number; out: void };
  /** May be left out. */
  delete: { in: void; out: void };
};

export interface SessionsOptions {
  /** Number of keys in use at a time. */
  readonly keys: number;
  /** Average number of updates of a key before a new one replaces it. */
  readonly perKey: number;
  /** The share of keys that are also deleted. A delete can explain a read of `null`, so these keys show less. */
  readonly deletes: number;
  /** Sessions stay at their node, for stores that promise nothing to a client that moves, such as COPS. */
  readonly sticky: boolean;
  /** Each session has one key of its own, as in a web application. */
  readonly ownKeys: boolean;
  /** How long the nodes may take to agree after the last fault, in ms. */
  readonly settleMs: number;
}

type Step = { readonly f: keyof SessionOps; readonly key: Key };

/** An update, and a key that its session had written or read before. A session that sees the update must see that, too. */
interface Dependency {
  readonly effect: Key;
  readonly cause: Key;
}

/** Under these models, nodes may order concurrent writes differently for ever. */
const MAY_DIVERGE: ReadonlySet<ModelName> = new Set(['causal-memory', 'weak-causal', 'pram']);
/** The number of dependencies that readers choose from, and of keys that a session returns to. */
const REMEMBERED = { dependencies: 8, keys: 30 } as const;
/** Of the updates of a key that is also deleted. */
const DELETE_SHARE = 0.3;

const workload: Workload<SessionOps, SessionsOptions> = {
  name: 'sessions',
  about: 'sessions move between nodes and build on each other’s writes; should be causally consistent',
  defaults: { keys: 6, perKey: 12, deletes: 0.3, sticky: false, ownKeys: false, settleMs: 10_000 },
  variations: { keys: [2, 6, 20], perKey: [3, 12, 40] },
  reads: ['read'],
  // A late answer would end its session, since the session's next operations did not carry its token.
  ignoreLateAnswers: ['read', 'write', 'delete'],
  allowedValues: {
    keys: wholeNumber(2),
    perKey: wholeNumber(1, 1e9),
    deletes: numberFrom(),
    settleMs: wholeNumber(0),
  },
  models: { refutes: ['linearizable', ...SESSION_MODELS], usual: ['causal'] },
  movesSessions: ({ sticky }) => !sticky,
  main: (options, random) => new Chains(options, random),
  final: ({ keys, ownKeys, settleMs }, _, main) =>
    ownKeys
      ? ownReads()
      : agreedReads(
          Array.from({ length: main instanceof Chains ? main.keys.created : keys }, (__, i) => keyName(i)),
          settleMs,
          main instanceof Chains ? main.observed : undefined,
        ),
  finalWaitMs: ({ settleMs }) => settleMs,
  checkers: ({ ownKeys, settleMs }, models) =>
    [
      ...checkersOf(models),
      ...(!ownKeys && mustAgree(models) ? [convergence({ withinMs: settleMs })] : []),
    ].map((checker) => restrictTo(['read', 'write', 'delete'], checker)),
  sometimes: ({ sticky, ownKeys }, size) => ({
    'a session read a key that it had written': readOwnKey,
    ...((!sticky || ownKeys) && sessionsMoved(size)),
    ...(!ownKeys && sessionsMet(size)),
  }),
};

export default workload;

/** Linearizability includes it, whichever nodes answer. */
function mustAgree(models: readonly ModelName[]): boolean {
  return !models.includes('linearizable') && !models.every((model) => MAY_DIVERGE.has(model));
}

/**
 * Each session performs short scripts, and may move between any two steps. Together they form chains:
 *
 * ```
 *   session 1   write x ─┐
 *   session 2            └─► read x, write y ─┐
 *   session 3                                 └─► read y, read x      must not miss the write of x
 * ```
 */
class Chains implements OperationGenerator<SessionOps> {
  readonly keys: RotatingKeys<{ readonly isDeleted: boolean }>;
  readonly observed: ObservedRegisters<SessionOps>;
  readonly #options: SessionsOptions;
  /** By session: the rest of its script, and the keys that it has used, the latest last. */
  readonly #sessions = new Map<number, { script: Step[]; readonly used: Key[] }>();
  readonly #sessionOfProcess = new Map<number, number>();
  readonly #dependencies: Dependency[] = [];
  #values = 0;

  constructor(options: SessionsOptions, random: Random) {
    this.#options = options;
    this.keys = new RotatingKeys({ ...options, zipf: 0 }, random, () => ({
      isDeleted: random.fraction() < options.deletes,
    }));
    this.observed = new ObservedRegisters({ next: (turn) => this.#next(turn) });
  }

  next(turn: Turn): Invocation<SessionOps> | 'wait' | 'done' {
    return this.observed.next(turn);
  }

  observe(event: Observation<SessionOps>): void {
    this.observed.observe(event);
    const { process, type, f, key, value } = event;
    const used = this.#sessions.get(this.#sessionOfProcess.get(process) ?? process)?.used;
    if (type !== 'ok' || key === undefined || used === undefined || (value === null && f === 'read')) return;
    const cause = used.findLast((other) => other !== key);
    if (f !== 'read' && cause !== undefined)
      remember(this.#dependencies, { effect: key, cause }, REMEMBERED.dependencies);
    if (used.at(-1) !== key) remember(used, key, REMEMBERED.keys);
  }

  #next({ process, session: id = process, random, readOnly, written }: Turn): Invocation<SessionOps> {
    const session = this.#sessions.get(id) ?? { script: [], used: [] };
    this.#sessions.set(id, session);
    this.#sessionOfProcess.set(process, id);
    if (this.#options.ownKeys)
      return this.#invocation({ f: readOnly || random.fraction() < 0.6 ? 'read' : 'write', key: ownKey(id) });
    if (written !== undefined) session.script.unshift(read(written), read(written));
    if (readOnly && session.script[0]?.f !== 'read')
      session.script.unshift(...this.#readerScript(session.used, random));
    if (session.script.length === 0)
      session.script =
        random.fraction() < 0.5 ? this.#writerScript(random) : this.#readerScript(session.used, random);
    return this.#invocation(session.script.shift() as Step);
  }

  /** A write that follows a read of the same key is certainly newer than what was read, whatever the store's order of versions. */
  #writerScript(random: Random): Step[] {
    const [first, second] = [this.#update(random), this.#update(random)];
    const latest = this.#dependencies.at(-1)?.effect ?? second.key;
    return random.pick([
      [read(first.key), first, read(first.key)],
      [read(first.key), first, second],
      [first, second, read(first.key)],
      [read(latest), first, read(latest), second],
    ]);
  }

  #readerScript(used: readonly Key[], random: Random): Step[] {
    // A write may be lost long after it was seen, as in a failover.
    if (used.length > 0 && random.fraction() < 0.3) return [read(random.pick(used))];
    if (this.#dependencies.length === 0) return [read(keyName(0))];
    const { effect, cause } = random.pick(this.#dependencies);
    return [read(effect), read(cause), read(effect)].slice(0, 2 + random.below(2));
  }

  #update(random: Random): Step {
    const { key, state } = this.keys.next(random);
    return { f: state.isDeleted && random.fraction() < DELETE_SHARE ? 'delete' : 'write', key };
  }

  #invocation({ f, key }: Step): Invocation<SessionOps> {
    return f === 'write' ? { f, key, value: ++this.#values } : { f, key };
  }
}

const read = (key: Key): Step => ({ f: 'read', key });
const ownKey = (session: number): string => `s${session}`;

function remember<T>(latest: T[], item: T, limit: number): void {
  if (latest.push(item) > limit) latest.shift();
}

/** The final phase with `ownKeys`: each client reads the key of its session several times. */
function ownReads(): OperationGenerator<SessionOps> {
  const reads = new Map<number, number>();
  return {
    next({ process, session = process }) {
      const count = reads.get(process) ?? 0;
      reads.set(process, count + 1);
      return count < MAX_TRIES ? { f: 'read', key: ownKey(session) } : 'done';
    },
  };
}

function readOwnKey(history: History<SessionOps>): boolean {
  const written = new Set<string>();
  for (const { f, key, session, outcome } of history) {
    if (outcome !== 'ok') continue;
    if (f === 'write') written.add(`${session} ${key}`);
    else if (f === 'read' && written.has(`${session} ${key}`)) return true;
  }
  return false;
}
