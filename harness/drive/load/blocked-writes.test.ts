import { expect, test } from 'vitest';
import type { Node } from '../../runtime.ts';
import type { ClientWorker } from './client-worker.ts';
import type { Operation } from './operation.ts';
import { BlockedWrites } from './blocked-writes.ts';

const [n1, n2] = [{ name: 'n1' }, { name: 'n2' }] as unknown as [Node, Node];
const workers = [n1, n1, n1, n1, n2].map((node) => ({ node }) as ClientWorker);
const changes = workers.map((worker) => ({ worker }) as Operation) as [Operation, Operation, Operation];

test('a node has reached the limit if half of its clients have been blocked on writes for a while', () => {
  const blocked = new BlockedWrites(workers);
  blocked.started(changes[0], 0);
  expect(blocked.isLimitReached(n1, 1e9)).toBe(false);
  blocked.started(changes[1], 5e6);
  expect([
    blocked.isLimitReached(n1, 6e6),
    blocked.isLimitReached(n1, 1e8),
    blocked.isLimitReached(n2, 1e8),
  ]).toEqual([false, true, false]);
  // The limit on blocked writes stops applying after one second, because by then another leader may be completing
  // writes.
  expect(blocked.isLimitReached(n1, 1.1e9)).toBe(false);
  blocked.ended(changes[0]);
  expect(blocked.isLimitReached(n1, 1e8)).toBe(false);
});
