// The configuration of `npm run mutate`, which CONTRIBUTING.md describes.
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export default {
  // Stryker cannot activate a mutant in another thread, so it could never kill one in `judge/worker.ts`.
  mutate: [
    'harness/{drive,drive/*,judge,plan}/*.ts',
    '!**/*.test.ts',
    '!**/testing/**',
    '!harness/judge/worker.ts',
  ],
  // Most string literals are the text of messages, which no verdict depends on.
  mutator: { excludedMutations: ['StringLiteral'] },
  // Skip mutants in module-level constants, because each of them would require running all tests.
  ignoreStatic: true,
  plugins: ['@stryker-mutator/vitest-runner', join(import.meta.dirname, 'sample.ts')],
  checkers: ['sample'],
  testRunner: 'vitest',
  vitest: { configFile: 'test/mutate/vitest.config.ts', related: false },
  concurrency: 1,
  // The timeout is generous because Stryker counts a timeout as a killed mutant, so a busy machine must not cause one.
  timeoutMS: 120_000,
  dryRunTimeoutMinutes: 30,
  // Stryker would load the API of the compiler to rewrite tsconfig.json, and TypeScript 7 does not have that API.
  tsconfigFile: 'none',
  disableTypeChecks: false,
  ignorePatterns: ['/results', 'dist'],
  tempDirName: join(tmpdir(), 'labrys-mutate'),
  reporters: ['clear-text', 'progress-append-only'],
  clearTextReporter: { reportTests: false, logTests: false },
};
