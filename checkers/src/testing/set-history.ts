import type { History, Operations } from '../history.ts';
import { FALSE, NOTHING, TRUE } from '../history/values.ts';
import { clientHistory, type ClientLoad } from './client-history.ts';

/** The parameters of a simulated history of a set. */
export interface SetLoad extends ClientLoad {
  /**
   * The fraction of operations that read the whole set. If it is 0, clients also remove elements, each at most once.
   */
  readonly reads?: number;
}

/** The number of recently added elements from which an operation chooses its element. */
const RECENT = 50;

/** Simulates a correct set, and returns its history. No element is added twice. */
export function setHistory<Ops extends Operations>(load: SetLoad): History<Ops> {
  const { reads = 0 } = load;
  const members = new Set<number>();
  const removed = new Set<number>();
  let added = 0;
  return clientHistory(load, (_number, _process, random, builder) => {
    const choice = random();
    const element = Math.max(0, added - Math.floor(random() * RECENT));
    if (choice < reads)
      return { f: 'read', input: NOTHING, effect: () => builder.encoder.append([...members]) };
    if (random() < 0.5)
      return { f: 'contains', input: element, effect: () => (members.has(element) ? TRUE : FALSE) };
    if (reads === 0 && random() < 0.4 && !removed.has(element)) {
      removed.add(element);
      return { f: 'remove', input: element, effect: () => withoutOutput(members.delete(element)) };
    }
    const newElement = added++;
    return { f: 'add', input: newElement, effect: () => withoutOutput(members.add(newElement)) };
  });
}

function withoutOutput(_changed: unknown): number {
  return NOTHING;
}
