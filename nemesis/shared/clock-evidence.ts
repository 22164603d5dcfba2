import type { Evidence } from '../../harness/fault.ts';
import type { ClockName, ClockReading, Skew, Node } from '../../harness/runtime.ts';
import type { Time } from '../../harness/time.ts';
import { confirmed, indeterminate } from './evidence.ts';

/**
 * The tolerance for a clock's offset. Readings are accurate to a few microseconds, or a few tens of microseconds on a
 * busy machine.
 */
export const CLOSE_MS = 1;
/** The tolerance for a clock's rate, which is measured over {@link APART_MS}. */
const CLOSE_RATE = 0.01;
const APART_MS = 50;
/**
 * The maximum number of times that the clocks are measured. The measurement is retried if the result is unexpected,
 * because a newly started process sees the skew only after a few milliseconds.
 */
const MEASUREMENTS = 3;
/**
 * The maximum number of times that a strobing clock is read. Such a clock alternates between two times, so the
 * intervals between readings are chosen independently of its period.
 */
const READINGS = 20;

/** A change to a clock, together with the readings taken before the change. */
export interface Change {
  readonly clock: ClockName;
  readonly skew: Skew;
  readonly before: readonly Read[];
}

/** Checks that every process on the given nodes reads the skewed time. */
export async function evidenceOfSkew(
  time: Time,
  nodes: readonly Node[],
  { clock, skew, before }: Change,
): Promise<Evidence> {
  if (skew.strobe !== undefined) return evidenceOfStrobe(time, nodes, clock, skew.strobe);
  const { offsetMs, jumpMs = 0, rate = 1 } = skew;
  /**
   * Returns the offsets that a process's clock may have had before it jumped. If the process started after the jump,
   * there is no reading from before the jump. Its offset may then have been inherited from any process on the same
   * node.
   */
  const basesOf = ({ node, process }: Measured): readonly number[] => {
    if (offsetMs !== undefined) return [offsetMs];
    const onNode = before.filter((old) => old.node === node);
    const same = onNode.find(({ reading }) => reading.process === process);
    return same
      ? [same.reading[clock].offsetMs]
      : [0, ...onNode.map(({ reading }) => reading[clock].offsetMs)];
  };
  const isWrong = (one: Measured): boolean =>
    !isRate(one, rate) ||
    (rate === 1 && basesOf(one).every((base) => Math.abs(one.offsetMs - base - jumpMs) > CLOSE_MS));
  return evidenceOfClocks(time, nodes, clock, isWrong, (one) => said(one, clock, rate === 1));
}

/**
 * Checks that every process reads the correct time again. A monotonic clock may stay ahead, but it must run at normal
 * speed.
 */
export async function evidenceOfTruth(
  time: Time,
  nodes: readonly Node[],
  clock: ClockName,
): Promise<Evidence> {
  const isWrong = (one: Measured): boolean =>
    !isRate(one, 1) || (clock === 'wall' ? Math.abs(one.offsetMs) > CLOSE_MS : one.offsetMs < -CLOSE_MS);
  return evidenceOfClocks(time, nodes, clock, isWrong, (one) =>
    clock === 'wall'
      ? said(one, clock, true)
      : `the monotonic clock of ${one.process} runs at ${one.rate.toFixed(3)} × normal speed, with a remaining offset of ${signed(one.offsetMs)}`,
  );
}

/** Measures the clocks until none of them is wrong, up to {@link MEASUREMENTS} times. */
async function evidenceOfClocks(
  time: Time,
  nodes: readonly Node[],
  clock: ClockName,
  isWrong: (one: Measured) => boolean,
  tell: (one: Measured) => string,
): Promise<Evidence> {
  let earlier: readonly Measured[] = [];
  for (let number = 1; ; number++) {
    const all = await measure(time, nodes, clock);
    // A server that keeps forking always has a process that has just started, so leave those out when repeating.
    const isOld = (one: Measured): boolean =>
      earlier.some(({ node, process }) => node === one.node && process === one.process);
    const seen = all.filter(
      (one) => isOld(one) || !all.some((other) => other.node === one.node && isOld(other)),
    );
    const wrong = seen.filter(isWrong);
    if (wrong.length === 0 || number === MEASUREMENTS) return verdict(nodes, seen, wrong, tell);
    earlier = all;
  }
}

/** The offset and rate of one process's clock, computed from two readings. */
interface Measured {
  readonly node: string;
  readonly process: string;
  readonly offsetMs: number;
  /** The number of seconds that the clock advances per real second. */
  readonly rate: number;
}

/** Reads the clock of every process twice. Processes that existed for only one of the two readings are omitted. */
async function measure(time: Time, nodes: readonly Node[], clock: ClockName): Promise<readonly Measured[]> {
  const first = await readClocks(nodes);
  await time.sleep(APART_MS);
  const second = await readClocks(nodes);
  return second.flatMap(({ node, reading }) => {
    const before = first.find((one) => one.node === node && one.reading.process === reading.process)?.reading;
    if (before === undefined) return [];
    const { offsetMs, atMs } = reading[clock];
    const gained = offsetMs - before[clock].offsetMs;
    return [{ node, process: reading.process, offsetMs, rate: 1 + gained / (atMs - before[clock].atMs) }];
  });
}

/**
 * Checks that every process sees its clock alternate between two times. Processes that start or exit during the check,
 * such as PostgreSQL's backends, are omitted because they may not be read often enough to show both times.
 */
async function evidenceOfStrobe(
  time: Time,
  nodes: readonly Node[],
  clock: ClockName,
  { everyMs: intervalMs, byMs }: NonNullable<Skew['strobe']>,
): Promise<Evidence> {
  let seen = new Map<string, { node: string; process: string; here: boolean; there: boolean }>();
  for (let look = 0; look < READINGS; look++) {
    const before = seen;
    seen = new Map();
    for (const { node, reading } of await readClocks(nodes)) {
      const id = `${node} ${reading.process}`;
      const one = look === 0 ? { node, process: reading.process, here: false, there: false } : before.get(id);
      if (one === undefined) continue;
      const { offsetMs } = reading[clock];
      one.here ||= Math.abs(offsetMs) <= CLOSE_MS;
      one.there ||= Math.abs(offsetMs - byMs) <= CLOSE_MS;
      seen.set(id, one);
    }
    if ([...seen.values()].every(({ here, there }) => here && there)) break;
    await time.sleep(intervalMs * (0.3 + 0.0618 * look));
  }
  const all = [...seen.values()];
  const wrong = all.filter(({ here, there }) => !here || !there);
  return verdict(nodes, all, wrong, ({ process, here, there }) =>
    here && there
      ? `the clock of ${process} alternates between the correct time and an offset of ${signed(byMs)}`
      : `${process} ${here ? `never saw an offset of ${signed(byMs)}` : 'never saw the correct time'}`,
  );
}

/**
 * Converts the clock measurements into the result of the probe. The message describes the clock of the first process in
 * detail, and gives only the number of other processes.
 */
function verdict<One extends { readonly node: string }>(
  nodes: readonly Node[],
  seen: readonly One[],
  wrong: readonly One[],
  tell: (one: One) => string,
): Evidence {
  const unread = nodes.filter(({ name }) => !seen.some(({ node }) => node === name)).map(({ name }) => name);
  if (unread.length > 0)
    return indeterminate(`${unread.join(' ')}: the clock could not be read in any process`);
  const told = (some: readonly One[]): string => {
    const [first, ...others] = some as [One, ...One[]];
    const more = others.length > 0 ? `; likewise for ${others.length} more` : '';
    return `${first.node}: ${tell(first)}${more}`;
  };
  return wrong.length > 0 ? indeterminate(told(wrong)) : confirmed(told(seen));
}

/** A reading of one process's clocks, together with the name of its node. */
export interface Read {
  readonly node: string;
  readonly reading: ClockReading;
}

export async function readClocks(nodes: readonly Node[]): Promise<readonly Read[]> {
  const readings = await Promise.all(
    nodes.map(async ({ name, clock }) =>
      ((await clock?.read()) ?? []).map((reading) => ({ node: name, reading })),
    ),
  );
  return readings.flat();
}

function said({ process, offsetMs, rate }: Measured, clock: ClockName, offset: boolean): string {
  return offset
    ? `the ${clock} clock of ${process} has an offset of ${signed(offsetMs)}`
    : `the ${clock} clock of ${process} runs at ${rate.toFixed(3)} × normal speed, with a current offset of ${signed(offsetMs)}`;
}

const isRate = ({ rate }: Measured, wanted: number): boolean =>
  Math.abs(rate - wanted) <= CLOSE_RATE * Math.max(1, wanted);
const signed = (ms: number): string => `${ms < 0 ? '−' : '+'}${Math.abs(ms).toFixed(1)} ms`;

/** Returns the reason why a clock must not be skewed on one of the nodes. See {@link NodeClock.whyNotSkewed}. */
export async function whyNotSkewed(nodes: readonly Node[], clock: ClockName): Promise<string | undefined> {
  const reasons = await Promise.all(nodes.map(async (node) => await node.clock?.whyNotSkewed?.(clock)));
  const at = reasons.findIndex((reason) => reason !== undefined);
  return at < 0 ? undefined : `on ${nodes[at]?.name}, ${reasons[at]}`;
}
