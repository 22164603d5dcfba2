/**
 * Counts how often a system took its rarely used code paths, such as installing a snapshot, by searching its logs. See
 * {@link System.rarePaths}.
 */
import type { PreparedTest } from '../plan/prepare.ts';
import type { Recorder } from '../record/recorder.ts';
import type { RawLogs } from '../report/nodes/logs.ts';

type Paths = Readonly<Record<string, RegExp>>;

/** Returns the rare paths that are possible in a test. */
export const rarePathsOf = ({
  system: { rarePaths = {} },
  settings,
  plan,
}: Pick<PreparedTest, 'system' | 'settings' | 'plan'>): Paths =>
  typeof rarePaths === 'function' ? rarePaths(settings.options, plan.workload.name) : rarePaths;

/** Returns the names of the paths that appear anywhere in a log. */
export const takenPaths = (paths: Paths, { lines }: RawLogs): readonly string[] =>
  Object.entries(paths).flatMap(([name, pattern]) =>
    lines.some(({ text }) => text.search(pattern) >= 0) ? name : [],
  );

/**
 * Records how often each rarely used code path was taken, as a `sometimes` property. It counts the log lines that match
 * the path's pattern, starting when the load began. Takes time proportional to the number of lines times the number of
 * paths.
 */
export function recordRarePaths(paths: Paths, { lines, isComplete }: RawLogs, recorder: Recorder): void {
  for (const [name, pattern] of Object.entries(paths)) {
    // Use `search` instead of `test`, because `test` keeps state between calls if the pattern has the flag `g`.
    const matches = lines.filter(({ at, text }) => at > 0 && text.search(pattern) >= 0);
    const [first] = matches;
    recorder.annotate('property', name, {
      nodes: [...new Set(matches.map(({ node }) => node))].toSorted(),
      details: {
        kind: 'sometimes',
        source: 'log',
        ...(first && { holds: true, count: matches.length, since: Math.round(first.at * 1e9) }),
        ...(!isComplete && { isLogIncomplete: true }),
      },
    });
  }
}
