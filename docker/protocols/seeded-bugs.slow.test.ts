import { globSync } from 'node:fs';
import { dirname } from 'node:path';
import type { System } from '../../harness/index.ts';
import type { BugCatalog } from '../../harness/kit/testing/bug-catalog.ts';
import { seededBugsConformance } from '../../harness/kit/testing/seeded-bugs-conformance.ts';

const protocols = globSync('*/seeded-bugs.ts', { cwd: import.meta.dirname }).map(dirname);

// Raft's own tests search for its bugs with random faults.
for (const name of protocols.filter((one) => one !== 'raft').toSorted()) {
  const { default: system } = (await import(`./${name}/system.ts`)) as { default: System };
  const { default: catalog } = (await import(`./${name}/seeded-bugs.ts`)) as { default: BugCatalog };
  // The trial of Basic Paxos without a backoff is left to `npm run calibrate`.
  const clean = catalog.clean.filter(({ options }) => options?.['backoff'] !== 'none');
  seededBugsConformance(system, { ...catalog, clean });
}
