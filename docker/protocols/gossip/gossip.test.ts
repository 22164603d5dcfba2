import { expect, test } from 'vitest';
import { seededBugsConformance } from '../../../harness/kit/testing/seeded-bugs-conformance.ts';
import protocol from './gossip.ts';
import catalog from './seeded-bugs.ts';
import system from './system.ts';

seededBugsConformance(system, catalog);

test('an invalid k is rejected', () => {
  expect(() => protocol({ options: { k: '0' }, bug: undefined })).toThrow('k should be a number from 1');
});
