/** Writes the source of a Vitest test that fails while a violation is present. */
import { inspect } from 'node:util';
import { OPTION_NAMES, type Test } from '../../plan/command-line.ts';
import { OPTIONS, type OptionRow } from '../../plan/test-options.ts';
import type { FailureRate } from '../../record/plan.ts';
import { repetitionOf } from './recorded-trials.ts';

/** The chance that the regression test misses the violation should be below this. */
const MISS_CHANCE = 0.01;
/** The time that one run may take in addition to its load, in milliseconds. */
const OVERHEAD_MS = 300_000;

/** Returns how often a test must be repeated to show a violation that had this rate, by Laplace's estimate of its chance. */
const repetitionsFor = ({ runs, failures }: FailureRate): number =>
  Math.ceil(Math.log(MISS_CHANCE) / Math.log(1 - (failures + 1) / (runs + 2)));

/** Returns the lines of a test file that repeats this test often enough for its measured failure rate. */
export function regressionTest({ system, options }: Test, rate: FailureRate): readonly string[] {
  const seeds = Array.from({ length: repetitionsFor(rate) }, (_, i) => repetitionOf(options, i).seed);
  const given = OPTION_NAMES.flatMap((name) => {
    const [value, { kind }]: [unknown, OptionRow] = [options[name], OPTIONS[name]];
    if (value === undefined || name === 'seed') return [];
    // A duration is the only number that has its own printed form, and a program must pass it in that form.
    return [[name, typeof value === 'number' ? (kind.print?.(value)[0] ?? value) : value] as const];
  });
  const source = (value: unknown): string =>
    inspect(value, {
      breakLength: Infinity,
      compact: true,
      depth: null,
      maxArrayLength: null,
      maxStringLength: null,
    });
  return [
    `import { expect, test } from 'vitest';`,
    `import { runTest } from 'labrys/vitest';`,
    '',
    `test.for([${seeds.join(', ')}])('the violation does not return with seed %i', async (seed) => {`,
    `  const run = await runTest(${source(system)}, {`,
    ...given.map(([name, value]) => `    ${name}: ${source(value)},`),
    '    seed,',
    '  });',
    `  expect(run).toPass();`,
    `}, ${(options.time ?? 0) + OVERHEAD_MS});`,
  ];
}
