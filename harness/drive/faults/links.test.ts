import { expect, test } from 'vitest';
import * as fc from 'fast-check';
import type { Link, Network } from '../../runtime.ts';
import { sharedCuts, sharedShaping } from './links.ts';

const names = ['n1', 'n2', 'n3', 'n4'];
const links = names.flatMap((from) => names.filter((to) => to !== from).map((to): Link => ({ from, to })));
const id = ({ from, to }: Link): string => `${from}→${to}`;

/** Creates a network whose updates take varying amounts of time, and can be made to fail. */
function slowNetwork(
  delays: readonly number[],
): Network & { readonly cut: () => readonly string[]; refuse: boolean } {
  let cut: readonly string[] = [];
  let requests = 0;
  return {
    refuse: false,
    async setCuts(cuts) {
      for (let turns = delays[requests++ % delays.length] ?? 0; turns > 0; turns--) await Promise.resolve();
      if (this.refuse) throw new Error('refused');
      cut = cuts.map(id);
    },
    probe: (asked) => Promise.resolve(asked.map((link) => !cut.includes(id(link)))),
    cut: () => cut.toSorted(),
  };
}

const step = fc.oneof(
  fc.record({ act: fc.constant('cut' as const), links: fc.subarray(links) }),
  fc.record({ act: fc.constant('undo' as const), which: fc.nat(20) }),
  fc.record({ act: fc.constant('wait' as const) }),
);

test('the network’s cuts are the union of all active cuts', async () => {
  const property = fc.property(
    fc.array(step, { maxLength: 30 }),
    fc.array(fc.nat(5), { minLength: 1, maxLength: 5 }),
    async (steps, delays) => {
      const network = slowNetwork(delays);
      const shared = sharedCuts(network);
      // The model keeps a reference count for each link. Blocking a set of links increments their counts, and the first
      // call of the returned undo function decrements them.
      const count = new Map(links.map((link) => [id(link), 0]));
      const add = (cut: readonly Link[], by: number): void => {
        for (const link of cut) count.set(id(link), (count.get(id(link)) ?? 0) + by);
      };
      const made: { links: readonly Link[]; undone: boolean; undo: Promise<() => Promise<void>> }[] = [];
      let pending: Promise<unknown>[] = [];
      const observed: (readonly string[])[] = [];
      const expected: (readonly string[])[] = [];
      for (const each of [...steps, { act: 'wait' as const }]) {
        if (each.act === 'cut') {
          add(each.links, 1);
          const undo = shared.add(each.links);
          made.push({ links: each.links, undone: false, undo });
          pending.push(undo);
        } else if (each.act === 'undo' && made.length > 0) {
          const cut = made[each.which % made.length] as (typeof made)[number];
          if (!cut.undone) add(cut.links, -1);
          cut.undone = true;
          pending.push((await cut.undo)());
        } else {
          await Promise.all(pending);
          pending = [];
          observed.push(network.cut());
          expected.push([...count.keys()].filter((link) => count.get(link) !== 0).toSorted());
        }
      }
      expect(observed).toEqual(expected);
    },
  );
  await fc.assert(property);
});

test('a refused cut is not applied later', async () => {
  const network = slowNetwork([0]);
  const shared = sharedCuts(network);
  network.refuse = true;
  await expect(shared.add(links.slice(0, 2))).rejects.toThrow('refused');
  network.refuse = false;
  await shared.add(links.slice(3, 4));
  expect(network.cut()).toEqual(links.slice(3, 4).map(id));
});

test('a refused undo can be retried', async () => {
  const network = slowNetwork([0]);
  const undo = await sharedCuts(network).add(links.slice(0, 2));
  network.refuse = true;
  await expect(undo()).rejects.toThrow('refused');
  network.refuse = false;
  await undo();
  expect(network.cut()).toEqual([]);
});

test('two faults that shape one link act like two links in series, until one of them ends', async () => {
  let shaped: unknown;
  const shared = sharedShaping({ ...slowNetwork([0]), setShaping: async (all) => void (shaped = all) });
  const link = { from: 'n1', to: 'n2' };
  const first = { ...link, delayMs: 10, loss: 0.5, bytesPerSecond: 900 };
  await shared.add([first]);
  const undo = await shared.add([{ ...link, delayMs: 5, loss: 0.5, bytesPerSecond: 100, hold: true }]);
  expect(shaped).toMatchObject([
    { ...link, delayMs: 15, loss: 0.75, duplicate: 0, bytesPerSecond: 100, hold: true },
  ]);
  await undo();
  expect(shaped).toMatchObject([first]);
});
