import { expectRegister, expectSet, testInstalled } from '../testing/installed.ts';
import system from './system.ts';

testInstalled(
  system,
  ['weed', 'etcd'],
  'registers and sets work through several nodes',
  async (product, call) => {
    await expectRegister(product, call, { cas: false });
    await expectSet(product, call);
  },
);
