import { isAboutSessions, type Outcome } from 'knossos-js';
import type { Session } from '../../client.ts';
import type { Random } from '../../random.ts';
import type { Plan } from '../../record/plan.ts';
import { modelsOf } from '../../record/plan-models.ts';
import type { Node } from '../../runtime.ts';
import type { Afterwards, AnyWorkload, SessionMoves } from '../../workload.ts';

/**
 * The probability that a session moves to another node, depending on what has just happened. `read` and `write` apply
 * after a successful operation, and `failure` after an unsuccessful one. `stay` and `move` apply if the workload
 * explicitly tells the session to stay or to move. Moves are most useful after a write, when other nodes are most
 * likely to lag behind.
 */
const MOVES = { read: 0.2, write: 0.5, failure: 0.5, stay: 0, move: 1 } as const;
/** The probabilities that replace those in `MOVES` for sessions that should move only rarely. */
const SELDOM = { read: 0.04, write: 0.04, failure: 0.5, stay: 0, move: 1 } as const;
/**
 * The probability that a moving session chooses a suspect node, if there is one. A node is suspect if it is likely to
 * be stale, for example because it is isolated.
 */
const TO_SUSPECT = 0.5;

/** The rules for how a run treats client sessions. */
export interface SessionRules {
  /** Whether sessions move between nodes, and how often. */
  readonly moves: SessionMoves;
  /**
   * Whether a session needs its token in order to continue on a new connection. A linearizable system provides all
   * session guarantees without a token.
   */
  readonly needToken: boolean;
}

/**
 * Returns the session rules for a run, or `undefined` if neither the workload nor any of the checked models involves
 * sessions.
 */
export function sessionRulesOf(plan: Plan, workload: AnyWorkload): SessionRules | undefined {
  const models = modelsOf(plan, workload);
  const moves =
    workload.sessions?.(plan.workload.options, models) ?? (models.some(isAboutSessions) ? 'stay' : undefined);
  return moves && { moves, needToken: !plan.promisesLinearizability };
}

/** A session that keeps track of how its clients use the session token. */
export class ClientSession implements Session {
  readonly id: number;
  /** Whether a client has read or set the token. */
  isTokenUsed = false;
  /**
   * Whether a client has discarded the token, which ends the session. This stays true even if the client has set a new
   * token since.
   */
  isTokenLost = false;
  /**
   * The number of the session in which this session's token originated, which is usually this session itself. The
   * exception arises when a client discards its token and sets a new one during a call. A new session then begins, and
   * inherits both the new token and the earlier session's `tokenOrigin`.
   */
  readonly tokenOrigin: number;
  #token: unknown;

  constructor(id: number, tokenOrigin = id) {
    this.id = id;
    this.tokenOrigin = tokenOrigin;
  }

  /** Whether a client has discarded the token without setting a new one. */
  get lacksNewToken(): boolean {
    return this.isTokenLost && this.#token === undefined;
  }

  get token(): unknown {
    this.isTokenUsed = true;
    return this.#token;
  }

  set token(token: unknown) {
    this.isTokenUsed = true;
    this.isTokenLost ||= token === undefined && this.#token !== undefined;
    this.#token = token;
  }

  /**
   * Returns a copy of this session. Abandoned calls still refer to the original, so they cannot overwrite the copy's
   * token with an older one.
   */
  copy(): ClientSession {
    const copy = Object.assign(new ClientSession(this.id), this);
    copy.#token = this.#token;
    return copy;
  }

  /** Returns a new session that inherits this session's token. */
  successor(id: number): ClientSession {
    const successor = new ClientSession(id, this.tokenOrigin);
    successor.token = this.#token;
    return successor;
  }
}

/** The fields of a client worker that session handling needs. */
interface Worker {
  session: ClientSession;
  readonly node: Node;
  targetNode: Node;
}

interface Surroundings {
  /** The number of workers. Their initial sessions are numbered from 0 to one less than this. */
  readonly workers: number;
  readonly random: Random;
  /** Returns the nodes that a session may currently move to. */
  readonly nodes: () => readonly Node[];
  /** Returns whether a node is isolated, or has only just recovered from a fault. */
  readonly isSuspect: (node: Node) => boolean;
}

/** Decides when a worker's session ends, when it moves, and which node it moves to. See {@link Session}. */
export class Sessions {
  readonly #rules: SessionRules;
  readonly #surroundings: Surroundings;
  /** The workers that should invoke their next operation immediately. */
  readonly #inHurry = new Set<Worker>();
  #nextId: number;
  #hasMoved = false;
  #hadToStay = false;

  constructor(rules: SessionRules, surroundings: Surroundings) {
    this.#rules = rules;
    this.#surroundings = surroundings;
    this.#nextId = surroundings.workers;
  }

  /** True if sessions were supposed to move but none could, because the client does not use the session token. */
  get couldNotMove(): boolean {
    return this.#hadToStay && !this.#hasMoved;
  }

  /**
   * Returns the ID of the session for the worker's next operation. If the token was lost, this begins a new session.
   */
  idFor(worker: Worker): number {
    if (worker.session.isTokenLost) this.beginAnother(worker);
    return worker.session.id;
  }

  beginAnother(worker: Worker): void {
    const { isTokenUsed } = worker.session;
    worker.session = Object.assign(new ClientSession(this.#nextId++), { isTokenUsed });
  }

  /**
   * Called when a call that began in `session` has ended. If the client discarded the token during the call, it may
   * have retried without a token, so the operation is not bound by anything that the session saw earlier. In that case,
   * the operation becomes the first one of a new session, and this method returns the new session's number. If the
   * operation succeeded, the worker continues the new session with the token that the client has set.
   */
  reassign(worker: Worker, session: ClientSession, outcome: Outcome): number | undefined {
    if (!session.isTokenLost || outcome === 'fail') return undefined;
    const id = this.#nextId++;
    if (outcome === 'ok' && worker.session === session && !session.lacksNewToken)
      worker.session = session.successor(id);
    return id;
  }

  /**
   * Called when an operation has succeeded. `then` is the workload's instruction for the session, such as `move` or
   * `end`. If the workload gave no instruction, `then` says whether the operation was a `read` or a `write`.
   */
  succeeded(worker: Worker, then: Afterwards | 'read' | 'write'): void {
    if (then === 'end') this.beginAnother(worker);
    else if (then === 'hurry') this.#inHurry.add(worker);
    else this.mayMove(worker, then);
  }

  /** Returns whether the worker's session can be continued by another client. */
  survivesConnection({ session }: Worker): boolean {
    return session.isTokenUsed || !this.#rules.needToken;
  }

  /** Called when the worker's client has been closed. Any token that the client kept internally is lost with it. */
  disconnected(worker: Worker): void {
    if (this.survivesConnection(worker)) worker.session = worker.session.copy();
    else this.beginAnother(worker);
  }

  /** Decides at random whether the session moves after this result, and sets the worker's `targetNode` if it does. */
  mayMove(worker: Worker, after: keyof typeof MOVES): void {
    const { random, nodes, isSuspect } = this.#surroundings;
    const { moves } = this.#rules;
    if (moves === 'stay' || random.fraction() >= (moves === 'move seldom' ? SELDOM : MOVES)[after]) return;
    const others = nodes().filter((node) => node !== worker.node);
    if (others.length === 0) return;
    if (!this.survivesConnection(worker)) return void (this.#hadToStay = true);
    this.#hasMoved = true;
    const suspects = others.filter(isSuspect);
    worker.targetNode = random.pick(
      suspects.length > 0 && random.fraction() < TO_SUSPECT ? suspects : others,
    );
    if (after !== 'failure') this.#inHurry.add(worker);
  }

  /**
   * Returns whether the worker should invoke its next operation immediately, and resets that flag. The flag is set when
   * the worker moves after a successful operation, or when the workload requests `hurry`.
   */
  takeHurry(worker: Worker): boolean {
    return this.#inHurry.delete(worker);
  }
}
