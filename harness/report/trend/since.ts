import { nightLabel, verdictBefore, type TrendLine } from './trend.ts';

/**
 * Describes when a test's result last changed, as in `Passed until 7.0.15 (2026-12-20), and has failed since 7.2.4
 * (2026-12-21).` Returns `undefined` if the result has never changed, or if the latest run was neither a pass nor a
 * violation.
 *
 * @param lines the summaries of the test's runs in order, with one summary per run or per nightly run. The last summary
 * is for the run to describe.
 */
export function sinceWhen(lines: readonly TrendLine[]): string | undefined {
  const last = lines.at(-1);
  if (last === undefined || !isDecided(last)) return undefined;
  const decided = lines.map((line) => ({ ...line, verdict: verdictBefore(last, line) })).filter(isDecided);
  const changed = decided.findLastIndex(({ verdict }) => verdict !== last.verdict);
  const [before, first] = [decided[changed], decided[changed + 1]];
  if (before === undefined || first === undefined) return undefined;
  const name = (line: TrendLine): string => {
    const time = nightLabel(line.night);
    if (before.version !== first.version && line.version !== undefined) return `${line.version} (${time})`;
    return before.commit !== first.commit && line.commit !== undefined
      ? `commit ${line.commit} (${time})`
      : time;
  };
  return last.verdict === 'violation'
    ? `Passed until ${name(before)}, and has failed since ${name(first)}.`
    : `Failed until ${name(before)}, and has passed since ${name(first)}.`;
}

const isDecided = ({ verdict }: TrendLine): boolean => verdict === 'pass' || verdict === 'violation';
