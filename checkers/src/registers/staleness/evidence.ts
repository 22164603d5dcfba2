import type { Anomaly } from '../../checker.ts';
import { illegalSuffix, shrink } from '../../linearizable/counterexample.ts';
import { READ } from '../../linearizable/register/steps.ts';
import { describeRead, keyOf, writersOf, writtenValue } from '../regular/explain.ts';
import { atTime, count, duration, clientName, writeOf } from '../../phrases.ts';
import { firstCalledAfter } from './ages.ts';
import type { Measurements } from './measure.ts';
import type { Conflict } from './conflicts.ts';
import { INITIAL } from './versions.ts';
import { phrase, explained } from '../../phrase.ts';

/** The maximum number of values that an explanation lists. */
const MAX_NAMED = 4;

interface EvidenceOptions {
  /**
   * Returns whether the given operations violate the staleness limits on their own. If `behind` is given, one of the
   * reads must also have missed that many versions.
   */
  readonly isBroken: (rows: readonly number[], behind?: number) => boolean;
  readonly outOfTime: () => boolean;
}

/**
 * Builds minimal sets of operations that prove a staleness violation, along with their explanations. Removing a read,
 * or a write that no read returned, never increases staleness. A subset is therefore valid evidence as long as it
 * contains all writes of every value that its reads returned.
 */
export class Evidence {
  readonly #measurements: Measurements;
  readonly #options: EvidenceOptions;

  constructor(measurements: Measurements, options: EvidenceOptions) {
    this.#measurements = measurements;
    this.#options = options;
  }

  /**
   * Builds the anomaly for a key that exceeds the limit of k versions. The evidence is a single stale read, two
   * conflicting versions or, for k = 2, several versions that have no valid order.
   */
  ofVersions(key: number, k: number): Anomaly {
    const { versions, ages, conflicts, bounds } = this.#measurements;
    const read = bounds.stalest[key];
    if (read >= 0 && ages.behind[read] >= k) return this.#staleRead(read, k);
    const conflict = conflicts.find((each) => each.key === key - 1);
    if (k === 1 && conflict) return this.#conflicting(conflict);
    const rows = this.#rowsOf(bounds.refuted.get(key) ?? []);
    const { isBroken, outOfTime } = this.#options;
    const closed = (part: readonly number[]): number[] => this.#closed(part);
    const operations = this.#shrink(illegalSuffix(rows, closed, isBroken, outOfTime) ?? rows);
    const shown = operations.map((row) => versions.steps.history.operation(row));
    const writes = shown.filter(({ f }) => f !== 'read').length;
    return {
      kind: `not ${k}-atomic`,
      ...keyOf(shown[0]),
      operations,
      ...explained(
        `Each read can be explained on its own, but no single order of the ${count(writes, 'write')} lets all ${count(shown.length - writes, 'read')} return one of the last ${k} values.`,
      ),
    };
  }

  /** Builds the anomaly for a key whose reads are staler than `deltaMs` allows. */
  ofTime(key: number, deltaMs: number): Anomaly {
    const { conflicts } = this.#measurements;
    const limit = `; the limit is ${deltaMs} ms`;
    const conflict = conflicts.find((each) => each.key === key - 1);
    return conflict ? this.#conflicting(conflict, limit) : this.#staleRead(this.#longest(key), 1, limit);
  }

  /**
   * Builds the anomaly for a read that missed newer versions. The first `relevant` of those versions are included in
   * the evidence.
   */
  #staleRead(row: number, relevant: number, limit = ''): Anomaly {
    const { versions, ages } = this.#measurements;
    const { steps, positions, begin, call, first, writer, presentSince, versionRead } = versions;
    const key = steps.history.key[row] + 1;
    const newer: number[] = [];
    const end = begin[key + 1];
    const called = positions.call[row];
    for (let v = firstCalledAfter(presentSince[row], call, begin[key], end); v < end && call[v] < called; v++)
      if (first[v] < called) newer.push(v);
    newer.sort((a, b) => first[a] - first[b]);
    const shown = newer.slice(0, relevant);
    const version = versionRead[row];
    const operations = this.#shrink(
      this.#closed([
        row,
        ...shown.flatMap((v) => this.#proofOfPresence(v)),
        ...(version < 0 ? [] : this.#proofOfPresence(version)),
      ]),
      // Fewer operations may still have no valid order, without showing that this read is stale.
      relevant > 1 ? relevant : undefined,
    );
    const read = steps.history.operation(row);
    const suffix = version >= 0 && writer[version] === INITIAL ? ', the initial value' : '';
    return {
      kind: 'stale read',
      ...keyOf(read),
      operations,
      ...explained(
        phrase`${describeRead(read)}${suffix}, although ${this.#missed(newer, shown.length)} already present by then${staleFor(ages.nanoseconds[row], newer.length)}${limit}.`,
      ),
    };
  }

  /** Builds the anomaly for two versions that must each precede the other. */
  #conflicting({ versions: [a, b], nanoseconds }: Conflict, limit = ''): Anomaly {
    const { versions } = this.#measurements;
    const { steps, call, first, last } = versions;
    const { history } = steps;
    const stale = history.operation(this.#rowAt(last[a]));
    const ended = history.operation(this.#rowAt(first[b]));
    // Version B is newer than A because B's write began, or B was still being read, after A was present.
    const position = first[a] < call[b] ? call[b] : last[b];
    const newer = history.operation(this.#rowAt(position));
    const operations = this.#shrink(
      this.#closed([stale.id, ended.id, newer.id, ...this.#proofOfPresence(a)]),
    );
    const reason =
      first[a] < 0
        ? 'the initial value is older than any write'
        : `${this.#name(a)} is older, since it was present before ${clientName(newer)} ${newer.f === 'read' ? 'read' : 'began to write'} ${this.#name(b)}${atTime(newer.callTime)}`;
    const late = Number.isFinite(nanoseconds)
      ? ` The history would be linearizable only if reads had begun ${duration(nanoseconds)} earlier${limit}.`
      : '';
    return {
      kind: 'stale read',
      ...keyOf(stale),
      operations,
      ...explained(
        phrase`${describeRead(stale)}, although ${clientName(ended)}’s ${writeOf(ended, this.#name(b))} had ended${atTime(ended.returnTime)}, and ${reason}.${late}`,
      ),
    };
  }

  /** Describes the values that a read missed, listing the first few. */
  #missed(newer: readonly number[], shown: number): string {
    if (newer.length === 1) return `a newer value, ${this.#name(newer[0])}, was`;
    const names = newer.slice(0, Math.min(shown, MAX_NAMED)).map((v) => this.#name(v));
    const more = newer.length > names.length ? ` and ${newer.length - names.length} more` : '';
    return `${newer.length} newer values (${names.join(', ')}${more}) were`;
  }

  #name(v: number): string {
    const { steps, writer } = this.#measurements.versions;
    return writer[v] === INITIAL ? 'the initial value' : writtenValue(steps.history.operation(writer[v]));
  }

  /** Returns the history row of the stalest read of `key`, measured in elapsed time, or -1 if there are no reads. */
  #longest(key: number): number {
    const { versions, ages } = this.#measurements;
    const { kind, history, length } = versions.steps;
    let longest = -1;
    for (let row = 0; row < length; row++)
      if (
        kind[row] === READ &&
        history.key[row] === key - 1 &&
        (longest < 0 || ages.nanoseconds[row] > ages.nanoseconds[longest])
      )
        longest = row;
    return longest;
  }

  /** Returns the write of a version, and the operation whose return first proved that the version was present. */
  #proofOfPresence(v: number): number[] {
    const { writer, first } = this.#measurements.versions;
    return writer[v] === INITIAL ? [] : [writer[v], this.#rowAt(first[v])];
  }

  #rowAt(position: number): number {
    const { call, return: returned } = this.#measurements.versions.positions;
    // Search backward, because rows are in order of invocation and an operation that returns at this position was
    // usually invoked shortly before.
    for (let row = firstCalledAfter(position, call, 0, call.length) - 1; row >= 0; row--)
      if (call[row] === position || returned[row] === position) return row;
    throw new RangeError(`no operation is called or returns at ${position}`);
  }

  #rowsOf(versions: readonly number[]): number[] {
    const { steps, writer, versionRead } = this.#measurements.versions;
    const selected = new Set(versions);
    const rows = versions.map((v) => writer[v]).filter((row) => row !== INITIAL);
    for (let row = 0; row < steps.length; row++)
      if (steps.kind[row] === READ && selected.has(versionRead[row])) rows.push(row);
    return rows.toSorted((a, b) => a - b);
  }

  #closed(rows: readonly number[]): number[] {
    const { steps, versionRead, writer } = this.#measurements.versions;
    const closed = new Set(rows);
    for (const row of rows) {
      if (steps.kind[row] !== READ) continue;
      const version = versionRead[row];
      // If it is known which write a read saw, the evidence needs only that write. Otherwise, include every write of
      // the value.
      const writers = version < 0 ? writersOf(steps, row) : [writer[version]];
      for (const each of writers) if (each !== INITIAL) closed.add(each);
    }
    return [...closed].toSorted((a, b) => a - b);
  }

  #shrink(rows: readonly number[], behind?: number): readonly number[] {
    const { isBroken, outOfTime } = this.#options;
    return shrink(
      rows,
      (part) => this.#closed(part),
      (part) => isBroken(part, behind),
      outOfTime,
    )[0];
  }
}

function staleFor(nanoseconds: number, versions: number): string {
  if (!Number.isFinite(nanoseconds)) return '';
  return `, ${versions > 1 ? 'the first one ' : 'and had been '}for ${duration(nanoseconds)}`;
}
