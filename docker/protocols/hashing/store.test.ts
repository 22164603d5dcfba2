import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { openJournal } from '../../../harness/kit/journal.ts';
import type { Host } from '../../../harness/kit/index.ts';
import { slotOf, SLOTS, STRIPE } from './hash.ts';
import type { HashMessages, SlotTransfer } from './messages.ts';
import { Store } from './store.ts';

/**
 * Creates a node that owns all slots. The test controls when the node's calls get their replies, and `sync` decides
 * when a sync of its disk finishes.
 */
function makeOwner(sync = async (): Promise<void> => {}): {
  readonly store: Store;
  readonly replies: (() => void)[];
  readonly sent: SlotTransfer[];
} {
  const replies: (() => void)[] = [];
  const sent: SlotTransfer[] = [];
  const host = {
    id: 'n1',
    stores: () => {},
    disk: openJournal({ records: [], write: () => {}, sync }),
    call: (_to: string, _name: string, transfer: SlotTransfer) => {
      sent.push(transfer);
      return new Promise<void>((reply) => replies.push(reply));
    },
  } as unknown as Host<HashMessages>;
  const store = new Store(host, ['n1', 'n2'], undefined);
  store.initialise(Array<number>(SLOTS).fill(0));
  return { store, replies, sent };
}

test('a repeated migration does not delete a slot that has returned since', async () => {
  const { store, replies, sent } = makeOwner();
  await store.put('x', 7);
  const stripe = Math.floor(slotOf('x') / STRIPE);
  const migration = { epoch: 2, stripe, owners: Array<number>(STRIPE).fill(1) };
  const [first, second] = [store.migrate(migration), store.migrate(migration)];
  await expect.poll(() => replies.length).toBe(2);
  replies[1]?.();
  await second;
  // In the next epoch, n1 owns the slot again. The delayed confirmation of the first transfer arrives only after that.
  await store.importSlots({ ...(sent[0] as SlotTransfer), epoch: 3 }, 'n2');
  replies[0]?.();
  await first;
  expect(await store.get('x')).toBe(7);
});

test('a repeated migration is not confirmed before the end of the first attempt is durable', async () => {
  let stall: PromiseWithResolvers<void> | undefined;
  const { store, replies } = makeOwner(async () => stall?.promise);
  const migration = { epoch: 2, stripe: 0, owners: Array<number>(STRIPE).fill(1) };
  const first = store.migrate(migration);
  await expect.poll(() => replies.length).toBe(1);
  stall = Promise.withResolvers();
  replies[0]?.();
  await setImmediate();
  const second = store.migrate(migration);
  expect(await Promise.race([second, setImmediate('waiting')])).toBe('waiting');
  stall.resolve();
  await Promise.all([first, second]);
});
