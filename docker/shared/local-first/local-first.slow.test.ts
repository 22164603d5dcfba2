import { expect, test } from 'vitest';
import type { System } from '../../../harness/index.ts';
import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';
import { seededBugsConformance } from '../../../harness/kit/testing/seeded-bugs-conformance.ts';
import { simulatedTrial } from '../../../harness/kit/testing/simulated-trial.ts';

for (const name of ['yjs', 'automerge', 'loro']) {
  const { default: system } = (await import(`../../products/${name}/system.ts`)) as { default: System };
  const { default: catalog } = (await import(`../../products/${name}/seeded-bugs.ts`)) as {
    default: ProductCatalog;
  };
  seededBugsConformance(system, { bugs: {}, ...catalog });

  test(`a seed repeats a run of ${name}, although the library stays loaded`, async () => {
    const run = async () => {
      const { result } = await simulatedTrial(name, { workload: 'watch', nemesis: 'kill', time: '3s' }, 1);
      return [result.sentence, result.metrics.operations, result.checks.map(({ facts }) => facts)];
    };
    expect(await run()).toEqual(await run());
  });
}
