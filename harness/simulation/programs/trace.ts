import { crc32 } from 'node:zlib';

/** The trace ends after this many events, or after this much virtual time. */
const MAX_EVENTS = 1000;
const MAX_MS = 10_000;
/** So many characters of each packet or line are kept, and shown around a difference. */
const KEPT = 2000;
const SHOWN = 30;

interface TracedEvent {
  /** In virtual ms. */
  readonly at: number;
  readonly what: string;
  readonly content: string;
}

/** The beginning of a simulated run: its connections, packets, writes to files, output, starts and ends. */
export class Trace {
  readonly #events: TracedEvent[] = [];
  readonly #completed = Promise.withResolvers<void>();
  #isComplete = false;

  /** Resolves when it takes no more events. */
  get completed(): Promise<void> {
    return this.#completed.promise;
  }

  get isEmpty(): boolean {
    return this.#events.length === 0;
  }

  add(at: number, what: string, data: Uint8Array | string = ''): void {
    if (this.#isComplete) return;
    if (this.#events.length === MAX_EVENTS || at > MAX_MS) return this.end();
    const text =
      typeof data === 'string' ? data.slice(0, KEPT) : Buffer.from(data.subarray(0, KEPT)).toString('latin1');
    this.#events.push({ at, what, content: data.length > KEPT ? `${text}… CRC ${crc32(data)}` : text });
  }

  /** Take no more events. Call it before anything outside of the simulation interferes. */
  end(): void {
    this.#isComplete = true;
    this.#completed.resolve();
  }

  /** The first event in which two runs differ, in words. Undefined if they are equal as far as both go. */
  firstDifference(other: Trace): string | undefined {
    for (const [i, first] of this.#events.slice(0, other.#events.length).entries()) {
      const second = other.#events[i] as TracedEvent;
      if (first.at === second.at && first.what === second.what && first.content === second.content) continue;
      let same = 0;
      while (same < first.content.length && first.content[same] === second.content[same]) same++;
      const from = Math.max(0, same - SHOWN);
      const describe = ({ at, what, content }: TracedEvent): string =>
        `${what}${content && ` ${JSON.stringify(content.slice(from, same + SHOWN))}`} at ${(at / 1000).toFixed(6)} s`;
      return `Event ${i + 1} differs: in one run ${describe(first)}, in the other ${describe(second)}.`;
    }
    return undefined;
  }
}
