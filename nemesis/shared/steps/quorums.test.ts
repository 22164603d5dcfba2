import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Node } from '../../../harness/runtime.ts';
import { allLinks } from '../shapes.ts';
import { describeFaults, healthyGroup, type Condition } from './quorums.ts';

const nodes = ['n1', 'n2', 'n3', 'n4', 'n5'].map((name) => ({ name }) as Node);
const links = allLinks(nodes.map(({ name }) => name));
const clusters = fc.record({
  dead: fc.subarray(nodes, { maxLength: 2 }),
  hung: fc.subarray(nodes, { maxLength: 1 }),
  blocked: fc.subarray([...links]),
  slow: fc.subarray([...links], { maxLength: 2 }),
});

test('a quorum has no fault inside it, cannot be extended, and has clean failures only if nothing reaches it', async () => {
  await fc.assert(
    fc.property(clusters, ({ dead, hung, blocked, slow }) => {
      const applyTo = async (): Promise<void> => {};
      const condition: Condition = {
        states: new Map(nodes.map((node) => [node, dead.includes(node) ? 'dead' : 'running'])),
        impairments: [
          { how: 'slow', links: slow, applyTo },
          { how: 'blocked', links: blocked, applyTo },
          ...hung.map((node) => ({ how: 'disk' as const, node })),
        ],
      };
      const endsIn = (some: readonly Node[], { from, to }: (typeof links)[number]): number =>
        some.filter(({ name }) => name === from || name === to).length;
      const isHealthy = (some: readonly Node[]): boolean =>
        [...dead, ...hung].every((node) => !some.includes(node)) &&
        [...blocked, ...slow].every((link) => endsIn(some, link) < 2);
      const quorum = healthyGroup(nodes, condition);
      expect(isHealthy(quorum)).toBe(true);
      expect(nodes.filter((node) => isHealthy([...new Set([...quorum, node])]))).toEqual(quorum);
      const open = links.filter(
        (link) => endsIn(quorum, link) === 1 && endsIn(dead, link) === 0 && !blocked.includes(link),
      );
      expect(describeFaults(quorum, condition).isClean).toBe(open.length === 0);
    }),
  );
});
