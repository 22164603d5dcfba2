import type { Key } from 'labrys/kit';
import type { SlotMap } from './schemes.ts';

/** The messages between nodes. */
export type HashMessages = {
  /** Read and write, at the owner of the key. Other nodes refuse them. */
  get: { in: Key; out: number | null };
  put: { in: { readonly key: Key; readonly value: number }; out: void };
  /** Returns the slot maps. Answered by the coordinator. */
  map: { in: void; out: SlotMaps };
  /** Forwards the client operation to the coordinator. */
  resize: { in: 'join' | 'leave'; out: ResizeResult };
  /**
   * From the coordinator: send the slots of one stripe to their new owners. Returns the number of moved keys.
   */
  migrate: { in: Migration; out: number };
  /** From the old owner to the new one. */
  importSlots: { in: SlotTransfer; out: void };
  count: { in: void; out: number };
};

export interface SlotMaps {
  /** Incremented by each change of the members. */
  readonly epoch: number;
  readonly members: readonly string[];
  readonly map: SlotMap;
  /** The map of the previous epoch. While keys are being moved, a slot may still be at its old owner. */
  readonly before: SlotMap;
  readonly moving: boolean;
}

export type ResizeResult = readonly [before: number, after: number, moved: number, total: number];

export interface Migration {
  readonly epoch: number;
  readonly stripe: number;
  /** The new owner of each slot in the stripe, as an index into all nodes. */
  readonly owners: readonly number[];
}

export interface SlotTransfer {
  readonly epoch: number;
  readonly stripe: number;
  /** Relative to the first slot of the stripe. */
  readonly slots: readonly number[];
  readonly values: Readonly<Record<string, number>>;
}

/** The operations of the workload `hash-slots`. */
export type HashSlotOperations = {
  read: { in: void; out: number | null };
  write: { in: number; out: void };
  resize: { in: 'join' | 'leave'; out: ResizeResult };
  owned: { in: void; out: readonly [epoch: number, members: readonly string[], keys: readonly string[]] };
};
