import type { History } from '../../history.ts';
import { NEVER } from '../../history/table.ts';

/**
 * The invocations and returns of a history, numbered in chronological order. These numbers, called positions, are
 * nearly consecutive, so they can be used as array indexes.
 */
export interface Positions {
  readonly call: Int32Array;
  readonly return: Int32Array;
  /** The highest position of any invocation or return. */
  readonly last: number;
}

type Events = Pick<History, 'length' | 'call' | 'return'>;

/**
 * Returns dense positions for a history's invocations and returns. It uses the history's own event indexes if they are
 * already dense, as they are in a complete history, and renumbers them otherwise.
 */
export function densePositions(history: Events): Positions {
  const { length, call, return: returned } = history;
  let last = -1;
  for (let i = 0; i < length; i++) {
    const c = call[i];
    const r = returned[i];
    if (c > last) last = c;
    if (r !== NEVER && r > last) last = r;
  }
  if (last < 4 * length + 1024) return { call, return: returned, last };
  if (last < 512 * length) return byCounting(history, last);
  // Pack each position into the high half of a 64-bit integer and its event into the low half, because sorting without
  // a comparator is ten times faster.
  const events = new BigUint64Array(2 * length);
  const halves = new Int32Array(events.buffer);
  const low = new Int32Array(BigUint64Array.of(1n).buffer).indexOf(1);
  for (let event = 0; event < 2 * length; event++) {
    halves[2 * event + low] = event;
    halves[2 * event + 1 - low] = (event % 2 === 0 ? call : returned)[event >> 1];
  }
  events.sort();
  const dense = [new Int32Array(length), new Int32Array(length).fill(NEVER)];
  let position = 0;
  for (; position < 2 * length && halves[2 * position + 1 - low] !== NEVER; position++) {
    const event = halves[2 * position + low];
    dense[event % 2][event >> 1] = position;
  }
  return { call: dense[0], return: dense[1], last: position - 1 };
}

/** Numbers each event by counting the earlier ones in a bit set, which is faster than sorting unless they are very sparse. */
function byCounting({ length, call, return: returned }: Events, last: number): Positions {
  const bits = new Int32Array((last >> 5) + 1);
  for (let i = 0; i < length; i++) {
    bits[call[i] >> 5] |= 1 << call[i];
    if (returned[i] !== NEVER) bits[returned[i] >> 5] |= 1 << returned[i];
  }
  const before = new Int32Array(bits.length + 1);
  for (let word = 0; word < bits.length; word++) before[word + 1] = before[word] + countBits(bits[word]);
  const numbered = (events: Int32Array): Int32Array => {
    const positions = new Int32Array(length);
    for (let i = 0; i < length; i++) {
      const event = events[i];
      positions[i] =
        event === NEVER ? NEVER : before[event >> 5] + countBits(bits[event >> 5] & ~(-1 << event));
    }
    return positions;
  };
  return { call: numbered(call), return: numbered(returned), last: before[bits.length] - 1 };
}

function countBits(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0;
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

/**
 * Maps each event position to the operation that is invoked or returns there. The entry is −1 if there is no such
 * operation, or if `matters` excludes it.
 */
export function rowsAt(at: Positions, length: number, matters: (row: number) => boolean): Int32Array {
  const rows = new Int32Array(at.last + 1).fill(-1);
  for (let i = 0; i < length; i++) {
    if (!matters(i)) continue;
    rows[at.call[i]] = i;
    if (at.return[i] !== NEVER) rows[at.return[i]] = i;
  }
  return rows;
}
