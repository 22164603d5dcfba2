import { defineConfig } from 'vitest/config';
import { unit } from '../../vitest.config.ts';

/**
 * Selects the tests that must kill the mutants, namely the tests in `drive/`, `judge/` and `plan/` that `npm test`
 * runs.
 */
export default defineConfig({
  ...unit,
  test: {
    ...unit.test,
    include: ['harness/{drive,judge,plan}/**/*.test.ts'],
    testTimeout: 300_000,
    // Stryker's plug-in for Vitest expects Vite to load the sources.
    experimental: { viteModuleRunner: true },
    execArgv: [],
  },
});
