import {
  anomaly,
  Examples,
  asKey,
  atTime,
  defineChecker,
  extent,
  forms,
  phrase,
  print,
  printed,
  subject,
  verdictFrom,
} from 'knossos-js/authoring';
import type { Anomaly, Checker, Verdict, History, Operation, Operations } from 'knossos-js';

/**
 * Returns a checker that verifies that a consumer never skips an unprocessed entry when it resumes a log. Clients
 * `commit` the last entry that they have processed, and `resume` returns the first entries that a new consumer
 * receives. `read` returns the log from its beginning, which reveals the order of the entries.
 *
 * ```
 * commit 2   |────|
 * resume              |─ 2, 3 ─|      entries may be repeated, so an older commit is allowed
 * resume              |─ 4, 5 ─|      skipped entry: 3
 * ```
 *
 * As in Kafka, entries are processed at least once. A commit with an unknown outcome counts as a commit. The check
 * takes O(n log n) time.
 */
export function committedOffsets<Ops extends Operations = Operations>(): Checker<Ops> {
  return defineChecker({
    name: 'committed offsets',
    operations: {
      append: { ...forms.ADD, isUpdate: false },
      read: forms.READ_ALL,
      commit: forms.WITHOUT_RESULT,
      resume: forms.READ_ALL,
    },
    excusable: 'same key',
    bytesPerOperation: 200,
    isSafety: true,
    check,
  });
}

/** The entries of a log, taken from the longest read of that log. */
interface Log {
  readonly read: Operation;
  readonly entries: readonly unknown[];
  readonly positions: ReadonlyMap<unknown, number>;
}

function check(history: History): Verdict {
  const anomalies: Anomaly[] = [];
  const examples = new Examples(history.length);
  const facts = { commits: 0, resumed: 0, 'resumed before the latest commit': 0, 'skipped entries': 0 };

  const logs = logsOf(history);
  /** For each log, the furthest entry that any consumer has committed so far. */
  const latest = new Map<unknown, { readonly commit: Operation; readonly position: number }>();
  for (const operation of inOrder(history)) {
    const { key, f, input, output } = operation;
    const log = logs.get(key);
    const committed = latest.get(key);
    if (f === 'commit') {
      facts.commits++;
      // If no read returned the committed entry, its position in the log is unknown, so assume that it is at the very
      // end.
      const position = log?.positions.get(input) ?? Infinity;
      if (position > (committed?.position ?? -1)) latest.set(key, { commit: operation, position });
      continue;
    }
    const positions = (Array.isArray(output) ? output : []).map((entry) => log?.positions.get(entry));
    const [position] = positions;
    if (!log || position === undefined) continue;
    facts.resumed++;
    const next = (committed?.position ?? -1) + 1;
    if (position < next - 1) facts['resumed before the latest commit']++;
    const gap = firstGap(positions, next, log);
    if (!gap) continue;
    facts['skipped entries']++;
    if (examples.admits('', [operation.id])) anomalies.push(skipped(operation, log, gap, committed?.commit));
  }
  return verdictFrom('committed offsets', {
    anomalies,
    reason:
      facts.resumed === 0
        ? 'no consumer resumed a log with entries, so no violation could be observed'
        : undefined,
    extents: extent(facts['skipped entries'], facts.resumed, 'resumed consumers', 'skipped entries'),
    facts,
  });
}

/**
 * Checks whether a consumer skipped an uncommitted entry. If so, returns the positions in the log of the first skipped
 * entry and of the entry that the consumer received instead. `next` is the position of the first uncommitted entry.
 */
function firstGap(
  received: readonly (number | undefined)[],
  next: number,
  { entries, positions }: Log,
): readonly [from: number, to: number] | undefined {
  let expected = next;
  // If the log contains duplicate entries, their positions in the log are ambiguous, so check only the first entry that
  // the consumer received.
  for (const position of positions.size < entries.length ? received.slice(0, 1) : received) {
    if (position === undefined) break;
    if (position > expected) return [expected, position];
    expected = Math.max(expected, position + 1);
  }
  return undefined;
}

/**
 * Returns the `commit` operations and the successful `resume` operations as one list in time order. Commits are sorted
 * by when they were called, and resumes by when they returned. Each resume therefore comes after all commits that may
 * have affected it.
 */
function inOrder(history: History): readonly Operation[] {
  return [...history]
    .filter(({ f, outcome }) => (f === 'commit' ? outcome !== 'fail' : f === 'resume' && outcome === 'ok'))
    .map((operation) => ({ operation, at: operation.f === 'commit' ? operation.call : operation.return }))
    .toSorted((a, b) => a.at - b.at)
    .map(({ operation }) => operation);
}

function logsOf(history: History): ReadonlyMap<unknown, Log> {
  const longest = new Map<unknown, Operation & { readonly output: readonly unknown[] }>();
  for (const operation of history) {
    const { f, key, outcome, output } = operation;
    if (f !== 'read' || outcome !== 'ok' || !Array.isArray(output)) continue;
    if (output.length > (longest.get(key)?.output.length ?? 0)) longest.set(key, { ...operation, output });
  }
  const logs = new Map<unknown, Log>();
  for (const [key, read] of longest) {
    const positions = new Map(read.output.map((entry, position) => [entry, position]));
    logs.set(key, { read, entries: read.output, positions });
  }
  return logs;
}

function skipped(
  resume: Operation,
  { read, entries }: Log,
  [from, to]: readonly [number, number],
  commit: Operation | undefined,
): Anomaly {
  const known = commit
    ? `no entry after ${print(commit.input)} had been committed`
    : 'no entry had been committed';
  const found = anomaly(
    'skipped entry',
    [...(commit ? [commit] : []), resume, read],
    phrase`${subject(resume)} resumed log ${asKey(resume.key)}${atTime(resume.callTime)} and received ${printed(entries[to])} ${(resume.output as readonly unknown[])[0] === entries[to] ? 'first' : 'next'} instead of ${printed(entries[from])}, although ${known}.`,
  );
  return { ...found, impossible: resume.id };
}
