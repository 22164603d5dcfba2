import { minimize } from './minimize.ts';

/** What is left of a run: the numbers of its faults and operations, and the number of its clients. */
export interface Reduced {
  readonly faults: readonly number[];
  readonly operations: readonly number[];
  readonly clients: number;
}

/** Decides whether a run that is reduced in this way still shows the violation. */
export type Shows = (reduced: Reduced) => Promise<boolean>;

/**
 * Find the fewest faults, operations and clients that still show a violation. No single fault or operation can be omitted
 * from the result. With the same answers of `shows`, the result is the same.
 *
 * @param suspects the operations of the counterexample. If they suffice, most others need not be tried.
 * @param onProgress called with each smaller run that shows the violation.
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
  const last = Math.max(-1, ...suspects);
  const first = current.operations.filter((number) => number <= last);
  if (first.length < current.operations.length) await attempt({ operations: first });
  for (let before: Reduced | undefined; before !== current;) {
    before = current;
    // Other operations then meet other clients, which a long run survives most often, so this comes first.
    for (let clients = 1; clients < current.clients; clients = Math.ceil(clients * 1.2))
      if (await attempt({ clients })) break;
    await minimize(current.faults, (faults) => attempt({ faults }));
    if (suspects.length < current.operations.length) await attempt({ operations: suspects });
    await minimize(current.operations, (operations) => attempt({ operations }));
  }
  return current;
}
