import { readdirSync } from 'node:fs';
import type { KnownViolation } from '../../config.ts';
import { covers } from './signature.ts';
import type { TrendText } from './trend-text.ts';
import { isFolderName, isNight, linesAt, readTrend, type TrendLine } from './trend.ts';

/** The number of nights for which the page has a square. */
export const NIGHTS = 28;
/** So many lines are read in any case, however old they are. */
export const RECENT_LINES = 1000;

/**
 * The lines of the trend that the reports of the last night depend on: those of {@link selectRecent}, and those of the runs that
 * have a folder. The others are not parsed.
 *
 * @param known the violations that the last night accepts.
 */
export function readRecent(
  results: string,
  known: readonly KnownViolation[],
  onInvalid?: (problem: string) => void,
): Promise<readonly TrendLine[]> {
  return readTrend(results, onInvalid, (text) => {
    const folders = readdirSync(results).filter(isFolderName);
    const key = JSON.stringify([folders, known]);
    if (last?.text !== text || last.key !== key)
      last = { text, key, offsets: selectRecent(text, known, folders) };
    return last.offsets;
  });
}

/** A night asks several times for each test. */
let last: { readonly text: TrendText; readonly key: string; readonly offsets: readonly number[] } | undefined;

/**
 * The last {@link NIGHTS} nights, the last `least` lines, and the runs named. Also all runs of a test whose result depends on older
 * nights: one that has had no expected result in these, and each one that has ever shown a signature in question. That is a known
 * one, one of such a test, or one whose seed has run in these nights.
 */
export function selectRecent(
  text: TrendText,
  known: readonly KnownViolation[] = [],
  runs: readonly string[] = [],
  least: number = RECENT_LINES,
): readonly number[] {
  const names = text.nights();
  const nights = (names.some(isNight) ? names.filter(isNight) : names).slice(-NIGHTS);
  const recent = text.find('night', nights);
  const lines = linesAt(text, recent).filter(({ night }) => nights.includes(night));
  const unsettled = [...Map.groupBy(lines, ({ test }) => test)].flatMap(([test, ofTest]) => {
    const earlier = [...Map.groupBy(ofTest, ({ night }) => night).values()].slice(0, -1);
    return earlier.some(isExpected) ? [] : [test];
  });
  const unseeded = text
    .find('verdict', ['violation'])
    .filter((offset) => !text.line(offset).includes('"bug":'));
  const violations = linesAt(text, unseeded);
  const seeds = new Set(lines.map(({ test, seed }) => `${seed} ${test}`));
  const current = new Set(
    violations.flatMap(({ test, seed, signatures = [] }) =>
      unsettled.includes(test) || seeds.has(`${seed} ${test}`) ? signatures : [],
    ),
  );
  const isInQuestion = (found: string): boolean =>
    current.has(found) || known.some((entry) => covers(entry, found));
  const shown = violations.filter(({ signatures }) => signatures?.some(isInQuestion));
  const tests = new Set([...unsettled, ...shown.map(({ test }) => test)]);
  // A line that amends an old run needs the first one, which tells the order of the nights.
  const latest = text.last(least);
  const amended = linesAt(text, latest).flatMap(({ run, night }) => (nights.includes(night) ? [] : [run]));
  const older = [...text.find('test', tests), ...text.find('run', [...runs, ...amended])];
  return [...new Set([...older, ...recent, ...latest])].toSorted((a, b) => a - b);
}

/** Whether the runs of a test in one night have all passed, or one has found the seeded bug. */
const isExpected = (runs: readonly TrendLine[]): boolean =>
  runs.every(({ bug, verdict }) => bug === undefined && verdict === 'pass') ||
  runs.some(({ bug, verdict }) => bug !== undefined && verdict === 'violation');
