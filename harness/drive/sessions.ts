import { isAboutSessions, type Outcome } from 'knossos-js';
import type { Session } from '../client.ts';
import type { Random } from '../random.ts';
import type { Plan } from '../record/plan.ts';
import { modelsOf } from '../record/plan-models.ts';
import type { Node } from '../runtime.ts';
import type { Afterwards, AnyWorkload, SessionMoves } from '../workload.ts';

/** The probability of a move after each kind of result, or wish of the workload. After a write, other nodes are most likely to be behind. */
const MOVES = { read: 0.2, write: 0.5, failure: 0.5, stay: 0, move: 1 } as const;
/** The same for sessions that move seldom. */
const SELDOM = { read: 0.04, write: 0.04, failure: 0.5, stay: 0, move: 1 } as const;
/** The share of moves that lead to a suspect node, if there is one. */
const TO_SUSPECT = 0.5;

/** How a run treats sessions. */
export interface SessionRules {
  /** Whether they move between the nodes. */
  readonly moves: SessionMoves;
  /** Whether a session needs its token on a new connection. A linearizable system keeps all guarantees without one. */
  readonly needToken: boolean;
}

/** `undefined` if neither the workload nor a model is about sessions. */
export function sessionRulesOf(plan: Plan, workload: AnyWorkload): SessionRules | undefined {
  const models = modelsOf(plan, workload);
  const moves =
    workload.sessions?.(plan.workload.options, models) ?? (models.some(isAboutSessions) ? 'stay' : undefined);
  return moves && { moves, needToken: !plan.promisesLinearizability };
}

/** A session that notes what its clients do with the token. */
export class ClientSession implements Session {
  readonly id: number;
  /** Whether a client has read or set the token. */
  isTokenUsed = false;
  /** Whether a client has dropped the token, which ends the session. It may have set a new one since. */
  isTokenLost = false;
  /** The number of the session whose call has set the first of its tokens. That is an earlier one if this session began within the call. */
  readonly tokenOrigin: number;
  #token: unknown;

  constructor(id: number, tokenOrigin = id) {
    this.id = id;
    this.tokenOrigin = tokenOrigin;
  }

  /** Whether a client has dropped the token, and has not set a new one. */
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

  /** The same session, on which calls that have been given up cannot set an older token. */
  copy(): ClientSession {
    const copy = Object.assign(new ClientSession(this.id), this);
    copy.#token = this.#token;
    return copy;
  }

  /** A new session that has this one's token. */
  successor(id: number): ClientSession {
    const successor = new ClientSession(id, this.tokenOrigin);
    successor.token = this.#token;
    return successor;
  }
}

/** The part of a worker that sessions need. */
interface Worker {
  session: ClientSession;
  readonly node: Node;
  targetNode: Node;
}

interface Surroundings {
  /** The number of workers. Their first sessions have the numbers below it. */
  readonly workers: number;
  readonly random: Random;
  /** The nodes to which a session may move now. */
  readonly nodes: () => readonly Node[];
  /** Whether a node is cut off, or has just come back. */
  readonly isSuspect: (node: Node) => boolean;
}

/** Decides when the session of a worker ends, and when it moves to which node. See {@link Session}. */
export class Sessions {
  readonly #rules: SessionRules;
  readonly #surroundings: Surroundings;
  /** The workers whose next operation follows at once. */
  readonly #inHurry = new Set<Worker>();
  #nextId: number;
  #hasMoved = false;
  #hadToStay = false;

  constructor(rules: SessionRules, surroundings: Surroundings) {
    this.#rules = rules;
    this.#surroundings = surroundings;
    this.#nextId = surroundings.workers;
  }

  /** Whether sessions should have moved, and none has, because the client does not use the token. */
  get couldNotMove(): boolean {
    return this.#hadToStay && !this.#hasMoved;
  }

  /** The session of the worker's next operation. */
  idFor(worker: Worker): number {
    if (worker.session.isTokenLost) this.beginAnother(worker);
    return worker.session.id;
  }

  beginAnother(worker: Worker): void {
    const { isTokenUsed } = worker.session;
    worker.session = Object.assign(new ClientSession(this.#nextId++), { isTokenUsed });
  }

  /**
   * A call that began in `session` has ended. If its client has dropped the token meanwhile, it may have tried again without one, and then
   * the operation owes nothing to what the session saw before. So it becomes the first operation of a new session, whose number is
   * returned. After a success, the worker continues that session with the token that the client has set.
   */
  reassign(worker: Worker, session: ClientSession, outcome: Outcome): number | undefined {
    if (!session.isTokenLost || outcome === 'fail') return undefined;
    const id = this.#nextId++;
    if (outcome === 'ok' && worker.session === session && !session.lacksNewToken)
      worker.session = session.successor(id);
    return id;
  }

  /** An operation has succeeded. `then` is what its workload has asked for, or else its kind. */
  succeeded(worker: Worker, then: Afterwards | 'read' | 'write'): void {
    if (then === 'end') this.beginAnother(worker);
    else if (then === 'hurry') this.#inHurry.add(worker);
    else this.mayMove(worker, then);
  }

  /** Whether another client can continue the worker's session. */
  survivesConnection({ session }: Worker): boolean {
    return session.isTokenUsed || !this.#rules.needToken;
  }

  /** The worker's client has been closed, and with it any token of its own. */
  disconnected(worker: Worker): void {
    if (this.survivesConnection(worker)) worker.session = worker.session.copy();
    else this.beginAnother(worker);
  }

  /** Draws whether the session moves after this result, and sets the worker's `targetNode` if it does. */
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

  /** Whether the worker has moved after a successful operation, or was asked to hurry, since the last call. */
  takeHurry(worker: Worker): boolean {
    return this.#inHurry.delete(worker);
  }
}
