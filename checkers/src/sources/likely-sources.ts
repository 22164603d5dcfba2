import { INITIAL, isRequirement, nodeOf } from '../transactions/columns.ts';
import { previousInSession } from '../transactions/graph/order-edges.ts';
import { NO_EFFECT, type OpenReads } from './open-reads.ts';

/** A write that began more transactions ago than this has probably reached the reader. */
const LOOK_BACK = 3000;

/**
 * A source for every read. That of an open read is the latest write in its causal past, if that fits, because it tells the session
 * nothing new. Otherwise it is a write that came after that one. Takes time linear in the distance to that write, for each read.
 */
export function likelySources(open: OpenReads): Int32Array {
  const { txns, order, transactionOf } = open;
  const sources = open.certain.slice();
  const previous = previousInSession(txns, new Uint8Array(txns.length).fill(1));
  const place = new Int32Array(txns.length);
  order.forEach((t, i) => (place[t] = i));
  const knownTo = new Int32Array(txns.length).fill(-1);

  const likelySource = (read: number): number => {
    const reader = transactionOf[read];
    const addCauses = (t: number): void => {
      if (previous[t] >= 0) knownTo[previous[t]] = read;
      for (let m = txns.start[t]; m < txns.start[t + 1]; m++)
        if (sources[m] >= 0) knownTo[transactionOf[sources[m]]] = read;
    };
    addCauses(reader);
    const unknown: number[] = [];
    let next = place[reader] - 1;
    let latest = INITIAL;
    for (const write of open.writesBefore(read)) {
      const writer = transactionOf[write];
      const isOld = place[writer] < place[reader] - LOOK_BACK;
      if (!isOld)
        for (; next > place[writer]; next--) if (knownTo[order[next]] === read) addCauses(order[next]);
      if (isOld || knownTo[writer] === read) {
        latest = write;
        break;
      }
      if (open.explains(write, read)) unknown.push(write);
    }
    if (open.explains(latest, read)) return latest;
    const isAtSameNode = (write: number): boolean =>
      nodeOf(txns, transactionOf[write]) === nodeOf(txns, reader);
    const [first, second] = open.sourcesOf(read);
    return unknown.findLast(isAtSameNode) ?? unknown.at(-1) ?? (first === NO_EFFECT ? second : first);
  };

  for (const read of open.reads) sources[read] = isRequirement(txns, read) ? NO_EFFECT : likelySource(read);
  // A compare-and-set of unknown outcome took effect if a read needs it.
  for (const source of Array.from(sources).filter((each) => each >= 0))
    for (let write = source; write >= 0 && sources[txns.start[transactionOf[write]]] === NO_EFFECT;) {
      const read = txns.start[transactionOf[write]];
      write = sources[read] = likelySource(read);
    }
  return sources;
}
