import { defineConfig } from 'vitest/config';
import { LongestFirst } from './test/longest-first.ts';

/** These compare the whole machine before and after, so no other test may run in their namespaces. */
const alone = ['nemesis/healing.local.test.ts', 'harness/provision/local/{local,*.local}.test.ts'];
/** The files of each project, by what their tests need. `scripts/test.ts` describes how they run. */
const projects = {
  local: ['**/{local,*.local}.test.ts'],
  alone,
  e2e: ['**/*.e2e.test.ts'],
  docker: ['**/{docker,*.docker}.test.ts'],
  browser: ['**/*.browser.test.ts'],
  kubernetes: ['**/{kubernetes,*.kubernetes}.test.ts'],
};
const never = ['**/node_modules/**', '**/dist/**', 'results/**'];
const resolve = { conditions: ['@labrys/source', 'node', 'module'] };
const shared = { resolve, ssr: { resolve } };

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        ...shared,
        test: {
          name: 'unit',
          setupFiles: ['test/property-seed.ts'],
          include: ['**/*.test.ts'],
          exclude: [...never, ...Object.values(projects).flat()],
          // Loading the sources for each file again would take a third of the processor time.
          isolate: false,
          testTimeout: 60_000,
        },
      },
      // These tests mostly wait for real nodes and browsers. More of them at a time would make nodes miss deadlines on two cores.
      ...Object.entries(projects).map(([name, include]) => ({
        ...shared,
        test: {
          name,
          setupFiles: ['test/property-seed.ts'],
          include,
          exclude: name === 'local' ? [...never, ...alone] : never,
          testTimeout: 120_000,
          hookTimeout: 180_000,
          maxWorkers: name === 'alone' ? 1 : 2,
          maxConcurrency: 2,
        },
      })),
    ],
  },
});
