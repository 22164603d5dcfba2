/**
 * Reads a history that is too long to be held in memory. One pass over the file yields its parts for the checkers, a
 * sample for the statistics, and an index with which the report reads the operations that it shows.
 */
import { statSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { readJsonl, type History, type Key } from 'knossos-js';
import { MAX_LATE_ANSWER_NS } from '../../support/error-kinds.ts';
import { lowerBound } from '../../support/lower-bound.ts';
import { withKnownAnnotations, type ReadHistory } from '../annotations.ts';
import { malformed, visitLines } from './lines.ts';
import { Parts, type Division, type Part, type Route } from './parts.ts';
import { Sampler, type Invoked, type Sample, type SampleOptions } from './sample.ts';
import { numbersIn, Spans, textOf } from './spans.ts';

export interface LongHistory {
  readonly path: string;
  /** The number of operations. */
  readonly length: number;
  /** The largest number of operations that were in progress at the same time. */
  readonly concurrency: number;
  readonly keys: Parts['keys'];
  /** The parts, in the order of their first operations. The list is empty if no division was requested. */
  readonly parts: readonly Part[];
  readonly overlap: number;
  /** The position in the file of every {@link INDEXED}-th invocation. */
  readonly index: readonly number[];
  /** For each completion that follows an `info`: the id of its operation, and its position and length in the file. */
  readonly late: readonly (readonly [id: number, at: number, length: number])[];
}

/** A run's history. If `long` is set, `history` is only a sample of it, but the annotations are complete. */
export type RunHistory = ReadHistory & { readonly history: Sample; readonly long?: LongHistory };

export interface ScanOptions extends SampleOptions {
  readonly division?: Division;
  /** The sample has about one operation for this many bytes. By default, that makes {@link SAMPLED} operations. */
  readonly bytesPerSample?: number;
  /** If this signal is aborted, only the beginning of the history is returned. */
  readonly signal?: AbortSignal | undefined;
}

const INDEXED = 256;
const SAMPLED = 300_000;
/** The two lines of an operation on a register take about this many bytes. Other operations take more. */
export const BYTES_PER_OPERATION = 220;
/** A block of this size is still collected with the young objects once it has been converted to a string. */
const BLOCK_BYTES = 2 ** 16;
const BLOCKS_PER_TURN = 64;

interface Open extends Invoked {
  readonly key: Key | undefined;
  readonly route: Route | undefined;
  state: 'pending' | 'unknown' | 'ended';
}

/** A late response is no longer expected once this many further operations have begun, and this much time has passed. */
const FORGOTTEN_AFTER = { operations: 2 ** 16, ns: 20 * MAX_LATE_ANSWER_NS };

/** Forgets the processes that have retired, of which there is one for each unknown outcome. */
function forget(open: Map<number, Open>, operations: number, now: number): void {
  for (const [process, { state, id, time }] of open) {
    const isOld = id + FORGOTTEN_AFTER.operations < operations && time + FORGOTTEN_AFTER.ns < now;
    if (state === 'ended' || (state === 'unknown' && isOld)) open.delete(process);
  }
}

/**
 * Reads the history that Labrys has recorded at `path`, in linear time. The memory that it needs grows with the number
 * of keys and with the duration of the test. Rejects with a `UsageError` or a `MalformedHistory` if
 * the file is not a history in order.
 */
export async function scanHistory(path: string, options: ScanOptions): Promise<RunHistory> {
  const { division, deadlineMs, signal, bytesPerSample = statSync(path).size / SAMPLED } = options;
  const parts = division && new Parts(division);
  const sampler = new Sampler(bytesPerSample / BYTES_PER_OPERATION, options);
  const open = new Map<number, Open>();
  const index: number[] = [];
  const late: [number, number, number][] = [];
  let [count, lineCount, pending, concurrency, last] = [0, 0, 0, 0, -1];
  const blocks = visitLines(path, 0, BLOCK_BYTES, (event, at, length, line) => {
    lineCount++;
    if (event.type === 'mark') {
      if (event.name === 'phase' && event.what === 'final') parts?.close();
      return sampler.annotation(event, at, length);
    }
    if (!(event.index > last)) throw malformed(path, at, `does not have an index above ${last}`);
    last = event.index;
    const { process, type, f, node, key, time } = event;
    const operation = open.get(process);
    if (type === 'invoke') {
      if (operation?.state === 'pending')
        throw malformed(path, at, 'begins a second operation of its process');
      if (count % INDEXED === 0) index.push(at);
      if (count % FORGOTTEN_AFTER.operations === 0) forget(open, count, time - deadlineMs * 1e6);
      const route = parts?.invoke(event, count, at, length, line);
      open.set(process, {
        id: count++,
        f: f as string,
        node,
        key,
        time,
        at,
        length,
        route,
        isKept: false,
        state: 'pending',
      });
      concurrency = Math.max(concurrency, ++pending);
      return;
    }
    if (operation === undefined || operation.state === 'ended')
      throw malformed(path, at, 'completes an operation that is not in progress');
    if (operation.state === 'pending') pending--;
    else late.push([operation.id, at, length]);
    operation.state = type === 'info' ? 'unknown' : 'ended';
    parts?.add(operation.route as Route, at, length, line);
    if (type === 'ok') parts?.succeeded(operation.key);
    sampler.completion(operation, event, at, length);
  });
  let step = blocks.next();
  for (let turn = 1; !step.done; turn++) {
    if (turn % BLOCKS_PER_TURN === 0) await setImmediate();
    step = signal?.aborted ? blocks.return(0) : blocks.next();
  }
  for (const operation of open.values()) if (operation.state === 'pending') sampler.keep(operation);
  const { lines, origin, weights } = sampler.finish();
  const { history, annotations } = withKnownAnnotations(readJsonl(textOf(path, lines), path));
  const { keys = { invoked: 0, ok: 0 } } = parts ?? {};
  const overlap = division?.overlap ?? 0;
  return {
    history: { ...history, origin, weights },
    annotations,
    ...(step.value > 0 && { torn: { line: lineCount + 1, bytes: step.value } }),
    long: { path, length: count, concurrency, keys, parts: parts?.finish() ?? [], overlap, index, late },
  };
}

/**
 * Reads the operations whose ids lie in the given ranges, each of which excludes its `end`. The ranges must be in
 * ascending order and must not overlap. The result's `origin` has the ids. The time depends on how many events were
 * recorded while these operations were in progress, and not on the length of the history.
 */
export function readOperations(
  { path, index, late }: LongHistory,
  ranges: readonly (readonly [first: number, end: number])[],
): History {
  const [lines, ids] = [new Spans(), new Spans()];
  for (const [first, end] of ranges) ids.add(first, end - first);
  const origin = numbersIn(ids.packed());
  /** The processes whose pending operation is wanted. */
  const open = new Set<number>();
  // A pass begins at an entry of the index, and goes on for as long as no later entry would be a shortcut.
  for (let next = 0; next < origin.length;) {
    const entry = Math.floor((origin[next] as number) / INDEXED);
    let id = entry * INDEXED;
    const pass = visitLines(path, index[entry] as number, BLOCK_BYTES / 2, (event, at, length) => {
      if (event.type === 'mark') return;
      if (event.type === 'invoke' ? id++ !== origin[next] : !open.delete(event.process)) return;
      lines.add(at, length);
      if (event.type !== 'invoke') return;
      open.add(event.process);
      next++;
    });
    const isFar = (): boolean => open.size === 0 && (origin[next] ?? Infinity) >= id + INDEXED;
    let isAtEnd = true;
    for (const _ of pass) if (!(isAtEnd = !isFar())) break;
    if (isAtEnd) break;
  }
  for (const [id, at, length] of late) if (origin[rowIn({ origin }, id)] === id) lines.add(at, length);
  return { ...readJsonl(textOf(path, lines.packed().sort()), path).history, origin };
}

/** Returns the row of an operation in a history that may be a selection from a longer one. */
export const rowIn = ({ origin }: Pick<History, 'origin'>, id: number): number =>
  origin ? lowerBound(0, origin.length, (row) => (origin[row] as number) < id) : id;
