import { readdirSync } from 'node:fs';
import { EARLIER_NIGHTS } from '../../report/trend/absence.ts';
import { signatureStates } from '../../report/trend/signature-states.ts';
import { isNight, moveFromTrend, type TrendLine } from '../../report/trend/trend.ts';

/** The number of nights for which the page has a square. */
export const NIGHTS = 28;
/** So many runs stay in the trend, however old they are. */
export const RECENT_LINES = 1000;

/**
 * Moves the lines that no report depends on any more out of the trend, so that reading it takes no longer after years. If a file
 * cannot be written, they stay for the next time.
 */
export function moveOldLines(results: string): void {
  try {
    moveFromTrend(results, (lines) => oldRuns(lines, new Set(readdirSync(results))));
  } catch {
    // Adding a line reports the same problem.
  }
}

/**
 * The runs that neither the last night nor a later one needs. Needed are the last {@link NIGHTS} nights, the last `least` runs,
 * runs with a folder, the last {@link EARLIER_NIGHTS} nights of each test, its nights from
 * a violation to its fix, and those before and after each change of its verdict.
 */
export function oldRuns(
  lines: readonly TrendLine[],
  folders: ReadonlySet<string>,
  least: number = RECENT_LINES,
): ReadonlySet<string> {
  if (lines.length <= least) return new Set();
  const days = [...new Set(lines.map(({ night }) => night))];
  const nights = days.filter(isNight);
  const recent = new Set((nights.length > 0 ? nights : days).slice(-NIGHTS));
  const changes = [...Map.groupBy(lines, ({ test }) => test).values()].flatMap((ofTest) => {
    const ofDays = [...Map.groupBy(ofTest, ({ night }) => night).values()];
    // A run is compared with all that have a verdict, and a night with other nights, by their worst verdicts.
    const whole = ofDays.filter(
      (runs) =>
        runs.every(({ night, verdict }) => isNight(night) && verdict === 'pass') || runs.some(isViolation),
    );
    return [ofDays.filter((runs) => runs.some((run) => run.verdict === 'pass' || isViolation(run))), whole]
      .flatMap(aroundChanges)
      .concat(
        ofDays
          .filter(([run]) => isNight(run?.night ?? ''))
          .slice(-EARLIER_NIGHTS)
          .flat(),
      );
  });
  const needed = new Set([...changes, ...signatureStates(lines, nights).flatMap(({ runs }) => runs)]);
  const isNeeded = (line: TrendLine): boolean =>
    recent.has(line.night) || folders.has(line.run) || needed.has(line);
  return new Set(lines.slice(0, -least).flatMap((line) => (isNeeded(line) ? [] : line.run)));
}

const isViolation = ({ verdict }: TrendLine): boolean => verdict === 'violation';

/** The runs of the first and the last night of each stretch in which a test showed a violation, or showed none. */
function aroundChanges(nights: readonly (readonly TrendLine[])[]): readonly TrendLine[] {
  const failed = nights.map((runs) => runs.some(isViolation));
  return nights.flatMap((runs, i) =>
    failed[i - 1] === failed[i] && failed[i] === failed[i + 1] ? [] : runs,
  );
}
