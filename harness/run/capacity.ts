/** Decides whether this machine can record and check a test, before its load begins and while it runs. */
import { statfsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { UsageError } from '../errors.ts';
import { divisionOf } from '../judge/in-parts.ts';
import type { PreparedTest } from '../plan/prepare.ts';
import { BYTES_PER_OPERATION } from '../record/long/long-history.ts';
import { formatCount } from '../report/format.ts';
import { keepHeapSmall } from '../support/small-heap.ts';

/** The free bytes on the disk of the results, and in memory. */
export interface Room {
  readonly disk: number;
  readonly memory: number;
}

type Test = Pick<PreparedTest, 'plan' | 'workload'>;

/** A test whose history has fewer bytes is never refused or cut short. */
const MIN_WATCHED_BYTES = 1e6 * BYTES_PER_OPERATION;
/** Events are numbered with 32-bit integers. This leaves room for the final phase. */
const MAX_OPERATIONS = 9e8;
/**
 * What a long test needs after it has been planned, in bytes: the two lines of an operation on the disk, and the memory that
 * does not depend on the length of the test.
 */
const NEEDS = {
  simple: { disk: BYTES_PER_OPERATION, memory: 4e8 },
  transactions: { disk: 500, memory: 7e8 },
};
/** The bytes of memory that each operation adds. The figure for a history that is checked as a whole is that of transactions. */
const MEMORY_PER_OPERATION = { inParts: 10, whole: 500 };
/** A load is stopped when the disk has less room than `bytes` plus this share of the history, for the final phase. */
const RESERVE = { bytes: 2 ** 28, share: 1 / 20 };
const POLL_MS = 2000;

const gigabytes = (bytes: number): string => `${(bytes / 1e9).toFixed(1)} GB`;

const needsOf = ({ workload }: Test) =>
  workload.operationsPerKey && !workload.hasRegisters ? NEEDS.transactions : NEEDS.simple;

const bytesPerOperation = (test: Test): number => needsOf(test).disk;

/** Measures the room for a test whose results go to `folder`, which need not exist yet. */
export function roomIn(folder: string): Room {
  try {
    const { bavail, bsize, blocks } = statfsSync(folder);
    // Some virtual file systems report no size at all.
    return { disk: blocks === 0 ? Infinity : bavail * bsize, memory: process.availableMemory() };
  } catch {
    return dirname(folder) === folder ? { disk: Infinity, memory: Infinity } : roomIn(dirname(folder));
  }
}

/** Returns the most operations that can be checked with this much memory, with the reason and the remedy. */
function checkable(test: Test, memory: number): { most: number; why: string; remedy: string } {
  const { plan, workload } = test;
  const division = divisionOf(plan, workload);
  const options = { ...workload.defaults, ...plan.workload.options };
  const spare = Math.max(0, memory - needsOf(test).memory);
  const whole = spare / MEMORY_PER_OPERATION.whole;
  const room = `${gigabytes(memory)} of memory`;
  const remedy = 'run several shorter tests, as `labrys nightly` does';
  if (division === undefined)
    return { most: whole, why: `the history of ${workload.name} is checked as a whole, in ${room}`, remedy };
  if (spare > 0 && (workload.operationsPerKey?.(options) ?? 0) > whole)
    return {
      most: whole,
      why: `its keys are used for so long that the history must be checked as a whole, in ${room}`,
      remedy: 'replace the keys sooner, as with --with perKey=250',
    };
  const most = spare / MEMORY_PER_OPERATION.inParts;
  return most < MAX_OPERATIONS
    ? { most, why: `the check must remember its keys in ${room}`, remedy }
    : { most: MAX_OPERATIONS, why: 'the events of a history are numbered with 31 bits', remedy };
}

/**
 * Throws a {@link UsageError} that names the remedy if the history of the test would not fit on the disk, or could not
 * be checked. The length of a test at the maximum rate is unknown, so only {@link watchCapacity} limits it.
 */
export function requireCapacity(test: Test, { disk, memory }: Room): void {
  const { perSecond = 0, seconds = 0, operations: selected } = test.plan.phases[0] ?? {};
  const operations = perSecond * seconds;
  const short = MIN_WATCHED_BYTES / bytesPerOperation(test);
  if (operations < short || selected) return;
  const about = `the test would have about ${formatCount(Math.round(operations))} operations`;
  const onDisk = (disk - RESERVE.bytes) / (1 + RESERVE.share) / bytesPerOperation(test);
  const { most, why, remedy } = checkable(test, memory);
  const fitting = Math.max(short, Math.min(onDisk, most));
  if (operations <= fitting) return;
  const shorter = `Use --time ${Math.max(1, Math.floor((0.9 * fitting) / perSecond / 60))}m or a lower --rate`;
  if (onDisk < most) {
    const needed = gigabytes(operations * bytesPerOperation(test) * (1 + RESERVE.share) + RESERVE.bytes);
    const message = `${about}, for which it needs ${needed}, but the disk has only ${gigabytes(disk)} free`;
    throw new UsageError(message, { hint: `${shorter}, or choose another disk with --results.` });
  }
  const message = `${about}, but only ${formatCount(Math.floor(fitting))} can be checked, because ${why}`;
  throw new UsageError(message, { hint: `${shorter}, or ${remedy}.` });
}

/**
 * Returns why a load that has recorded this many bytes must end now, or undefined if it may go on. A long line counts
 * as several operations, because it takes as much memory.
 *
 * @param room the room that is left on the disk, and the memory that was free when the test began
 */
export function whyFull(test: Test, bytes: number, room: Room): string | undefined {
  if (bytes < MIN_WATCHED_BYTES) return undefined;
  if (room.disk < RESERVE.bytes + RESERVE.share * bytes)
    return `the disk has only ${gigabytes(room.disk)} free`;
  const { most, why } = checkable(test, room.memory);
  return bytes / bytesPerOperation(test) > most ? `${why}, which is too little for more` : undefined;
}

/**
 * Calls `onFull` with the reason if a load must end early so that its history can still be checked. It polls on the
 * real clock until the result is disposed.
 */
export function watchCapacity(test: Test, folder: string, onFull: (reason: string) => void): Disposable {
  const { memory } = roomIn(folder);
  const timer = setInterval(() => {
    const { size = 0 } = statSync(join(folder, 'history.jsonl'), { throwIfNoEntry: false }) ?? {};
    if (size < MIN_WATCHED_BYTES) return;
    keepHeapSmall();
    const reason = whyFull(test, size, { ...roomIn(folder), memory });
    if (reason === undefined) return;
    clearInterval(timer);
    onFull(reason);
  }, POLL_MS).unref();
  return { [Symbol.dispose]: () => clearInterval(timer) };
}
