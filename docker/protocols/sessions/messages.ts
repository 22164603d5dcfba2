import type { Key } from 'labrys/kit';
import type { Cookie } from './cookie.ts';

/** A session’s value. Each write increments the version. */
export interface Session {
  readonly value: number | null;
  readonly version: number;
}

export type SessionMessages = {
  get: { in: Key; out: Session };
  put: { in: { readonly key: Key; readonly data: Session }; out: void };
};

/**
 * The operations of the workload `sessions`. Clients send their cookie with each request, and may receive a
 * new one.
 */
export type CookieOperations = {
  read: { in: Cookie | null; out: readonly [value: number | null, cookie: Cookie | null] };
  write: { in: readonly [value: number, cookie: Cookie | null]; out: Cookie | null };
};
