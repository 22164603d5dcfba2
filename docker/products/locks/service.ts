import type { Key } from 'knossos-js';
import type { Connection, System } from 'labrys';

/**
 * The fencing token, if the service issues one, and the duration of the lease in ms, counted from the
 * request.
 */
export type Grant = readonly [token: number | null, leaseMs: number | null];

/** One client process's access to a lock service and to the resource that the locks protect. */
export interface Locks {
  /** Resolves with false if the lock is taken. */
  acquire(key: Key, signal: AbortSignal): Promise<false | Grant>;
  /** Write to the protected resource. Resolves with false if the resource rejected the token. */
  use(key: Key, token: number | null, signal: AbortSignal): Promise<boolean>;
  /** Resolves with false if the lock had already been lost. */
  release(key: Key, token: number | null, signal: AbortSignal): Promise<boolean>;
  close(): void;
}

/** An implementation of locks with a product: the configuration of its nodes, and its client. */
export interface LockService extends Pick<System, 'recipe' | 'ready' | 'version' | 'setup' | 'leaders'> {
  /** A short description for `labrys list`. */
  readonly about: string;
  open(connection: Connection, options: LockOptions): Locks;
}

export interface LockOptions {
  readonly leaseMs: number;
  /** Whether locks come with a fencing token. */
  readonly issueTokens: boolean;
  /** Whether the protected resource rejects tokens that are older than the latest one it has seen. */
  readonly checkTokens: boolean;
}
