import type { History, Key } from 'knossos-js';
import { FAIL, OK } from 'knossos-js/results';
import { usedKeys, writtenKeys } from '../record/used-keys.ts';
import { ErrorCounts } from './coverage.ts';

/** What the final phase has seen of the state in which the system ends. */
export interface EndState {
  /** The number of keys that it asked about. */
  readonly keys: number;
  /** Those of which no read succeeded. For a key that is not read, such as a queue, any operation counts. */
  readonly unanswered: readonly string[];
  /** The commonest error on `unanswered` keys. */
  readonly error?: string;
  /** The number of keys that earlier operations may have changed. */
  readonly written: number;
  /** How many of those it did not ask about. It is 0 if an operation without a key succeeded, which may have returned them all. */
  readonly leftOut: number;
}

/**
 * Takes time in proportion to the size of the history.
 *
 * @param reads the names of the operations without side effects.
 * @param since when the final phase began, in ns. `Infinity` if there was none.
 */
export function endStateOf(history: History, reads: readonly string[], since: number): EndState {
  const { length, names, f, outcome, callTime } = history;
  const isDeclaredRead = names.map((name) => reads.includes(name));
  const written = new Set<Key | undefined>();
  let id = 0;
  for (; id < length && (callTime[id] as number) < since; id++) {
    if (outcome[id] === FAIL || isDeclaredRead[f[id] as number]) continue;
    const key = history.keys[history.key[id] as number];
    if (key !== undefined && written.has(key)) continue;
    for (const one of writtenKeys(key, history.operation(id).input)) written.add(one);
  }

  const asked = new Map<Key | undefined, { read?: boolean; other?: boolean; readonly failed: number[] }>();
  for (; id < length; id++) {
    const { key, input } = history.operation(id);
    const kind = isDeclaredRead[f[id] as number] || writtenKeys(key, input).length === 0 ? 'read' : 'other';
    for (const one of usedKeys(key, input)) {
      const answers = asked.get(one) ?? { failed: [] };
      asked.set(one, answers);
      answers[kind] ||= outcome[id] === OK;
      if (outcome[id] !== OK) answers.failed.push(id);
    }
  }
  const isSilent = asked.values().every(({ read, other }) => !read && !other);
  // A key that the final phase was the first to write had nothing to lose.
  const unanswered = [...asked].filter(
    ([key, { read, other }]) => !(read ?? (other || !(isSilent || written.has(key)))),
  );
  const errors = new ErrorCounts(history);
  for (const [, { failed }] of unanswered) for (const one of failed) errors.add(one);
  const whole = asked.get(undefined);
  const isAllSeen = whole?.read || whole?.other || (written.has(undefined) && asked.size > 0);
  return {
    keys: asked.size,
    unanswered: unanswered.map(([key]) => String(key ?? '')),
    ...errors.commonest(),
    written: written.size,
    leftOut: isAllSeen ? 0 : [...written].filter((key) => !asked.has(key)).length,
  };
}
