import type { History, Key } from '../history.ts';
import { INFO } from '../history/outcome-codes.ts';
import { canonical, FALSE } from '../history/values.ts';
import { stepsIn } from '../forms.ts';

interface CasOperation {
  readonly id: number;
  readonly expected: string;
  readonly written: string;
}

/**
 * Finds the compare-and-sets that must have succeeded even though their outcome is unknown. That is the case if a read
 * returned the new value and no other operation wrote it. Such an operation must also have found its expected value,
 * which is as informative as a read. Without this inference, a compare-and-set from 1 to 2 could explain a read of 2 in
 * a history that never wrote 1.
 *
 * An operation is excluded if its process continued afterward, because it may have taken effect after the process's
 * later operations.
 */
export function confirmedCas(history: History): ReadonlySet<number> {
  const { f, outcome, names, length, process } = history;
  const isCas = names.map((name) => name === 'cas');
  if (!isCas.includes(true)) return new Set();
  const unknown = new Set<number>();
  const processesWithLater = new Set<number>();
  for (let row = length - 1; row >= 0; row--) {
    if (outcome[row] === INFO && isCas[f[row]] && !processesWithLater.has(process[row])) unknown.add(row);
    processesWithLater.add(process[row]);
  }
  const confirmed = new Set<number>();
  if (unknown.size === 0) return confirmed;

  const operations: CasOperation[] = [];
  const writers = new Map<string, number>();
  const observed = new Set<string>();
  const keys = new Set(Array.from(unknown, (row) => history.key[row]));
  for (let id = 0; id < length; id++) {
    // An operation on another key matters only if it is a transaction, whose steps name keys of their own.
    if (!keys.has(history.key[id]) && history.input[id] < FALSE && history.output[id] <= FALSE) continue;
    const { f: name, key, input, output, outcome: result } = history.operation(id);
    if (result === 'fail') continue;
    const pair =
      name === 'cas' && Array.isArray(input) && output !== false ? (input as unknown[]) : undefined;
    const written = pair
      ? valueId(key, pair[1])
      : name === 'write' || name === 'put'
        ? valueId(key, input)
        : undefined;
    const steps = (stepsIn(output) ?? stepsIn(input) ?? []).filter(
      ([step]) => step === 'w' || step === 'write',
    );
    for (const one of [written, ...steps.map(([, of, value]) => valueId(of as Key, value))])
      if (one !== undefined) writers.set(one, (writers.get(one) ?? 0) + 1);
    if (pair && unknown.has(id))
      operations.push({ id, expected: valueId(key, pair[0]), written: written as string });
    else if (result === 'ok' && pair) observed.add(valueId(key, pair[0]));
    else if (result === 'ok' && name === 'read') observed.add(valueId(key, output));
  }
  // Once a compare-and-set is known to have succeeded, its expected value must have been written. That may prove that
  // another compare-and-set succeeded, so repeat until nothing changes.
  for (let previousSize = -1; previousSize < confirmed.size;) {
    previousSize = confirmed.size;
    for (const { id, expected, written } of operations) {
      if (
        confirmed.has(id) ||
        !observed.has(written) ||
        writers.get(written) !== 1 ||
        written.endsWith(' null')
      )
        continue;
      confirmed.add(id);
      observed.add(expected);
    }
  }
  return confirmed;
}

function valueId(key: Key | undefined, value: unknown): string {
  return `${typeof key} ${String(key)} ${canonical(value ?? null)}`;
}
