import * as fc from 'fast-check';
import type { CheckContext, Checker, Verdict } from '../checker.ts';
import type { History, HistoryEvent, Operation, Outcome } from '../history.ts';
import { tabulate } from '../history/tabulate.ts';

export interface DrawnOperation {
  readonly f: string;
  readonly input?: unknown;
  readonly output?: unknown;
  /** The outcome of the operation. By default it is chosen at random, and is usually `ok`. */
  readonly outcome?: Outcome;
}

const CONTEXT: CheckContext = { deadline: Infinity, now: () => 0, memoryBytes: 2 ** 30 };

export const verdictOn = (checker: Checker, history: History, defersMap = false): Verdict =>
  checker.check(history, { ...CONTEXT, defersMap }) as Verdict;

/**
 * Generates histories in which the given operations are called in order and overlap at random. Each operation has its
 * own client.
 */
export function historiesOf(operations: fc.Arbitrary<readonly DrawnOperation[]>): fc.Arbitrary<History> {
  const fate = fc.record({
    overlaps: fc.constantFrom(0, 0, 1, 2, 5),
    outcome: fc.constantFrom<Outcome>('ok', 'ok', 'ok', 'ok', 'ok', 'ok', 'info', 'fail'),
  });
  return fc.tuple(operations, fc.array(fate, { minLength: 12, maxLength: 12 })).map(([drawn, fates]) => {
    const events = drawn.flatMap(({ f, input, output, outcome }, process): Omit<HistoryEvent, 'index'>[] => {
      const type = outcome ?? fates[process].outcome;
      const time = 100 * (process + (outcome ? 0 : fates[process].overlaps)) + process + 1;
      return [
        { process, f, type: 'invoke', time: 100 * process, value: input },
        { process, f, type, time, ...(type === 'ok' && { value: output }) },
      ];
    });
    return tabulate(events.toSorted((a, b) => a.time - b.time).map((event, index) => ({ ...event, index })))
      .history;
  });
}

/**
 * Decides by brute force whether there is a legal order of all successful operations and any subset of the operations
 * with unknown outcomes. `step` returns the next state, or `undefined` if the operation is impossible.
 */
export function hasLegalOrder<State>(
  operations: Iterable<Operation>,
  state: State,
  step: (state: State, operation: Operation) => State | undefined,
  inRealTime: boolean = true,
): boolean {
  const left = [...operations].filter(({ outcome }) => outcome !== 'fail');
  if (left.every(({ outcome }) => outcome === 'info')) return true;
  return left.some((operation) => {
    if (inRealTime && left.some((other) => other.return < operation.call)) return false;
    const next = step(state, operation);
    const others = left.filter((other) => other !== operation);
    return next !== undefined && hasLegalOrder(others, next, step, inRealTime);
  });
}

/**
 * Returns prefixes of the history: one that ends at each successful return, and finally the whole history. In each
 * prefix, the operations that were still in progress have an unknown outcome.
 */
export function prefixesOf(operations: Iterable<Operation>): Operation[][] {
  const all = [...operations];
  const ends = [...all.flatMap((each) => (each.outcome === 'ok' ? each.return : [])), Infinity];
  return ends.map((end) =>
    all.flatMap((each): Operation | [] => {
      if (each.call > end) return [];
      return each.outcome === 'ok' && each.return > end
        ? { ...each, outcome: 'info', output: undefined, return: Infinity }
        : each;
    }),
  );
}
