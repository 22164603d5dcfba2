import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as v from 'valibot';
import { KnownViolation } from '../../plan/config-schema.ts';
import { requireRegularFile } from '../../support/regular-files.ts';
import { list, oneOf, parse, record, text, wholeFrom, type TypeOf } from '../../support/schema.ts';
import type { TrendLine } from '../../report/trend/trend.ts';

const PlannedTest = record({
  /** See {@link TrendLine.test}. */
  test: text,
  /** The shard that runs it, from 1. */
  shard: wholeFrom(0),
});

/**
 * What a night was to run: `night-2026-11-21T02-14-07.json` in the results folder, written before the first run. The files of
 * nights that run at the same time are there together, and the next night removes them.
 */
export const NightPlan = record({
  format: oneOf('labrys/night@1'),
  /** Its name, see {@link TrendLine.night}. No other night in the folder has the same. */
  night: text,
  /** The process that runs it, to tell whether it was killed. */
  owner: v.optional(text),
  /** The tests of all shards. */
  tests: list(PlannedTest),
  known: list(KnownViolation),
  /** Which part of the tests this folder has. Absent if it has all of them. */
  shard: v.optional(record({ number: wholeFrom(0), of: wholeFrom(0) })),
});
export type NightPlan = TypeOf<typeof NightPlan>;

/** The tests that this folder is to have. */
export const testsOf = ({ tests, shard }: NightPlan): readonly string[] =>
  tests.flatMap((one) => (shard === undefined || one.shard === shard.number ? [one.test] : []));

export const nightFile = (night: string): string => `night-${night}.json`;

/** The last night, and those that ran at the same time. Invalid files are skipped. */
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

/** Several nights as one with the name of the first: shards, or nights that ran at the same time. */
export function joinNights(
  [first, ...others]: readonly [NightPlan, ...NightPlan[]],
  lines: readonly TrendLine[],
): { readonly plan: NightPlan; readonly lines: readonly TrendLine[] } {
  if (others.length === 0) return { plan: first, lines };
  const { night, format } = first;
  const plans = [first, ...others];
  const names = new Set(plans.map((plan) => plan.night));
  const tests = new Set(plans.flatMap(testsOf));
  const known = new Map(plans.flatMap((plan) => plan.known.map((entry) => [entry.signature, entry])));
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
