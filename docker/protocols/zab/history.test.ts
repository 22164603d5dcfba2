import { array, assert, constantFrom, nat, property, record, tuple } from 'fast-check';
import { expect, test } from 'vitest';
import { openJournal } from '../../../harness/kit/journal.ts';
import { History, lengthUpTo, syncFor } from './history.ts';
import { isLater, isMoreRecent, type AcceptedHistory, type Txn, type Zxid } from './messages.ts';

const txn = (zxid: Zxid): Txn => ({
  zxid,
  change: { f: 'write', key: 'x', value: 1000 * zxid[0] + zxid[1] },
  request: { node: 'n1', boot: 1, number: zxid[1] },
});

/**
 * Creates a history on an in-memory disk. `records` holds the disk's records, and `reopen` opens a history from a
 * subset of them.
 */
function make(zxids: readonly Zxid[] = []): {
  readonly records: string[];
  readonly history: History;
  readonly reopen: (records: readonly string[]) => History;
} {
  const records: string[] = [];
  const disk = openJournal({
    records: [],
    write: (it) => void records.push(JSON.stringify(it)),
    sync: async () => {},
  });
  const history = new History(disk, undefined);
  for (const zxid of zxids) history.append(txn(zxid));
  const reopen = (from: readonly string[]): History =>
    new History(openJournal({ records: from, write: () => {}, sync: async () => {} }), undefined);
  return { records, history, reopen };
}

const copyOf = ({ base, txns }: AcceptedHistory): AcceptedHistory => ({ base, txns: [...txns] });

/** Generates the number of zxids in each of several consecutive epochs, up to four per epoch. */
const lengths = array(nat(4), { maxLength: 4 });
const zxidsOf = (counts: readonly number[], from = 1): Zxid[] =>
  counts.flatMap((count, e) => Array.from({ length: count }, (_, i): Zxid => [from + e, i + 1]));

test('after adopt a history equals the leader’s, whatever it contained and compacted before', async () => {
  await assert(
    property(lengths, lengths, lengths, tuple(nat(20), nat(20)), (common, mine, leaders, [a, b]) => {
      // The two histories share a prefix, and have no zxid in common after it, as Zab's epochs guarantee.
      const both = zxidsOf(common);
      const { history: own, records, reopen } = make([...both, ...zxidsOf(mine, 5)]);
      const { history: leader } = make([...both, ...zxidsOf(leaders, 10)]);
      for (const [history, at] of [
        [own, a],
        [leader, b],
      ] as const) {
        // Compact only within the shared prefix, because a server compacts only committed transactions, which both
        // histories contain.
        const compacted = both[at % (both.length + 1)];
        if (compacted) history.compact(compacted, { upTo: compacted });
      }
      const sync = syncFor(copyOf(own), copyOf(leader));
      own.adopt(sync);
      expect(own.last).toEqual(leader.last);
      const from = isLater(own.base.zxid, leader.base.zxid) ? own.base.zxid : leader.base.zxid;
      const tail = (history: AcceptedHistory): readonly Txn[] =>
        history.txns.slice(lengthUpTo(history, from));
      expect(tail(own)).toEqual(tail(leader));
      expect(copyOf(reopen(records))).toEqual(copyOf(own));
    }),
  );
});

test('after a crash the history is in one of its earlier states, with a matching base', async () => {
  const step = record({ kind: constantFrom('append', 'compact', 'adopt'), by: nat(5) });
  await assert(
    property(array(step, { maxLength: 25 }), nat(), (steps, cut) => {
      const { history, records, reopen } = make();
      let epoch = 1;
      const states = [copyOf(history)];
      for (const { kind, by } of steps) {
        if (kind === 'append')
          history.append(txn([epoch, history.last[0] === epoch ? history.last[1] + 1 : 1]));
        else if (kind === 'compact') {
          const upTo = history.txns[by]?.zxid;
          if (upTo) history.compact(upTo, { upTo });
        } else {
          const keep = history.txns[Math.max(0, history.txns.length - by)]?.zxid ?? history.last;
          epoch++;
          const length = lengthUpTo(history, keep);
          // `adopt` writes the truncation and the append as separate records, so a crash between the two may leave the
          // truncated history on disk.
          states.push({ base: history.base, txns: history.txns.slice(0, length) });
          history.adopt({ after: keep, txns: [txn([epoch, 1])] });
        }
        states.push(copyOf(history));
      }
      expect(states).toContainEqual(copyOf(reopen(records.slice(0, cut % (records.length + 1)))));
    }),
  );
});

test('a later epoch counts as more recent than a longer history', () => {
  expect(isMoreRecent({ currentEpoch: 2, last: [1, 3] }, { currentEpoch: 1, last: [1, 9] })).toBe(true);
  expect(isMoreRecent({ currentEpoch: 2, last: [2, 1] }, { currentEpoch: 2, last: [1, 9] })).toBe(true);
  expect(isMoreRecent({ currentEpoch: 2, last: [2, 1] }, { currentEpoch: 2, last: [2, 1] })).toBe(false);
});
