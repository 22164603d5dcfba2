import { BaseSequencer, type TestSpecification } from 'vitest/node';

/**
 * Test files that are small but slow. Without timings from an earlier run, Vitest sorts files by size and would start
 * these last.
 */
const LONG = [
  'test/catalog/catalog.slow.test.ts',
  'test/catalog/applications.slow.test.ts',
  'docker/protocols/seeded-bugs.slow.test.ts',
  'test/products/products.local.test.ts',
  'test/products/products.docker.test.ts',
  'nemesis/faults.docker.test.ts',
  'harness/simulation/programs/programs.e2e.test.ts',
  'test/integration/package.e2e.test.ts',
  'test/integration/fresh-clone.e2e.test.ts',
  'test/integration/shrink.e2e.test.ts',
  'test/integration/bad-luck.e2e.test.ts',
  'test/integration/bad-input.slow.test.ts',
  'test/integration/nightly.slow.test.ts',
];

/** Starts the slowest test files first, so that none of them is left running alone at the end. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isLong = ({ moduleId }: TestSpecification): number =>
      Number(LONG.some((file) => moduleId.endsWith(file)));
    return (await super.sort(files)).toSorted((a, b) => isLong(b) - isLong(a));
  }
}
