import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { LongestFirst } from './test/longest-first.ts';

// The worker threads for checkers and simulated programs are loaded by Node itself, not by Vitest. Without this cache,
// which the command-line tool also uses, each thread would compile its TypeScript files again.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, 'node_modules/.cache/labrys');

/**
 * These tests compare the state of the whole machine before and after they run, so no other test may run in their
 * namespaces at the same time.
 */
const alone = ['nemesis/healing.local.test.ts', 'harness/provision/local/{local,*.local}.test.ts'];
/**
 * The test files that wait for real nodes or browsers, grouped by what they need. `scripts/test.ts` describes how they
 * are run.
 */
const waiting = {
  smoke: ['**/*.smoke.test.ts'],
  local: ['**/{local,*.local}.test.ts'],
  alone,
  e2e: ['**/*.e2e.test.ts'],
  docker: ['**/{docker,*.docker}.test.ts'],
  vm: ['**/*.vm.test.ts'],
  browser: ['**/*.browser.test.ts'],
  kubernetes: ['**/{kubernetes,*.kubernetes}.test.ts'],
};
/**
 * These tests need only CPU time, but take seconds because they perform whole simulated runs or try many random cases.
 */
const slow = ['**/*.slow.test.ts'];
/** The slow tests of the catalog of mistakes, the protocols and the scenarios, which do not depend on real time. */
const simulated = ['{test/catalog,docker/protocols,docker/shared/local-first,nemesis}/**/*.slow.test.ts'];
const never = ['**/node_modules/**', '**/dist/**', 'results/**'];

// Node loads the sources itself, because the code that Vite generates takes longer to load and run.
const native = {
  experimental: { viteModuleRunner: false, nodeLoader: false },
  execArgv: [
    '--conditions=@labrys/source',
    `--import=${join(import.meta.dirname, 'harness/support/source-imports.ts')}`,
  ],
};

const resolve = { conditions: ['@labrys/source', 'node', 'module'] };
const project = (name: string, include: string[], exclude: string[], options: object) => ({
  resolve,
  ssr: { resolve },
  test: {
    name,
    setupFiles: ['test/property-seed.ts'],
    tags: [
      {
        name: 'exhaustive',
        description: 'A long test that `npm test` runs only if it is given the word `exhaustive`.',
      },
    ],
    include,
    exclude: [...never, ...exclude],
    // With the default timeout of one second, every poll would really be testing the speed of the machine.
    expect: { poll: { timeout: 30_000 } },
    ...native,
    ...options,
  },
});
// Settings for CPU-bound tests. Test files are not isolated, because reloading the sources for each file would take a
// third of the CPU time.
const computing = {
  isolate: false,
  testTimeout: 60_000,
  hookTimeout: 60_000,
  maxWorkers: availableParallelism(),
};

export const unit = project('unit', ['**/*.test.ts'], [...slow, ...Object.values(waiting).flat()], computing);

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    projects: [
      unit,
      project('slow', slow, simulated, computing),
      project('simulated', simulated, [], { ...computing, testTimeout: 1_200_000 }),
      ...Object.entries(waiting).map(([name, include]) =>
        project(name, include, name === 'local' ? alone : [], {
          testTimeout: 120_000,
          hookTimeout: 180_000,
          // If more tests run at once, nodes miss their deadlines on a machine with two cores.
          maxWorkers: name === 'alone' ? 1 : 2,
          maxConcurrency: 2,
        }),
      ),
    ],
  },
});
