/**
 * Filler rows next to the data of a workload, which change in bulk during a test and can be checked at any time. On a
 * small table, a maintenance command finishes before any transaction can overlap it, and pages are never split or emptied.
 *
 * The rows are divided into slices. Each slice has a stored version number, which determines its rows, and one transaction
 * changes both. Every snapshot can therefore be checked by itself, whichever changes have been acknowledged.
 */
import { seeded, type Settings, type SystemContext, type SystemOption, Violation } from 'labrys';

export const ballastOption: SystemOption = {
  about:
    'the number of extra rows next to the workload’s data, which change in bulk and make maintenance take time',
  default: '0',
  choices: ['0', '10000', '100000', '1000000'],
  variations: ['0', '10000', '10000', '100000', '100000'],
};

/** The number of rows in a full slice. The value of a row is its offset in the slice, plus this number for each version. */
export const SLICE = 1000;
/** The number in the key of the first row. All keys have the same length, so a slice is a range of keys. */
export const FIRST = 10_000_000;
/** Successive versions of a slice keep every row, every second row, almost no row, and every row again. */
const STRIDES = [1, 2, 500, 1];
/** The longest time for which rows are changed before a maintenance command, in ms. */
const BEFORE_MS = 700;
/** The longest time for which they are changed during a command, in ms. A command may be unable to keep up with them. */
const DURING_MS = 3000;
/** The pause between two changes during a maintenance command, in ms. */
const PAUSE_MS = 300;
/** The pause between two rewrites of the same rows, in ms. */
const REWRITE_PAUSE_MS = 2;

export const slicesOf = ({ options }: Pick<Settings, 'options'>): number =>
  Number(options['ballast'] ?? 0) / SLICE;

export const fillerKey = (row: number): string => `ballast-${FIRST + row}`;

/** A version of a slice has the rows whose offsets are multiples of this number. */
export const strideOf = (version: number): number => STRIDES[version % STRIDES.length] as number;

const offsetsOf = (version: number): readonly number[] =>
  Array.from({ length: SLICE / strideOf(version) }, (_, i) => i * strideOf(version));

type FillerRow = readonly [key: string, value: number];

export const rowsOf = (slice: number, version: number): readonly FillerRow[] =>
  offsetsOf(version).map((offset) => [fillerKey(slice * SLICE + offset), offset + SLICE * version]);

/** Returns the rows that a version of a slice has, and that the version before it lacked. */
export const rowsAddedBy = (slice: number, version: number): readonly FillerRow[] =>
  rowsOf(slice, version).filter(
    ([, value]) => version === 0 || (value % SLICE) % strideOf(version - 1) !== 0,
  );

/**
 * Throws a {@link Violation} unless a change to `version` has found all rows of the version before it. The change might
 * otherwise remove the evidence of a lost row.
 */
export function requireAllFound(name: string, slice: number, version: number, found: number): void {
  const { length } = offsetsOf(version - 1);
  if (found !== length)
    throw new Violation(
      `a bulk change found ${found} filler rows in slice ${slice} of ${name}, instead of ${length}`,
    );
}

/**
 * Throws a {@link Violation} unless each slice has the rows of its version. Both maps must come from one snapshot.
 *
 * @param stored maps each slice to the number of its rows and the sum of their values
 */
export function requireSlices(
  name: string,
  versions: ReadonlyMap<number, number>,
  stored: ReadonlyMap<number, readonly [count: number, sum: number]>,
): void {
  for (const slice of new Set([...versions.keys(), ...stored.keys()])) {
    const [version = 0, [count, sum] = [0, 0]] = [versions.get(slice), stored.get(slice)];
    const offsets = versions.has(slice) ? offsetsOf(version) : [];
    const expected = offsets.reduce((total, offset) => total + offset + SLICE * version, 0);
    if (count !== offsets.length || sum !== expected)
      throw new Violation(
        `slice ${slice} of ${name} has ${count} filler rows with the sum ${sum}, instead of ${offsets.length} with the sum ${expected}`,
      );
  }
}

/** Rethrows an error that reports wrong data, and ignores any other. */
export function ignoreUnlessViolation(error: unknown): void {
  if (error instanceof Violation || (error as Error).cause instanceof Violation) throw error as Error;
}

/**
 * Changes filler rows just before `command`, and in half of the calls also while it runs, so that it meets dead rows and
 * concurrent changes.
 *
 * @param changeSlice advances one slice to its next version, through a connection that `command` does not use
 * @param rewrite writes a few rows of a slice again, without changing them. In the other half of the calls, it is
 * repeated rapidly while the command runs, so that the command meets many short-lived versions of the same rows.
 */
export async function amidChanges<T>(
  slices: number,
  changeSlice: (slice: number) => Promise<void>,
  { time }: SystemContext,
  command: () => Promise<T>,
  rewrite?: (slice: number) => Promise<unknown>,
): Promise<T> {
  if (slices === 0) return await command();
  const random = seeded(time.now() / 1000);
  let next = random.below(slices);
  const change = (): Promise<void> => changeSlice(next++ % slices).catch(ignoreUnlessViolation);
  const end = time.now() + BEFORE_MS * 1e6;
  for (let i = 0; i < slices && time.now() < end; i++) await change();
  // The long transactions of bulk changes keep dead rows from being removed, which would hide some races.
  const [step, pauseMs] =
    random.fraction() < 0.5
      ? [rewrite && (() => rewrite(next % slices).catch(ignoreUnlessViolation)), REWRITE_PAUSE_MS]
      : [change, PAUSE_MS];
  if (step === undefined) return await command();
  const running = command();
  const ended = running.then(
    () => true,
    () => true,
  );
  const last = time.now() + DURING_MS * 1e6;
  while (time.now() < last && !(await Promise.race([ended, time.sleep(pauseMs).then(() => false)])))
    await step();
  return await running;
}
