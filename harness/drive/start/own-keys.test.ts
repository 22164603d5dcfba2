import { expect, test } from 'vitest';
import type { Call, ClientBinding, Connection } from '../../client.ts';
import { withOwnKeys } from './own-keys.ts';

type Methods = Readonly<Record<string, (call: Partial<Call>) => Promise<unknown>>> & AsyncDisposable;

test('two runs on the same system do not read each other’s data', async () => {
  const store = new Map<unknown, unknown>();
  let closed = 0;
  const binding = {
    workload: 'any',
    open: async () => ({
      write: async ({ key, value }: Call) => void store.set(key, value),
      read: async ({ key }: Call) => store.get(key) ?? null,
      list: async () => ['n1', ...store.keys()],
      watch: async () => [...store],
      txn: async ({ value }: Call<readonly (readonly [string, string, unknown])[]>) =>
        value.map(([f, key, written]) => {
          if (f === 'w') store.set(key, written);
          return [f, key, store.get(key) ?? null];
        }),
      [Symbol.asyncDispose]: async () => void closed++,
    }),
  } as unknown as ClientBinding;
  const open = async (run: string): Promise<Methods> =>
    (await withOwnKeys(binding, run).open({} as Connection)) as unknown as Methods;
  const [first, second] = [
    await open('2026-12-22T19-25-40-etcd-1'),
    await open('2026-12-22T19-27-19-etcd-1'),
  ];
  await first['write']!({ key: 'x3', value: 1 });
  expect(await first['read']!({ key: 'x3' })).toBe(1);
  expect(await second['read']!({ key: 'x3' })).toBeNull();
  await second['write']!({ key: 'x5', value: 1 });
  expect(await first['list']!({})).toEqual(['n1', 'x3']);
  expect(await second['list']!({})).toEqual(['n1', 'x5']);
  expect(await second['watch']!({})).toEqual([['x5', 1]]);
  const steps = [
    ['r', 'x3', null],
    ['w', 'x4', 2],
  ];
  expect(await first['txn']!({ value: steps })).toEqual([
    ['r', 'x3', 1],
    ['w', 'x4', 2],
  ]);
  expect(await second['txn']!({ value: steps.slice(0, 1) })).toEqual([['r', 'x3', null]]);
  expect(first['enqueue']).toBeUndefined();
  await first[Symbol.asyncDispose]();
  expect(closed).toBe(1);
  expect([...store.keys()].every((key) => /^[a-z0-9]+$/.test(String(key)))).toBe(true);
});
