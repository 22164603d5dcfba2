import { minimize } from './minimize.ts';

/**
 * A reduced version of a run. It lists the numbers of the faults and operations to keep, and says how many clients
 * and which forms of operations to use.
 */
export interface Reduced {
  readonly faults: readonly number[];
  readonly operations: readonly number[];
  readonly clients: number;
  readonly forms?: readonly string[] | undefined;
}

/** Tests whether a reduced version of the run still reproduces the violation. */
export type Shows = (reduced: Reduced) => Promise<boolean>;

/**
 * Returns a version of `shows` that runs each reduced test only once. {@link reduce} asks about some tests repeatedly,
 * because it makes passes until nothing more can be removed.
 */
export function memoized(shows: Shows): Shows {
  const outcomes = new Map<string, boolean>();
  return async (reduced) => {
    const key = JSON.stringify([reduced.faults, reduced.operations, reduced.clients, reduced.forms]);
    const outcome = outcomes.get(key) ?? (await shows(reduced));
    outcomes.set(key, outcome);
    return outcome;
  };
}

/**
 * Removes the operations that follow the end of the counterexample. `suspects` lists the counterexample's operations.
 */
export function untilViolation(run: Reduced, suspects: readonly number[]): Reduced {
  const last = Math.max(-1, ...suspects);
  return { ...run, operations: run.operations.filter((number) => number <= last) };
}

/**
 * Finds the fewest faults, operations, forms and clients that still reproduce a violation. No single fault or operation can be
 * removed from the result. The result is deterministic as long as `shows` is.
 *
 * @param suspects the operations in the counterexample. If they are enough to reproduce the violation, most other
 * operations do not need to be tried.
 *
 * @param onProgress called with each smaller run that reproduces the violation.
 */
export async function reduce(
  run: Reduced,
  suspects: readonly number[],
  shows: Shows,
  onProgress: (reduced: Reduced) => void = () => {},
): Promise<Reduced> {
  let current = run;
  const attempt = async (change: Partial<Reduced>): Promise<boolean> => {
    const next = { ...current, ...change };
    if (!(await shows(next))) return false;
    current = next;
    onProgress(next);
    return true;
  };
  const trySuspects = async (): Promise<void> => {
    if (suspects.length < current.operations.length) await attempt({ operations: suspects });
  };
  const beginning = untilViolation(run, suspects);
  if (beginning.operations.length < run.operations.length) await attempt(beginning);
  for (let before: Reduced | undefined; before !== current;) {
    before = current;
    // Without one form, operations choose differently among the others, so try this while there are many operations.
    await minimize(current.forms ?? [], (forms) => attempt({ forms }));
    // Reduce the number of clients next. Doing so reassigns operations to different clients, and the violation is most
    // likely to survive the reassignment while the run still has many operations.
    for (let clients = 1; clients < current.clients; clients = Math.ceil(clients * 1.2))
      if (await attempt({ clients })) break;
    // Try the counterexample's operations alone first. If they reproduce the violation, the attempts to remove faults
    // run with almost no load. If not, try them again afterward, when fewer faults interfere with them.
    await trySuspects();
    await minimize(current.faults, (faults) => attempt({ faults }));
    await trySuspects();
    await minimize(current.operations, (operations) => attempt({ operations }));
  }
  return current;
}
