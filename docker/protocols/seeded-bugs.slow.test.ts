import { globSync } from 'node:fs';
import { dirname } from 'node:path';
import type { System } from '../../harness/index.ts';
import type { BugCatalog } from '../../harness/kit/testing/bug-catalog.ts';
import { seededBugsConformance } from '../../harness/kit/testing/seeded-bugs-conformance.ts';

const protocols = globSync('*/seeded-bugs.ts', { cwd: import.meta.dirname }).map(dirname);

// We skip Raft, because its own tests already search for its bugs with random faults.
for (const name of protocols.filter((one) => one !== 'raft').toSorted()) {
  const { default: system } = (await import(`./${name}/system.ts`)) as { default: System };
  const { default: catalog } = (await import(`./${name}/seeded-bugs.ts`)) as { default: BugCatalog };
  // Skip the test of Basic Paxos without backoff. It runs only as part of `npm run calibrate`.
  const clean = catalog.clean.filter(({ options }) => options?.['backoff'] !== 'none');
  seededBugsConformance(system, { ...catalog, clean });
}
