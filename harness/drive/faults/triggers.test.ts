import { expect, test } from 'vitest';
import { seeded } from '../../random.ts';
import { Triggers, type Trigger } from './triggers.ts';
import { virtualTime } from '../testing/virtual-time.ts';

const { signal } = new AbortController();

test('a rare kind of event is waited for about as often as a frequent one, at its receiver or its sender', async () => {
  const time = virtualTime();
  const found = await time.run(async () => {
    const triggers = new Triggers(time);
    const repeat = (ms: number, kind: string): void =>
      void time.after(ms, () => {
        triggers.happened(kind, 'n1', 'n2');
        repeat(ms, kind);
      });
    repeat(3, 'append');
    repeat(200, 'vote');
    const all: (Trigger | undefined)[] = [];
    for (let seed = 0; seed < 300; seed++) all.push(await triggers.next('any', 500, seeded(seed), signal));
    return all;
  });
  const share = (isOne: (trigger: Trigger) => boolean): number =>
    found.filter((trigger) => trigger && isOne(trigger)).length / found.length;
  for (const half of [
    share(({ kind }) => kind === 'vote'),
    share(({ node }) => node === 'n2'),
    share(({ afterMs }) => afterMs === 0),
  ])
    expect(half).toBeCloseTo(0.5, 0.5);
});

test('without events, the wait ends after 1.5 s', async () => {
  const time = virtualTime();
  const ended = await time.run(async () => [
    await new Triggers(time).next('any', 500, seeded(1), signal),
    time.now(),
  ]);
  expect(ended).toEqual([undefined, 1.5e9]);
});

test('a wait for one kind ends at the next event of that kind, however rare it is', async () => {
  const time = virtualTime();
  const waitedMs = await time.run(async () => {
    const triggers = new Triggers(time);
    for (const kind of ['append', 'vote']) triggers.happened(kind, 'n1');
    const all = Array.from({ length: 200 }, async (_, seed) => {
      await triggers.next('one kind', 1000, seeded(seed), signal);
      return time.now() / 1e6;
    });
    for (let ms = 1; ms <= 500; ms++)
      time.after(ms, () => triggers.happened(ms < 500 ? 'append' : 'vote', 'n1'));
    return Promise.all(all);
  });
  expect(waitedMs.filter((ms) => ms >= 500).length / 200).toBeCloseTo(0.5, 0.5);
  expect(waitedMs.filter((ms) => (ms > 101 && ms < 500) || ms > 600)).toEqual([]);
});

test('an unusual event is one of the first of a rare kind', async () => {
  const time = virtualTime();
  const found = await time.run(async () => {
    const triggers = new Triggers(time, 'write');
    for (let ms = 1; ms <= 500; ms++)
      time.after(ms, () => triggers.happened(ms % 100 === 0 ? 'truncate' : 'append', 'n1'));
    return Promise.all(
      Array.from({ length: 50 }, (_, seed) => triggers.next('unusual', 1000, seeded(seed), signal)),
    );
  });
  expect(new Set(found.map((trigger) => trigger?.kind))).toEqual(new Set(['truncate']));
});
