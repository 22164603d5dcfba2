import { OK } from 'knossos-js/results';
import type { StateSeries } from '../manifest.ts';
import type { LoadedRun } from './load.ts';
import { formatMicros, formatOperation, keyOf, nodeOf } from './format-operation.ts';

/**
 * The available information about one property of a node, such as its role. `text` is the value to display, and is
 * absent if the value is unknown. `note` says when the node acquired that value, or where the information comes from.
 */
export interface Known {
  readonly text?: string;
  readonly note?: string;
  readonly inferred?: true;
}

/** Returns the state that a node had reported as of `time`, which is in microseconds. Takes O(n) time for n states. */
export function reportedAt(
  run: LoadedRun,
  node: number,
  kind: StateSeries[1],
  key: string,
  time: number,
): Known {
  const series = run.states.find((one) => one[0] === node && one[1] === kind && one[2] === key);
  let known: Known = {};
  let to = 0;
  for (const [gap, length, text] of series?.[3] ?? []) {
    const from = to + gap;
    to = from + length;
    if (from > time) break;
    if (time < to) return { text, note: `since ${formatMicros(from)}` };
    known = { note: `last known: ${text}, at ${formatMicros(to)}` };
  }
  return known;
}

/**
 * Returns a node's role and term. If the node did not report them itself, they are taken from what Labrys observed
 * during the run.
 */
export function roleAt(
  run: LoadedRun,
  node: number,
  time: number,
): { readonly role: Known; readonly term: Known } {
  const [role, term] = [reportedAt(run, node, 'role', '', time), reportedAt(run, node, 'term', '', time)];
  const intervals = run.manifest.nodeIntervals.filter(
    ({ node: name, from, to }) =>
      name === run.manifest.context.nodes[node] && from * 1e6 <= time && time < to * 1e6,
  );
  const notes = intervals
    .filter(({ kind }) => kind === 'paused' || kind === 'deposed')
    .map(({ kind }) =>
      kind === 'paused' ? 'paused by a fault' : 'another node is the leader of a later term',
    );
  const noted = (known: Known): Known => ({
    ...known,
    note: [known.note, ...notes].filter(Boolean).join('; '),
  });
  if (role.text !== undefined) return { role: noted(role), term };
  const down = intervals.find(({ kind }) => kind === 'down' || kind === 'died');
  if (down) {
    const note =
      down.kind === 'down' ? 'because of the fault' : `found to be down at ${formatMicros(down.from * 1e6)}`;
    return { role: { text: 'down', note, inferred: true }, term };
  }
  const seen = intervals.find(({ kind }) => kind !== 'paused');
  const note = 'as of the last poll';
  const hasPolls = run.manifest.nodeIntervals.some((one) => one.role === 'leader');
  if (intervals.length === 0 && role.note === undefined && hasPolls)
    return { role: { text: 'not the leader', note, inferred: true }, term };
  if (seen === undefined || role.note !== undefined) return { role: noted(role), term };
  return {
    role: noted({
      text: seen.role ?? seen.label,
      note,
      inferred: true,
    }),
    term: seen.term === undefined ? term : { text: String(seen.term), note, inferred: true },
  };
}

/**
 * Returns the value that a node had for a key at a given time. If the node reported no value, the result has only a
 * `note`, which describes the last operation on that key that this node handled successfully.
 */
export function valueAt(run: LoadedRun, node: number, key: string, time: number): Known {
  const reported = reportedAt(run, node, 'value', key, time);
  if (reported.note !== undefined) return reported;
  const name = run.manifest.context.nodes[node];
  let last = -1;
  for (let row = 0; row < run.start.length && (run.start[row] as number) < time; row++) {
    const end = run.end[row] as number;
    if (run.outcome[row] !== OK || end > time || end < (run.end[last] ?? 0)) continue;
    if (keyOf(run, row) === key && nodeOf(run, row) === name) last = row;
  }
  if (last < 0) return {};
  return {
    note: `its clients’ last operation: ${formatOperation(run, last)} at ${formatMicros(run.end[last] as number)}`,
  };
}
