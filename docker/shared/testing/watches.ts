import { expect, test } from 'vitest';
import type { ChooseForm, Session } from '../../../harness/index.ts';
import { invocation, type RealTestCluster, until } from '../../../harness/provision/testing/test-cluster.ts';
import { formsOf } from '../../../harness/system.ts';
import watch, { type WatchEvent } from '../../../workloads/watch.ts';
import { inSession, newSession } from './sessions.ts';

/** Defines a test of the product's client for the workload `watch`. */
export function testWatches(product: RealTestCluster, promised: 'all' | 'coalesced'): void {
  test('a watcher that resumes at another node receives what changed meanwhile', async () => {
    const [one, other] = await Promise.all([
      product.openClient(watch, 'n1'),
      product.openClient(watch, 'n2'),
    ]);
    const session: Session = newSession();
    const receiveUntil = async (client: typeof one, last: number): Promise<readonly WatchEvent[]> => {
      const events: WatchEvent[] = [];
      await until(async () => {
        events.push(...(await client.watch(inSession(session, '')).catch(() => [])));
        return events.some(([, value]) => value === last);
      });
      return events;
    };
    await other.write(invocation('a', 1));
    expect(await receiveUntil(one, 1)).toEqual([['a', 1]]);
    await other.write(invocation('b', 2));
    expect(await receiveUntil(one, 2)).toEqual([['b', 2]]);

    await one.delete(invocation('a'));
    for (const value of [3, 4]) await one.write(invocation('b', value));
    const missed = await receiveUntil(other, 4);
    expect(promised === 'all' ? missed : missed.filter(([, value]) => value !== 3)).toEqual([
      ['a', null],
      ...(promised === 'all' ? [['b', 3]] : []),
      ['b', 4],
    ]);
    expect(await other.watch(inSession(session, ''))).toEqual([]);
    expect([await other.read(invocation('a')), await other.read(invocation('b'))]).toEqual([null, 4]);
  });
  testWatchForms(product, promised);
}

/** Defines a test for each form of the workload `watch`, in which the writer and the watcher use that form wherever they can. */
export function testWatchForms(product: RealTestCluster, promised: 'all' | 'coalesced'): void {
  for (const name of formsOf(product.system, product.context().settings.options, watch.name))
    test(`a watcher receives exactly what was written with the form ${name}`, async () => {
      const form = ((forms: Readonly<Record<string, unknown>>) =>
        forms[name] ?? forms['plain']) as ChooseForm;
      const [client, session] = [await product.openClient(watch, 'n1'), newSession()];
      const receiveUntil = async (last: number): Promise<readonly WatchEvent[]> => {
        const events: WatchEvent[] = [];
        await until(async () => {
          events.push(...(await client.watch({ ...inSession(session, ''), form }).catch(() => [])));
          return events.some(([key, value]) => key === name && value === last);
        });
        return events;
      };
      await client.watch(inSession(session, ''));
      await client.write({ ...invocation(name, 1), form });
      await receiveUntil(1);
      const values = promised === 'all' ? [2, 3, 4] : [4];
      for (const value of values) await client.write({ ...invocation(name, value), form });
      expect(await receiveUntil(4)).toEqual(values.map((value) => [name, value]));
    });
}
