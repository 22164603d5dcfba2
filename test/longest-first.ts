import { BaseSequencer, type TestSpecification } from 'vitest/node';

/**
 * Slow test files that are small. Without timings from an earlier run, vitest sorts files by size and would
 * start them last.
 */
const LONG = [
  'test/catalog/catalog.slow.test.ts',
  'docker/protocols/seeded-bugs.slow.test.ts',
  'docker/products/products.local.test.ts',
  'docker/products/products.docker.test.ts',
  'nemesis/faults.docker.test.ts',
  'test/integration/fresh-clone.e2e.test.ts',
  'test/integration/bad-luck.e2e.test.ts',
  'test/integration/bad-input.slow.test.ts',
];

/** Start the slowest files first, so that none of them runs alone at the end. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isLong = ({ moduleId }: TestSpecification): number =>
      Number(LONG.some((file) => moduleId.endsWith(file)));
    return (await super.sort(files)).toSorted((a, b) => isLong(b) - isLong(a));
  }
}
