import { expect } from 'vitest';
import { NotApplied } from '../../../harness/index.ts';
import counter from '../../../workloads/counter.ts';
import { expectRegister, expectSet, testInstalled } from '../testing/installed.ts';
import system from './system.ts';

testInstalled(
  system,
  ['mysqld'],
  'registers and sets work through several nodes, and each conflict is known to have no effect',
  async (product, call) => {
    await expectRegister(product, call);
    await expectSet(product, call);
    const nodes = [...product.nodes, ...product.nodes];
    const clients = await Promise.all(nodes.map(({ name }) => product.openClient(counter, name)));
    let added = 0;
    for (let round = 0; round < 20; round++)
      for (const result of await Promise.allSettled(clients.map(async (client) => client.add(call(1))))) {
        if (result.status === 'fulfilled') added++;
        else if (!(result.reason instanceof NotApplied)) throw result.reason;
      }
    expect(await clients[0]?.read(call())).toBe(added);
  },
  { mode: 'multi-primary' },
);
