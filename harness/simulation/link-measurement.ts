import type { LinkMeasurement, PacketTrain } from '../runtime.ts';
import type { SimulatedLink } from './link.ts';
import type { LinkContext } from './context.ts';

/**
 * How often {@link holdConnection} sends a packet while it tests a connection. Suppose that a fault resets the
 * connection on one packet in twenty. At this rate, a test that lasts 0.8 s then misses the fault only once in 28,000
 * attempts.
 */
const PACKET_INTERVAL_MS = 4;
const PACKET_BYTES = 100;
/** The combined size of an IPv4 header and a UDP header, in bytes. */
const UDP_HEADERS = 28;

type Clock = Pick<LinkContext, 'now' | 'after'>;
type Path = Pick<SimulatedLink, 'path' | 'carries'>;

/**
 * Sends a series of datagrams over a link and measures what arrives. Only the effects of faults are included. The
 * link's normal random behavior ({@link NetworkConditions}) is ignored, because it is the same with or without a fault.
 * As on a real network, the measurement ends when all datagrams have arrived, or when the train's `waitMs` has passed.
 */
export async function measureLink(context: Clock, link: Path, train: PacketTrain): Promise<LinkMeasurement> {
  const { count, intervalMs, bytes, waitMs } = train;
  const arrivals: { readonly number: number; readonly at: number }[] = [];
  const delays = new Map<number, number>();
  let [corrupted, duplicated] = [0, 0];
  const began = context.now;
  const ended = Promise.withResolvers<void>();
  for (let number = 0; number < count; number++) {
    context.after(number * intervalMs, () => {
      const sent = context.now;
      const {
        lost,
        corrupted: damaged,
        copies,
        delayMs: lateMs,
      } = link.path.transmit(sent, bytes + UDP_HEADERS);
      if (lost || !link.carries) return;
      if (damaged) return void corrupted++;
      context.after(lateMs, () => {
        if (context.now > began + count * intervalMs + waitMs) return;
        duplicated += copies - 1;
        arrivals.push({ number, at: context.now });
        delays.set(number, context.now - sent);
        if (arrivals.length === count) ended.resolve();
      });
    });
  }
  context.after(count * intervalMs + waitMs, ended.resolve);
  await ended.promise;
  let [reordered, latest] = [0, -1];
  for (const { number } of arrivals) {
    if (number < latest) reordered++;
    latest = Math.max(latest, number);
  }
  const delaysMs = [...delays].toSorted(([a], [b]) => a - b).map(([, ms]) => ms);
  return {
    sent: count,
    arrived: arrivals.length,
    duplicated,
    corrupted,
    reordered,
    delaysMs,
  };
}

/**
 * Keeps a connection busy for `ms` milliseconds, and reports whether it survived, was reset or stopped delivering data.
 */
export async function holdConnection(
  context: Clock,
  link: Path,
  ms: number,
): Promise<'held' | 'reset' | 'silent'> {
  for (const end = context.now + ms; context.now < end; await sleep(context, PACKET_INTERVAL_MS)) {
    if (!link.carries) return 'silent';
    if (link.path.transmit(context.now, PACKET_BYTES).resetsConnection) return 'reset';
  }
  return 'held';
}

const sleep = (context: Clock, ms: number): Promise<void> => new Promise((wake) => context.after(ms, wake));
