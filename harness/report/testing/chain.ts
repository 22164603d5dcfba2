import { causal, tabulate, type HistoryEvent, type Mark, type Verdict } from 'knossos-js';
import type { Plan } from '../../record/plan.ts';
import type { Result, ShownOperation } from '../../record/result.ts';

/** A read or write that a session performs on a node. */
export type SessionOperation = readonly [
  session: number,
  node: string,
  f: 'read' | 'write',
  key: string,
  value: unknown,
];

/**
 * A violation of causal consistency. A write to x leads to a write to y, and another session sees the write to y but
 * not the write to x.
 */
export const MISSED_CAUSE: readonly SessionOperation[] = [
  [0, 'n1', 'write', 'x', 1],
  [1, 'n2', 'read', 'x', 1],
  [1, 'n2', 'write', 'y', 2],
  [3, 'n1', 'write', 'z', 3],
  [2, 'n2', 'read', 'y', 2],
  [2, 'n3', 'read', 'x', null],
];

/**
 * Converts operations to history events. Each operation takes 10 ms, and begins exactly when the previous operation
 * returns.
 */
export function eventsOf(operations: readonly SessionOperation[]): HistoryEvent[] {
  return operations.flatMap(([session, node, f, key, value], i): HistoryEvent[] => {
    const both = { process: session, f, key };
    return [
      {
        ...both,
        index: 2 * i,
        time: i * 1e7,
        type: 'invoke',
        session,
        node,
        ...(f === 'write' && { value }),
      },
      { ...both, index: 2 * i + 1, time: (i + 1) * 1e7, type: 'ok', ...(f === 'read' && { value }) },
    ];
  });
}

/**
 * Returns a run that is based on `sample`, in which the given operations happen during a partition and are checked for
 * causal consistency.
 */
export function causalRun(
  sample: { readonly plan: Plan; readonly result: Result },
  operations: readonly SessionOperation[],
): { readonly plan: Plan; readonly result: Result; readonly events: readonly (HistoryEvent | Mark)[] } {
  const events = eventsOf(operations);
  const { history } = tabulate(events);
  const verdict = causal().check(history, { deadline: Infinity, now: () => 0, memoryBytes: 1e9 }) as Verdict;
  const [anomaly] = verdict.anomalies;
  const shown = anomaly?.operations.map((id): ShownOperation => {
    const { process, node, f, key, input, output, outcome, callTime, returnTime } = history.operation(id);
    return {
      id,
      process,
      node,
      f,
      key,
      input,
      output,
      outcome,
      call: callTime / 1e9,
      return: returnTime / 1e9,
    };
  });
  const faults = [{ name: 'partition', what: 'n3 | n1 n2', nodes: ['n3'], from: 0.005 }];
  return {
    plan: sample.plan,
    events,
    result: {
      ...sample.result,
      checks: [verdict],
      ...(anomaly &&
        shown && {
          verdict: 'violation',
          sentence: anomaly.summary ?? '',
          statement: [anomaly.summary ?? ''],
          counterexample: { checker: 'causal', anomaly, operations: shown, faults },
        }),
    },
  };
}
