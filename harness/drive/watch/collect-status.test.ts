import { expect, test } from 'vitest';
import type { StatusRecord } from '../../record/status-log.ts';
import type { Node } from '../../runtime.ts';
import type { Roles, System } from '../../system.ts';
import { collectStatus } from './collect-status.ts';
import { virtualTime } from '../testing/virtual-time.ts';

test('a role or a whole status is recorded, and a silent node delays no other', async () => {
  const time = virtualTime();
  const of: Roles['of'] = async ({ name }) =>
    name === 'n1' ? new Promise(() => {}) : name === 'n2' ? 'follower' : { term: 3, log: { commit: 7 } };
  const records: StatusRecord[] = [];
  const collection = {
    system: { roles: { names: ['follower'], of } } as unknown as System,
    settings: { options: {}, bug: undefined, runtime: 'local' } as const,
    time,
    nodes: ['n1', 'n2', 'n3'].map((name) => ({ name }) as Node),
    statusLog: (some: readonly StatusRecord[]) => void records.push(...some),
  };
  await time.run(async () => {
    const end = new AbortController();
    time.after(700, () => end.abort());
    await collectStatus(collection, end.signal);
  });
  expect(records).toEqual(
    [0, 5e8].flatMap((at) => [
      { node: 'n2', time: at, isPolled: true, role: 'follower' },
      { node: 'n3', time: at, isPolled: true, term: 3, log: { commit: 7 } },
    ]),
  );
});
