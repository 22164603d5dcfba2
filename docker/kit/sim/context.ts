import type { Random } from '../../../harness/random.ts';
import type { Status } from '../kit.ts';
import type { NetworkConditions } from './conditions.ts';

/** What links and machines use of the simulation that they are part of. */
export interface SimContext {
  /** Milliseconds of virtual time. */
  readonly now: number;
  readonly random: Random;
  readonly conditions: NetworkConditions;
  /** Run `callback` after `ms` of virtual time. */
  after(ms: number, callback: () => void): void;
  /** The same callback, which has the cause of the current event whenever it runs. */
  withCause(callback: () => void): () => void;
  /** Add an event to the hash of everything that happened. */
  trace(text: string): void;
  /** A node's role or term has changed. The role is `other` when a leader has crashed. */
  roleChanged(id: string, status: Status): void;
  /** A node's code threw an error. `uncaught`: outside of a request, which ends a real process. */
  nodeThrew(id: string, error: unknown, uncaught?: boolean): void;
}
