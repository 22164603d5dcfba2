import { expectRegister, expectSet, testInstalled } from '../testing/installed.ts';
import system from './system.ts';

testInstalled(
  system,
  ['mysqld'],
  'registers and sets work through several nodes',
  async (product, call) => {
    await expectRegister(product, call);
    await expectSet(product, call);
  },
  { mode: 'multi-primary' },
);
