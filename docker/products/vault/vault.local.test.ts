import { expectRegister, expectSet, testInstalled } from '../testing/installed.ts';
import system from './system.ts';

testInstalled(
  system,
  ['vault'],
  'registers and sets work through a node that was restarted',
  async (product, call) => {
    const node = product.node('n2');
    await node.kill();
    await node.start();
    await product.waitUntilReady(node);
    await expectRegister(product, call);
    await expectSet(product, call);
  },
);
