import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { covers, type KnownEntry } from '../../harness/known-problem.ts';
import { leaves } from '../../harness/record/leaves.ts';
import type { Result } from '../../harness/record/result.ts';
import { argumentsOf } from '../../harness/support/shell-words.ts';
import type { System } from '../../harness/system.ts';

const Run = v.strictObject({
  version: v.string(),
  seed: v.number(),
  /**
   * The outcome of the run. `other violation` means that the run reported a violation, but none of the anomalies that
   * identify the bug.
   */
  outcome: v.picklist(['found', 'other violation', 'pass', 'undecided', 'could-not-run']),
  /** The wall-clock time of the whole command, including cluster startup and checking. */
  seconds: v.number(),
  /** If the run found the bug, the anomalies that identified it, each in the form `checker/kind`. */
  anomalies: v.optional(v.array(v.string())),
  /** True if the run used an earlier swarm, in which operations had only one form. */
  beforeForms: v.optional(v.literal(true)),
});
export type Run = v.InferOutput<typeof Run>;

const PublishedBug = v.strictObject({
  /** The name by which `npm run docs:bugs` selects the bug. */
  id: v.string(),
  /** A short description of what goes wrong. */
  name: v.pipe(v.string(), v.maxLength(50)),
  source: v.pipe(v.string(), v.url()),
  system: v.string(),
  affected: v.string(),
  /** A version in which the bug is fixed. It is absent if neither conda-forge nor Debian has such a version. */
  fixed: v.optional(v.string()),
  /**
   * An anomaly, in the form `checker/kind`, that other confirmed bugs cause in the fixed version. The nightly
   * configuration tolerates it, but the page still counts such a run as failed. The note must name those bugs.
   */
  fixedAlsoShows: v.optional(v.string()),
  /** The arguments of `labrys test` other than the system, the version and `--nemesis swarm`. */
  arguments: v.string(),
  /** The kinds of anomaly that identify the bug. A run has found the bug if it reports one of them. */
  shows: v.array(v.string()),
  /** The kinds of anomaly that this bug cannot cause. A run that reports one of them has found a different bug. */
  excludes: v.optional(v.array(v.string())),
  /**
   * The anomalies, in the form `checker/kind`, with which other bugs of the affected version may end a swarm first. A
   * measurement lists them as known, so that the swarm goes on.
   */
  hiddenBy: v.optional(v.array(v.string())),
  /** Complete sentences that the page prints with the command, such as what triggers the bug. */
  note: v.optional(v.string()),
  /** Why Labrys does not find the bug, in complete sentences. The nightly configuration omits a bug with this field. */
  missed: v.optional(v.string()),
  /** The measurements, which only `npm run docs:bugs` writes. */
  runs: v.array(Run),
});
export type PublishedBug = v.InferOutput<typeof PublishedBug>;

export const dataFile = new URL('../../docs/results/published-bugs.json', import.meta.url);

/** Reads the list of bugs. Throws if an entry is malformed. */
export const publishedBugs = (): readonly PublishedBug[] =>
  v.parse(v.array(PublishedBug), JSON.parse(readFileSync(dataFile, 'utf8')));

/** Returns the arguments of the `labrys test` command that looks for a bug in one version. */
export const testOf = (bug: PublishedBug, version: string): string =>
  `${bug.system} --option version=${version} --nemesis swarm ${bug.arguments}`.trim();

/** Returns the affected version of a bug, followed by the fixed version if there is one. */
export const versionsOf = ({ affected, fixed }: PublishedBug): readonly string[] =>
  fixed === undefined ? [affected] : [affected, fixed];

/** Returns the kinds of all anomalies that a run reported. */
export const anomaliesIn = ({ checks = [] }: Partial<Result>): readonly string[] => [
  ...new Set(
    leaves(checks).flatMap(({ valid, anomalies }) =>
      valid === false ? anomalies.map(({ kind }) => kind) : [],
    ),
  ),
];

export function outcomeOf({ shows, excludes = [] }: PublishedBug, result: Result): Run['outcome'] {
  if (result.verdict !== 'violation') return result.verdict;
  const hasAnyOf = (kinds: readonly string[]): boolean =>
    anomaliesIn(result).some((kind) => kinds.includes(kind));
  return hasAnyOf(shows) && !hasAnyOf(excludes) ? 'found' : 'other violation';
}

/** Returns the record of a run for one bug. */
export function runOf(
  bug: PublishedBug,
  result: Result,
  run: Pick<Run, 'version' | 'seed' | 'seconds'>,
): Run {
  const { version, seed, seconds } = run;
  const outcome = outcomeOf(bug, result);
  const anomalies = leaves(result.checks).flatMap(({ valid, checker, anomalies: all }) =>
    all.flatMap(({ kind }) => (valid === false && bug.shows.includes(kind) ? [`${checker}/${kind}`] : [])),
  );
  return {
    version,
    seed,
    outcome,
    seconds,
    ...(outcome === 'found' && { anomalies: [...new Set(anomalies)].toSorted() }),
  };
}

/**
 * Returns the known violations for the affected version of a bug.
 *
 * The first entry tolerates any violation in the bug's workload, because a bug usually causes several kinds of anomaly,
 * and an old version may have other bugs too. The second entry requires an identifying anomaly that all successful runs
 * showed. If they have none in common, it requires any violation from the checker that found the bug, because a nightly
 * run could otherwise find the bug and still fail. If they have no checker in common either, the first entry is required instead.
 */
export async function knownViolationsOf(bug: PublishedBug): Promise<readonly KnownEntry[]> {
  const prefix = await signatureOf(bug);
  const runs = bug.runs.flatMap(({ version, anomalies }) =>
    version === bug.affected && anomalies !== undefined ? [anomalies] : [],
  );
  const [first = []] = runs;
  const required = [...first, ...first.map((anomaly) => anomaly.replace(/\/.*/, ''))].find((signature) =>
    runs.every((run) => run.some((anomaly) => covers({ signature }, anomaly))),
  );
  const common = { reason: bug.name, issue: bug.source, until: '9999-12-31' };
  if (required === undefined) return [{ ...common, signature: prefix, required: true }];
  return [
    { ...common, signature: prefix },
    { ...common, signature: `${prefix}/${required}`, required: true },
  ];
}

/** Returns the known violation that other bugs cause in the fixed version of a bug, or an empty list if there is none. */
export async function knownViolationsOfFixed(bug: PublishedBug): Promise<readonly KnownEntry[]> {
  const { fixed, fixedAlsoShows } = bug;
  if (fixed === undefined || fixedAlsoShows === undefined) return [];
  const signature = `${await signatureOf({ ...bug, affected: fixed })}/${fixedAlsoShows}`;
  return [
    {
      signature,
      reason: `Other bugs in this version; see ${bug.id} in published-bugs.md`,
      until: '9999-12-31',
    },
  ];
}

/** Writes a configuration file that lists the bugs that can hide this one as known, and returns its path. */
export async function writeConfigFor(bug: PublishedBug, folder: string): Promise<string> {
  const prefix = await signatureOf(bug);
  const known = (bug.hiddenBy ?? []).map((one) => ({
    signature: `${prefix}/${one}`,
    reason: 'Another bug',
    until: '9999-12-31',
  }));
  const config = join(folder, 'published-bugs.config.mjs');
  mkdirSync(folder, { recursive: true });
  writeFileSync(config, `export default ${JSON.stringify({ known })};\n`);
  return config;
}

/** Returns the common prefix of the violation signatures for the version that has this bug. */
export async function signatureOf(bug: PublishedBug): Promise<string> {
  const words = argumentsOf(testOf(bug, bug.affected));
  const valuesOf = (...flags: readonly string[]) =>
    words.filter((_, i) => flags.includes(words[i - 1] ?? ''));
  const { default: system } = (await import(`../../docker/products/${bug.system}/system.ts`)) as {
    default: System;
  };
  // A signature contains the name of the workload itself, even if the command selects it by an alias.
  const workloads = valuesOf('-w', '--workload').map((name) => system.workloads?.[name]?.workload ?? name);
  return [[bug.system, ...valuesOf('--option').toSorted()].join(' '), ...workloads].join('/');
}
