import { predecessor, rootOf, type CausalBase } from '../causal/base.ts';
import { hasDependencies, type SessionGuarantee } from './guarantees.ts';
import { NOT_EXTERNAL } from '../transactions/registers/register-reads.ts';
import { nodeOf } from '../transactions/columns.ts';

/** Reads of one session, of which each can tell the later ones what they must know. */
export interface View {
  readonly session: number;
  /** The transactions of the session, in order. */
  readonly transactions: readonly number[];
  /** Whether the reads of a transaction belong to the view. */
  has(t: number): boolean;
  /** Those of them that are judged. The branch of an operation of unknown outcome does not judge its session again. */
  readonly readers: readonly number[];
}

/** A view for each of these sessions that reads. If only a node vouches for what a session saw, a view for each session and node, until that rolls back. */
export function* viewsOf(
  base: CausalBase,
  guarantees: readonly SessionGuarantee[],
  sessions: readonly number[],
): Generator<View> {
  const { txns, members, sessionStart } = base;
  const isByNode = hasDependencies(guarantees) && !guarantees.includes('monotonic reads');
  const placeOf = (t: number): number =>
    isByNode ? (txns.periodOf?.(txns.operation[t]) ?? nodeOf(txns, t)) : -1;
  for (const chain of sessions) {
    const own = Array.from(members.subarray(sessionStart[chain], sessionStart[chain + 1]));
    const readers = own.filter((t) => readsOthers(base, t));
    if (readers.length === 0) continue;
    const earlier: number[] = [];
    for (let t = predecessor(base, own[0]); t >= 0; t = predecessor(base, t)) earlier.push(t);
    const transactions = earlier.reverse().concat(own);
    for (const node of new Set(readers.map(placeOf))) {
      const has = (t: number): boolean => placeOf(t) === node;
      yield { session: rootOf(base, own[0]), transactions, has, readers: readers.filter(has) };
    }
  }
}

/** The reads of a transaction that returned the write of another one, or the initial value. */
export function externalReads({ txns, source }: CausalBase, t: number): number[] {
  const reads: number[] = [];
  for (let m = txns.start[t]; m < txns.start[t + 1]; m++) if (source[m] !== NOT_EXTERNAL) reads.push(m);
  return reads;
}

function readsOthers({ txns, source }: CausalBase, t: number): boolean {
  for (let m = txns.start[t]; m < txns.start[t + 1]; m++) if (source[m] !== NOT_EXTERNAL) return true;
  return false;
}
