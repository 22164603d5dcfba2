import { seededBugsConformance } from '../../../harness/kit/testing/seeded-bugs-conformance.ts';
import catalog from './seeded-bugs.ts';
import system from './system.ts';

seededBugsConformance(system, { ...catalog, clean: catalog.clean.slice(0, 2) });
