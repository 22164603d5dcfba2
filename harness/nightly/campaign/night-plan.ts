import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as v from 'valibot';
import { KnownEntry } from '../../plan/config-schema.ts';
import { requireRegularFile } from '../../support/regular-files.ts';
import { list, oneOf, parse, record, text, wholeFrom, type TypeOf } from '../../support/schema.ts';
import type { TrendLine } from '../../report/trend/trend.ts';

const PlannedTest = record({
  /** The test's command line, without the seed. See {@link TrendLine.test}. */
  test: text,
  /** The number of the shard that runs the test, counting from 1. */
  shard: wholeFrom(0),
});

/**
 * The plan of a nightly run. It is written to the results directory before the first test starts, in a file such as
 * `night-2026-11-21T02-14-07.json`. Nightly runs that overlap in time each have such a file, and the next nightly run
 * removes them all.
 */
export const NightPlan = record({
  format: oneOf('labrys/night@1'),
  /** The name of the nightly run, which is unique within the results directory. See {@link TrendLine.night}. */
  night: text,
  /** Identifies the process that executes the nightly run, so that other processes can detect whether it was killed. */
  owner: v.optional(text),
  /** The tests of all shards. */
  tests: list(PlannedTest),
  known: list(KnownEntry),
  /** The shard whose tests this directory holds. It is absent if the directory holds all tests. */
  shard: v.optional(record({ number: wholeFrom(0), of: wholeFrom(0) })),
});
export type NightPlan = TypeOf<typeof NightPlan>;

/**
 * Returns the tests whose results belong in the plan's directory. If the plan is for one shard, these are that shard's
 * tests. Otherwise, they are all tests.
 */
export const testsOf = ({ tests, shard }: NightPlan): readonly string[] =>
  tests.flatMap((one) => (shard === undefined || one.shard === shard.number ? [one.test] : []));

export const nightFile = (night: string): string => `night-${night}.json`;

/** Reads the plans of the latest nightly run and of any others that ran at the same time. Invalid files are skipped. */
export async function readNightPlans(results: string): Promise<readonly NightPlan[]> {
  const names = (await readdir(results).catch(() => [])).filter((name) => /^night-.*\.json$/.test(name));
  const plans = await Promise.all(names.toSorted().map((name) => readNightPlan(join(results, name))));
  return plans.filter((plan) => plan !== undefined);
}

async function readNightPlan(path: string): Promise<NightPlan | undefined> {
  try {
    requireRegularFile(path);
    return parse(NightPlan, JSON.parse(await readFile(path, 'utf8'))).value;
  } catch {
    return undefined;
  }
}

/**
 * Combines several shards, or several nightly runs that overlapped in time, into a single nightly run with the name of
 * the first.
 */
export function joinNights(
  [first, ...others]: readonly [NightPlan, ...NightPlan[]],
  lines: readonly TrendLine[],
): { readonly plan: NightPlan; readonly lines: readonly TrendLine[] } {
  if (others.length === 0) return { plan: first, lines };
  const { night, format } = first;
  const plans = [first, ...others];
  const names = new Set(plans.map((plan) => plan.night));
  const tests = new Set(plans.flatMap(testsOf));
  const known = new Map(plans.flatMap((plan) => plan.known.map((entry) => [JSON.stringify(entry), entry])));
  return {
    plan: {
      format,
      night,
      tests: [...tests].map((test) => ({ test, shard: 1 })),
      known: [...known.values()],
    },
    lines: lines.map((line) => (names.has(line.night) ? { ...line, night } : line)),
  };
}
