import { NotApplied, Unreachable, type Host, type Key } from 'labrys/kit';
import type { Bug } from './bugs.ts';
import { slotOf, SLOTS, STRIPE } from './hash.ts';
import type { HashMessages, Migration, SlotTransfer } from './messages.ts';
import type { SlotMap } from './schemes.ts';

const STRIPES = SLOTS / STRIPE;
const IMPORT_MS = 400;

/**
 * A node's durable state for one stripe, which is a range of consecutive hash slots. Slots are numbered from the start
 * of the stripe.
 */
interface Stripe {
  /** The slots that this node owns. */
  readonly owned: readonly number[];
  readonly values: Readonly<Record<string, number>>;
  /**
   * The slots that are being handed over. This node no longer serves them, but their new owners have not yet confirmed
   * the transfer.
   */
  readonly leaving: { readonly epoch: number; readonly transfers: readonly OutgoingTransfer[] } | null;
  /**
   * Maps each other node to the epoch (the version of the slot map) in which it last transferred slots to this node.
   */
  readonly received: Readonly<Record<string, number>>;
}

interface OutgoingTransfer {
  readonly to: string;
  readonly transfer: SlotTransfer;
}

/**
 * Stores the slots and values of one node. A slot is migrated in three steps, and each step is made durable before
 * the next one begins:
 *
 * ```
 *   old owner   owned ──▶ leaving ─────────────────────────▶ gone
 *                           │ repeated until confirmed        ▲
 *   new owner               └──────────▶ owned ───────────────┘     in between, no node serves the slot
 * ```
 */
export class Store {
  readonly #host: Host<HashMessages>;
  readonly #all: readonly string[];
  readonly #bug: Bug | undefined;
  /** The slots that have moved to other nodes, by stripe. Only the seeded bug `forgets-what-left` uses this map. */
  readonly #leftInMemory = new Map<number, ReadonlySet<number>>();

  constructor(host: Host<HashMessages>, all: readonly string[], bug: Bug | undefined) {
    this.#host = host;
    this.#all = all;
    this.#bug = bug;
  }

  /** Takes ownership of this node's slots in the initial map of a new cluster. */
  initialise(map: SlotMap): void {
    for (let stripe = 0; stripe < STRIPES; stripe++) {
      const owners = map.slice(stripe * STRIPE, (stripe + 1) * STRIPE);
      const owned = owners.flatMap((owner, slot) => (this.#all[owner] === this.#host.id ? [slot] : []));
      this.#host.disk.set(`stripe ${stripe}`, { owned, values: {}, leaving: null, received: {} });
    }
  }

  /** The latest epoch, or version of the slot map, in which this node has sent or received slots. */
  get epoch(): number {
    return this.#host.disk.get<number>('epoch') ?? 1;
  }

  async get(key: Key): Promise<number | null> {
    const value = this.#ownedStripe(key).values[key] ?? null;
    await this.#host.disk.sync();
    return value;
  }

  async put(key: Key, value: number): Promise<void> {
    const stripe = this.#ownedStripe(key);
    this.#store(stripeOf(key), { ...stripe, values: { ...stripe.values, [key]: value } });
    await this.#host.disk.sync();
  }

  /** Returns all keys in the slots that this node owns. */
  keys(): string[] {
    return Array.from({ length: STRIPES }, (_, number) => this.#stripe(number)).flatMap(
      ({ owned, values }) => {
        const slots = new Set(owned);
        return Object.keys(values).filter((key) => slots.has(slotOf(key) % STRIPE));
      },
    );
  }

  /**
   * Sends the slots of a stripe (a range of consecutive hash slots) to their new owners. Returns the number of keys
   * that were moved.
   */
  async migrate({ epoch, stripe: number, owners }: Migration): Promise<number> {
    this.#enterEpoch(epoch);
    const before = this.#stripe(number);
    const leaving = before.leaving ?? {
      epoch,
      transfers: this.#transfersOf(before, epoch, number, owners),
    };
    if (leaving.transfers.length === 0) {
      // An earlier attempt may have cleared `leaving` without having synced it yet. If a crash brought that record back
      // after the epoch had ended, the new owners would reject its transfers for ever.
      await this.#host.disk.sync();
      return 0;
    }
    const leavingSlots = new Set(leaving.transfers.flatMap(({ transfer }) => transfer.slots));
    const withoutLeaving = (stripe: Stripe): Stripe => ({
      ...stripe,
      owned: stripe.owned.filter((slot) => !leavingSlots.has(slot)),
      values: Object.fromEntries(
        Object.entries(stripe.values).filter(([key]) => !leavingSlots.has(slotOf(key) % STRIPE)),
      ),
    });
    if (this.#bug === 'forgets-what-left')
      this.#leftInMemory.set(number, new Set([...(this.#leftInMemory.get(number) ?? []), ...leavingSlots]));
    else if (this.#bug !== 'serves-while-moving')
      this.#store(number, {
        ...withoutLeaving(before),
        leaving: this.#bug === 'deletes-first' ? null : leaving,
      });
    await this.#host.disk.sync();
    const confirmations = leaving.transfers.map(({ to, transfer }) =>
      this.#host.call(to, 'importSlots', transfer, IMPORT_MS),
    );
    if (this.#bug === 'deletes-first') await Promise.allSettled(confirmations);
    else await Promise.all(confirmations);
    const current = this.#stripe(number);
    // Clear `leaving`, the record of outgoing slots, only if it still belongs to this migration. If the request was
    // retried, this migration may already have finished, and a subsequent migration may even have moved the slots back.
    if (current.leaving?.epoch === leaving.epoch) this.#store(number, { ...current, leaving: null });
    else if (this.#bug === 'serves-while-moving') this.#store(number, withoutLeaving(current));
    await this.#host.disk.sync();
    return leaving.transfers.reduce((sum, { transfer }) => sum + Object.keys(transfer.values).length, 0);
  }

  /** Takes over slots from another node. The transfer is idempotent. */
  async importSlots({ epoch, stripe: number, slots, values }: SlotTransfer, from: string): Promise<void> {
    this.#enterEpoch(epoch);
    const stripe = this.#stripe(number);
    if ((stripe.received[from] ?? 0) < epoch || this.#bug === 'receives-again') {
      const left = this.#leftInMemory.get(number);
      if (left) this.#leftInMemory.set(number, new Set([...left].filter((slot) => !slots.includes(slot))));
      this.#store(number, {
        ...stripe,
        owned: [...new Set([...stripe.owned, ...slots])],
        values: { ...stripe.values, ...values },
        received: { ...stripe.received, [from]: epoch },
      });
    }
    await this.#host.disk.sync();
  }

  /** Advances to the epoch of a message, or rejects the message if it is from an earlier epoch. */
  #enterEpoch(epoch: number): void {
    if (epoch < this.epoch) throw new NotApplied(`epoch ${epoch} has ended`);
    if (epoch > this.epoch) this.#host.disk.set('epoch', epoch);
  }

  /** Groups the slots that must leave this node by their new owner, and returns one transfer for each owner. */
  #transfersOf(
    { owned, values }: Stripe,
    epoch: number,
    stripe: number,
    owners: readonly number[],
  ): OutgoingTransfer[] {
    const transfers = new Map<string, { slots: number[]; values: Record<string, number> }>();
    const keysBySlot = new Map<number, string[]>();
    for (const key of Object.keys(values)) {
      const slot = slotOf(key) % STRIPE;
      keysBySlot.set(slot, [...(keysBySlot.get(slot) ?? []), key]);
    }
    for (const slot of owned) {
      const to = this.#all[owners[slot] as number] as string;
      if (to === this.#host.id) continue;
      const transfer = transfers.get(to) ?? { slots: [], values: {} };
      transfers.set(to, transfer);
      transfer.slots.push(slot);
      for (const key of keysBySlot.get(slot) ?? []) transfer.values[key] = values[key] as number;
    }
    return [...transfers].map(([to, transfer]) => ({ to, transfer: { epoch, stripe, ...transfer } }));
  }

  /**
   * Returns the state of the key's stripe, which is the range of hash slots that contains it. Throws {@link NotApplied}
   * if this node does not own the key.
   */
  #ownedStripe(key: Key): Stripe {
    const stripe = this.#stripe(stripeOf(key));
    if (this.#bug !== 'serves-anything' && !stripe.owned.includes(slotOf(key) % STRIPE))
      throw new NotApplied(`${this.#host.id} does not own ${key}`);
    return stripe;
  }

  #stripe(number: number): Stripe {
    const stored = this.#host.disk.get<Stripe>(`stripe ${number}`);
    if (!stored) throw new Unreachable('the node is not initialized yet');
    const left = this.#leftInMemory.get(number);
    return left ? { ...stored, owned: stored.owned.filter((slot) => !left.has(slot)) } : stored;
  }

  #store(number: number, stripe: Stripe): void {
    const left = this.#leftInMemory.get(number);
    // With the seeded bug `forgets-what-left`, the disk still lists the slots that have moved to other nodes.
    const owned = left ? [...new Set([...stripe.owned, ...left])] : stripe.owned;
    const before = this.#host.disk.get<Stripe>(`stripe ${number}`)?.values;
    this.#host.disk.set(`stripe ${number}`, { ...stripe, owned });
    for (const key of Object.keys({ ...before, ...stripe.values }))
      if (before?.[key] !== stripe.values[key]) this.#host.stores(key, stripe.values[key]);
  }
}

function stripeOf(key: Key): number {
  return Math.floor(slotOf(key) / STRIPE);
}
