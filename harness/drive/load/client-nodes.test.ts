import { expect, test } from 'vitest';
import type { Node } from '../../runtime.ts';
import type { Time } from '../../time.ts';
import { ClientNodes } from './client-nodes.ts';

test('a client has used another node from the first time that it asks for more than the name', () => {
  let now = 0;
  const nodes = ['n1', 'n2'].map((name) => ({ name, address: () => name })) as unknown as readonly [
    Node,
    Node,
  ];
  const clientNodes = new ClientNodes(nodes, { now: () => ++now } as Time);
  const [own, other] = clientNodes.seenFrom(nodes[0]);
  expect([own?.address('client'), other?.name, clientNodes.usedOthersSince]).toEqual(['n1', 'n2', {}]);
  expect([other?.address('client'), other?.address('client')]).toEqual(['n2', 'n2']);
  expect(clientNodes.usedOthersSince).toEqual({ n1: 1 });
});
