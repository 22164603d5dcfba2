import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { LongestFirst } from './test/longest-first.ts';

// Node loads the threads of checkers and of simulated programs without Vitest. Without this cache, which is the one that the command
// line uses, each of those threads would translate its TypeScript files again.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, 'node_modules/.cache/labrys');

/** These compare the whole machine before and after, so no other test may run in their namespaces. */
const alone = ['nemesis/healing.local.test.ts', 'harness/provision/local/{local,*.local}.test.ts'];
/** The files whose tests wait for real nodes or browsers, by what they need. `scripts/test.ts` describes how they run. */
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
/** These need nothing but seconds of processor time, for whole simulated runs or many random cases. */
const slow = ['**/*.slow.test.ts'];
const never = ['**/node_modules/**', '**/dist/**', 'results/**'];

const resolve = { conditions: ['@labrys/source', 'node', 'module'] };
const project = (name: string, include: string[], exclude: string[], options: object) => ({
  resolve,
  ssr: { resolve },
  test: {
    name,
    setupFiles: ['test/property-seed.ts'],
    include,
    exclude: [...never, ...exclude],
    // The default of one second would make each poll a test of the machine's speed.
    expect: { poll: { timeout: 30_000 } },
    ...options,
  },
});
// Loading the sources for each file again would take a third of the processor time.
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
      project('slow', slow, [], computing),
      ...Object.entries(waiting).map(([name, include]) =>
        project(name, include, name === 'local' ? alone : [], {
          testTimeout: 120_000,
          hookTimeout: 180_000,
          // With more at a time, nodes miss their deadlines on two cores.
          maxWorkers: name === 'alone' ? 1 : 2,
          maxConcurrency: 2,
        }),
      ),
    ],
  },
});
