import { constants } from 'node:buffer';
import { appendFileSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { requireRegularFile } from '../support/regular-files.ts';
import { maskedJson } from '../support/secrets.ts';
import type { NodeReport, NodeStatus } from '../system.ts';

const FILE = 'status.jsonl';
/** A writer appends this many records as they come. It then thins them out, so that a long test has some until its end. */
const ALL_RECORDS = 200_000;
/** After that, only a node's last record for each role and term within this many nanoseconds is written. */
const THINNED_NS = 1e9;

/** What a node has said about itself. A field that is absent keeps its previous value. */
export interface StatusRecord extends NodeStatus {
  readonly node: string;
  /** Nanoseconds since the load began. */
  readonly time: number;
  /** True if `time` is that of a poll, so the status may have changed some time before. */
  readonly isPolled?: boolean | undefined;
}

const StatusRecord = v.object({
  node: v.string(),
  time: v.number(),
  isPolled: v.optional(v.boolean()),
  role: v.optional(v.string()),
  term: v.optional(v.number()),
  log: v.optional(v.record(v.string(), v.union([v.number(), v.string()]))),
});

export type StatusLog = (records: readonly StatusRecord[]) => void;

/**
 * Returns a function that appends records to a run's `status.jsonl`. Disposing of it writes the records that it still holds.
 * It never throws, because only the report needs the records.
 */
export function statusLogIn(folder: string): StatusLog & Disposable {
  let remaining = ALL_RECORDS;
  /** The latest record of each node for each set of log positions, if it has not been written yet. */
  const held = new Map<string, StatusRecord>();
  let heldUntil = -Infinity;
  const release = (): readonly StatusRecord[] => {
    const records = [...held.values()];
    held.clear();
    return records;
  };
  const thinned = (record: StatusRecord): readonly StatusRecord[] => {
    const { node, time, role, term, log = {} } = record;
    const id = `${node} ${Object.keys(log).join()}`;
    const before = held.get(id);
    held.set(id, record);
    const ended = before && (before.role !== role || before.term !== term) ? [before] : [];
    if (time < heldUntil) return ended;
    heldUntil = time + THINNED_NS;
    return [...ended, ...release()];
  };
  const write: StatusLog = (kept) => {
    if (kept.length === 0) return;
    try {
      appendFileSync(join(folder, FILE), kept.map((one) => `${maskedJson(JSON.stringify(one))}\n`).join(''));
    } catch {
      // If the disk is full, the history's recorder reports that.
    }
  };
  const append: StatusLog = (records) =>
    write(records.flatMap((record) => (remaining-- > 0 ? record : thinned(record))));
  return Object.assign(append, { [Symbol.dispose]: () => write(release()) });
}

/** Reads the valid records of a run, in chronological order. The result is empty if the file is missing or unreadable. */
export function readStatusLog(folder: string): StatusRecord[] {
  let text: string;
  try {
    requireRegularFile(join(folder, FILE));
    // Node would read the whole file into memory before it refused to make a string of it.
    if (statSync(join(folder, FILE)).size > constants.MAX_STRING_LENGTH) return [];
    text = readFileSync(join(folder, FILE), 'utf8');
  } catch {
    return [];
  }
  const line = v.pipe(v.string(), v.parseJson(), StatusRecord);
  return text
    .split('\n')
    .map((one) => v.safeParse(line, one))
    .flatMap(({ success, output }) => (success ? output : []))
    .toSorted((a, b) => a.time - b.time);
}

/** Matches the names that protocols have for a term. */
const TERM = /^(current[ _-]?)?(term|view|epoch|ballot|round)$/i;

/**
 * Converts reports, which must be in chronological order, into records. Of the entries that a node applied within the
 * same millisecond, only the last is kept.
 */
export function statusRecords(
  reports: readonly { readonly node: string; readonly time: number; readonly report: NodeReport }[],
): StatusRecord[] {
  const records = new Map<string | number, StatusRecord>();
  for (const [i, { node, time, report }] of reports.entries()) {
    const status = statusIn(report);
    const id = 'applied' in report ? `${node} ${Math.floor(time / 1e6)}` : i;
    if (status) records.set(id, { node, time: Math.round(time), ...status });
  }
  return [...records.values()];
}

function statusIn(report: NodeReport): NodeStatus | undefined {
  if ('leaderOf' in report) return { role: 'leader', term: report.leaderOf };
  if ('applied' in report) return { log: { applied: report.position } };
  if (!('reached' in report)) return undefined;
  const { reached, value } = report;
  if (typeof value !== 'number') return { log: { [reached]: JSON.stringify(value) } };
  return TERM.test(reached) ? { term: value } : { log: { [reached]: value } };
}
