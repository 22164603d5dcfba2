import type { Key } from 'labrys/kit';
import type { Clock, Content, Copy } from './copy.ts';

/** The messages from a coordinator to the replicas of a key. */
export type QuorumMessages = {
  get: { in: Key; out: Copy };
  /** Merge `copy` into the replica's own. The reply follows when it is durable. */
  put: { in: { readonly key: Key; readonly copy: Copy; readonly hintFor?: string | undefined }; out: void };
  /**
   * With vector clocks: add a new version, which replaces the versions in `seen`. Returns the replica's copy.
   */
  write: {
    in: {
      readonly key: Key;
      readonly content: Content;
      readonly seen: Clock;
      /** In a sloppy quorum: the unreachable replica for which the receiver stores the data. */
      readonly hintFor?: string | undefined;
    };
    out: Copy;
  };
};

/** The reads and writes of the workloads `register`, `sessions` and `set`. */
export type QuorumOperations = {
  read: { in: void; out: number | null };
  write: { in: number; out: void };
  add: { in: number; out: void };
  'set.read': { in: void; out: readonly number[] };
};
