import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import type { MembershipContext, Node } from '../../../harness/index.ts';
import { realTime } from '../../../harness/support/time-real.ts';
import { members } from '../../shared/testing/members.ts';
import { membership } from './membership.ts';

test('a member that is added again before it has joined keeps its ID, and is wiped each time', async () => {
  const listed: { ID: string; peerURLs: string[] }[] = [];
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      const { peerURLs } = body as { peerURLs?: string[] };
      if (peerURLs) listed.push({ ID: `${listed.length + 1}`, peerURLs });
      response.end(JSON.stringify({ header: {}, members: listed, member: listed.at(-1) }));
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const [member] = members(1, { peer: 2380, client: 2379 });
  const did: string[] = [];
  const node = {
    name: 'n1',
    member,
    address: () => `127.0.0.1:${(server.address() as AddressInfo).port}`,
    wipe: async () => void did.push('wipe'),
    write: async () => void did.push('write'),
  } as unknown as Node;
  const context = {
    nodes: [node],
    settings: { options: {}, bug: undefined, runtime: 'local' },
    // Timers never fire, so requests can take as long as they need.
    time: { ...realTime(), after: () => ({ cancel: () => undefined }) },
    signal: new AbortController().signal,
  } as unknown as MembershipContext;
  try {
    for (let attempt = 0; attempt < 2; attempt++) await membership.add?.(node, node, context, 'voter');
  } finally {
    server.close();
    server.closeAllConnections();
  }
  expect(listed).toHaveLength(1);
  expect(did).toEqual(['wipe', 'write', 'wipe', 'write']);
});
