import { expect, test } from 'vitest';
import { seededBugsConformance } from '../../../harness/kit/testing/seeded-bugs-conformance.ts';
import catalog from './seeded-bugs.ts';
import system from './system.ts';
import protocol from './zab.ts';

seededBugsConformance(system, catalog);

test('unknown bugs and invalid options are rejected with an error message', () => {
  expect(() => protocol({ options: {}, bug: 'off-by-one' })).toThrow('zab has no bug off-by-one');
  expect(() => protocol({ options: { reads: 'never' }, bug: undefined })).toThrow(
    'zab: reads should be local or sync, and is never',
  );
});
