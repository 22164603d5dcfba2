import type { Key } from 'knossos-js';
import type { Afterwards } from '../../harness/workload.ts';

/** An operation in the script of a session, on a register. */
export interface Step {
  readonly f: 'read' | 'write' | 'delete';
  readonly key: Key;
  readonly afterwards?: Afterwards;
  /** Of a delete: a key that was written after the deleted one. To a session that has seen it, `null` can only be the delete. */
  readonly witness?: Key;
  /** Called with the value that the step has read or written, and its node. May return steps that come next. */
  readonly onSuccess?: (value: number | null, node: string) => readonly Step[] | void;
}

export const read = (key: Key, afterwards?: Afterwards): Step => ({ f: 'read', key, afterwards });
export const write = (key: Key, afterwards?: Afterwards): Step => ({ f: 'write', key, afterwards });

/** Appends to a list of the latest items. */
export function remember<T>(latest: T[], item: T, limit: number): void {
  if (latest.push(item) > limit) latest.shift();
}
