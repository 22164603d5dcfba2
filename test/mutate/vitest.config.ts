import { defineConfig } from 'vitest/config';
import { unit } from '../../vitest.config.ts';

/** The tests that have to kill the mutants: those of `drive/`, `judge/` and `plan/` that `npm test` runs. */
export default defineConfig({
  ...unit,
  test: { ...unit.test, include: ['harness/{drive,judge,plan}/**/*.test.ts'], testTimeout: 300_000 },
});
