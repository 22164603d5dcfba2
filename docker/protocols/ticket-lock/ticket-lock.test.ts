import { expect, test } from 'vitest';
import { seededBugsConformance } from '../../../harness/kit/testing/seeded-bugs-conformance.ts';
import catalog from './seeded-bugs.ts';
import system from './system.ts';
import protocol from './ticket-lock.ts';

seededBugsConformance(system, catalog);

test.each(['-1', 'long', '0.5'])('an invalid lease is rejected: %s', (lease) => {
  expect(() => protocol({ options: { lease }, bug: undefined })).toThrow(
    'lease should be whole milliseconds from 0',
  );
});
