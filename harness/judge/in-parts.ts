/** Checks a long history one part at a time, with the same checkers as any other history. See record/long/parts.ts. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { Anomaly, History, MapLine, ModelName, Verdict } from 'knossos-js';
import { select } from 'knossos-js/authoring';
import { knownAnnotation } from '../record/annotations.ts';
import { lastPhaseIn } from '../record/long/lines.ts';
import { rowIn, scanHistory, type LongHistory, type RunHistory } from '../record/long/long-history.ts';
import type { Division, Part } from '../record/long/parts.ts';
import type { SampleOptions } from '../record/long/sample.ts';
import { modelsOf } from '../record/plan-models.ts';
import type { Plan } from '../record/plan.ts';
import { keepHeapSmall } from '../support/small-heap.ts';
import type { AnyWorkload } from '../workload.ts';
import type { CheckedPart } from './check-part.ts';
import { withinLimit, withoutResult, type Checked } from './checked.ts';
import type { EndState } from './end-state.ts';
import { mostIsolatedWrites } from './health.ts';
import { meaningsIn } from './judge-errors.ts';
import { readHistory, withUsageErrors, type HistorySource } from './read-history.ts';
import { hasOwnWorkload } from './result-of.ts';
import type { ExactStatistics, SeenEvents } from './statistics.ts';
import type { WorkerReply } from './tasks.ts';

/** A history is divided if its file has more bytes than this, which hold about a million operations on registers. */
const LONG_BYTES = 2 ** 28;
const PART_OPERATIONS = 250_000;
const OVERLAP = 10_000;

/** The models that hold for a history of registers exactly if they hold for each key. */
const OF_EACH_KEY: readonly ModelName[] = [
  'linearizable',
  'strongly-regular',
  'regular',
  'safe',
  'staleness',
];

/** Returns how a long history of this test is divided, or undefined if it must be checked as a whole. */
export function divisionOf(plan: Plan, workload: AnyWorkload): Division | undefined {
  // A user's workload may have copied the method from an included one, and replaced its checkers.
  if (workload.operationsPerKey === undefined || hasOwnWorkload(plan)) return undefined;
  const isExact = workload.hasRegisters && modelsOf(plan, workload).every((one) => OF_EACH_KEY.includes(one));
  return { operations: PART_OPERATIONS, overlap: isExact ? 0 : OVERLAP };
}

/**
 * Reads the history of a run for {@link judge}. A long history is divided into parts if the workload allows that, and
 * any other is read into memory. Rejects with the errors of {@link readHistory}.
 */
export async function readForJudge(
  { plan, workload }: { readonly plan: Plan; readonly workload: AnyWorkload },
  source: HistorySource,
  { signal, print }: { readonly signal?: AbortSignal; readonly print?: (line: string) => void } = {},
): Promise<RunHistory> {
  const division = divisionOf(plan, workload);
  if (division === undefined || typeof source !== 'string') return readHistory(source);
  const path = join(source, 'history.jsonl');
  const { size = 0 } = statSync(path, { throwIfNoEntry: false }) ?? {};
  if (size <= LONG_BYTES) return readHistory(source);
  keepHeapSmall();
  print?.(`Dividing ${(size / 1e9).toFixed(1)} GB of history into parts.`);
  try {
    return await scanHistory(path, { ...samplingOf(plan, path), division, signal });
  } catch (error) {
    throw withUsageErrors(error);
  }
}

/** Returns the options for a sample of the history at `path` that keeps apart all errors that are judged differently. */
export function samplingOf(
  {
    deadlineMs,
    requires,
    known = [],
  }: Pick<Plan, 'deadlineMs' | 'known'> & { readonly requires: Partial<Plan['requires']> },
  path: string,
): SampleOptions {
  const end = lastPhaseIn(path);
  const meaningOf = meaningsIn(end ? [knownAnnotation(end)] : [], requires.expectedErrors);
  const knownTexts = [...new Set(known.flatMap(({ when }) => when?.message ?? []))];
  const classOf = (message: string): string =>
    JSON.stringify([
      ...Object.values(meaningOf(message)),
      ...knownTexts.filter((text) => message.includes(text)),
    ]);
  return { deadlineMs, classOf };
}

/** The results for a whole history, which were combined from those for its parts. */
export interface CheckedParts {
  readonly checks: Checked[];
  readonly exact: ExactStatistics;
  /** The first part that has a violation. */
  readonly violated: Part | undefined;
}

/**
 * Checks the parts of a history in turn. If a part cannot be checked, each checker's result for it is `unknown`.
 *
 * @param checkers the names of the workload's checkers
 * @param checkPart checks one part, given the required events that the earlier parts have shown
 */
export async function checkInParts(
  { parts, length, keys, concurrency }: LongHistory,
  checkers: readonly string[],
  checkPart: (part: Part, seen: SeenEvents) => Promise<WorkerReply<CheckedPart>>,
): Promise<CheckedParts> {
  const checks = checkers.map((): Checked[] => []);
  const endStates: EndState[] = [];
  const isolated = new Map<string, number>();
  /** One bit for each operation. Parts may overlap, and a write in two of them must count only once. */
  const counted = new Uint8Array(Math.ceil(length / 8));
  const isNew = (id: number): boolean => {
    const [byte, bit] = [counted[id >>> 3] as number, 1 << (id & 7)];
    counted[id >>> 3] = byte | bit;
    return (byte & bit) === 0;
  };
  let seen: SeenEvents = {};
  let violated: Part | undefined;
  for (const part of parts) {
    const reply = await checkPart(part, seen);
    for (const [i, checker] of checkers.entries()) {
      const own = checks[i] as Checked[];
      own.push('failed' in reply ? withoutResult(checker, reply) : (reply.answer.checks[i] as Checked));
      if (own.at(-1)?.verdict.valid === false) violated ??= part;
    }
    if ('failed' in reply) continue;
    ({ seen } = reply.answer);
    endStates.push(reply.answer.endState);
    for (const [node, ids] of reply.answer.isolated)
      isolated.set(node, (isolated.get(node) ?? 0) + ids.filter(isNew).length);
  }
  const sum = (count: 'keys' | 'written' | 'leftOut'): number =>
    endStates.reduce((total, one) => total + one[count], 0);
  const endState = {
    keys: sum('keys'),
    written: sum('written'),
    leftOut: sum('leftOut'),
    unanswered: [...new Set(endStates.flatMap(({ unanswered }) => unanswered))],
    error: endStates.find(({ error }) => error !== undefined)?.error,
  };
  return {
    checks: checks.map(ofWhole),
    exact: { keys, concurrency, endState, isolated: mostIsolatedWrites(isolated), seen },
    violated,
  };
}

/** The other models are checked on the keys that were used within this many operations of a violation. */
const NEAR = 2000;

/** Returns all operations of a part whose keys were used near the operations with the given ids. */
export function keysNear(part: History, ids: readonly number[]): History {
  const near = ids
    .map((id) => rowIn(part, id))
    .map((row) => part.key.subarray(Math.max(0, row - NEAR), row + NEAR));
  const keys = new Set(near.flatMap((some) => [...some]));
  return select(
    part,
    [...part.key.keys()].filter((row) => keys.has(part.key[row] as number)),
  );
}

/** Combines the results of one checker for the parts of a history. The first violation is the one that is shown. */
function ofWhole(parts: readonly Checked[]): Checked {
  const shown = parts.find((part) => part.shown)?.shown;
  return { verdict: merged(parts.map(({ verdict }) => verdict)), ...(shown && { shown }) };
}

type Levels = Readonly<Record<string, MapLine['proof']>>;

function merged(verdicts: readonly (Verdict & { readonly levels?: Levels })[]): Verdict {
  const withValidity = (wanted: Verdict['valid']) => verdicts.find(({ valid }) => valid === wanted);
  const worst =
    withValidity(false) ??
    verdicts.find((one) => one.isSuspicious) ??
    withValidity('unknown') ??
    (verdicts[0] as (typeof verdicts)[number]);
  const { checker, valid, disproves, extents, levels } = worst;
  // Not even a violation may hide that another part has an answer that cannot be interpreted, or that its check failed.
  const { reason, reasonKind, isSuspicious } =
    verdicts.find((one) => one.reasonKind) ?? verdicts.find((one) => one.isSuspicious) ?? worst;
  const parts = Map.groupBy(
    verdicts.flatMap((verdict) => verdict.parts ?? []),
    (part) => part.checker,
  );
  const proofOf = (level: string): MapLine['proof'] => {
    const proofs = verdicts.map((verdict) => verdict.levels?.[level]);
    return proofs.includes('refuted')
      ? 'refuted'
      : proofs.every((one) => one === 'proven')
        ? 'proven'
        : 'unknown';
  };
  const [allowed, histograms] = [
    someOfEachKind(verdicts.flatMap((one) => one.allowed ?? [])),
    sumOf(verdicts),
  ];
  return {
    checker,
    valid,
    ...(reason !== undefined && { reason }),
    ...(reasonKind && { reasonKind }),
    ...(isSuspicious && { isSuspicious }),
    ...(disproves && { disproves }),
    anomalies: someOfEachKind(verdicts.flatMap(({ anomalies }) => anomalies)),
    ...(allowed.length > 0 && { allowed }),
    // A part without a violation does not say how many operations could have been affected, so there is no total.
    ...(extents && {
      extents: extents.map((one) => ({ ...one, of: `${one.of} in one part of the history` })),
    }),
    facts: factsOf(verdicts),
    ...(histograms.length > 0 && { histograms }),
    ...(levels && {
      levels: Object.fromEntries(Object.keys(levels).map((level) => [level, proofOf(level)])),
    }),
    ...(parts.size > 0 && { parts: [...parts.values()].map(merged) }),
  };
}

/** The facts that measure staleness. Each is a number, or a range such as `2 to 3` or `at least 2`. */
const BOUNDS = ['k', 'Δ, ms'];

/** Returns the maximum of several such measurements, in the same form. */
function maximumOf(bounds: readonly unknown[]): number | string {
  const ranges = bounds.map((bound) => {
    const [from = '', to = from] = String(bound)
      .replace(/^at least (.*)/, '$1 to Infinity')
      .split(' to ');
    return { low: Number(from), high: Number(to) };
  });
  const [low, high] = [Math.max(...ranges.map((one) => one.low)), Math.max(...ranges.map((one) => one.high))];
  return low === high ? low : high === Infinity ? `at least ${low}` : `${low} to ${high}`;
}

/** Returns the facts that are true of the whole history. Counts and measurements of single parts are left out. */
function factsOf(verdicts: readonly Verdict[]): Verdict['facts'] {
  const entries = Object.entries(verdicts[0]?.facts ?? {}).flatMap(([name, first]) => {
    const all = verdicts.flatMap(({ facts }) => facts[name] ?? []);
    if (BOUNDS.includes(name)) return [[name, maximumOf(all)] as const];
    return typeof first === 'string' && all.every((one) => one === first) ? [[name, first] as const] : [];
  });
  return Object.fromEntries(entries);
}

/** Returns the anomalies to keep of those in all parts. Parts that overlap may have found the same anomaly. */
const someOfEachKind = (anomalies: readonly Anomaly[]): readonly Anomaly[] =>
  withinLimit([...new Map(anomalies.map((one) => [`${one.kind} ${one.operations.join()}`, one])).values()]);

function sumOf(verdicts: readonly Verdict[]): NonNullable<Verdict['histograms']> {
  const all = verdicts.flatMap(({ histograms = [] }) => histograms);
  return [...Map.groupBy(all, ({ name }) => name)].map(([name, alike]) => {
    const counts = new Map<number, number>();
    for (const { upTo, count } of alike.flatMap(({ bars }) => bars))
      counts.set(upTo, (counts.get(upTo) ?? 0) + count);
    const bars = [...counts].map(([upTo, count]) => ({ upTo, count })).toSorted((a, b) => a.upTo - b.upTo);
    return { name, unit: alike[0]?.unit ?? '', bars };
  });
}
