import type { Command } from 'labrys/kit';

/** The messages between nodes. */
export type BackupMessages = {
  /** To the view service, every 100 ms. Returns the current view. */
  ping: { in: Ping; out: View };
  /**
   * From the primary to a backup: the commands after the first `after` ones. The reply follows when they are
   * durable.
   */
  update: { in: Update; out: UpdateReply };
  /** From the primary to a backup: replace the whole state. */
  install: { in: Install; out: UpdateReply };
};

/**
 * The primary and the backups. Each change has a new number, and backups reject updates from earlier views
 * (fencing).
 */
export interface View {
  readonly number: number;
  /** The number of the first view with this primary. */
  readonly epoch: number;
  readonly primary: string;
  /** The {@link Ping.boot} of the primary. After a restart it is no longer the primary of this view. */
  readonly boot: number;
  readonly backups: readonly string[];
}

export interface Ping {
  /** The number of times that the node has started. */
  readonly boot: number;
  /**
   * From the primary: the view in which every backup has the whole state. 0 if that is not the current view.
   */
  readonly acknowledges: number;
  readonly position: Position;
  /** From the primary: backups that do not answer. */
  readonly silent: readonly string[];
}

/**
 * How up-to-date a node’s state is: the number of executed commands, and the epoch of the primary that
 * ordered them.
 */
export interface Position {
  readonly epoch: number;
  readonly length: number;
}

interface Update {
  readonly view: number;
  readonly epoch: number;
  readonly after: number;
  readonly commands: readonly Command[];
}

interface Install extends Position {
  readonly view: number;
  readonly state: unknown;
}

export type UpdateReply =
  /** The backup has the first `length` commands on its disk. */
  | { readonly is: 'done'; readonly length: number }
  /** The commands do not continue the backup’s state, so it needs the whole state. */
  | { readonly is: 'gap' }
  /** The backup knows a later view. */
  | { readonly is: 'fenced'; readonly view: number };

export function isAhead(a: Position, b: Position): boolean {
  return a.epoch !== b.epoch ? a.epoch > b.epoch : a.length > b.length;
}

/** The operations of the workloads `register` and `set`. */
export type BackupOperations = {
  read: { in: void; out: number | null };
  write: { in: number; out: void };
  cas: { in: readonly [from: number, to: number]; out: boolean };
  add: { in: number; out: void };
  'set.read': { in: void; out: readonly number[] };
};
