import { array, assert, constantFrom, integer, nat, property, record } from 'fast-check';
import { expect, test } from 'vitest';
import { openJournal } from '../../../harness/kit/journal.ts';
import { initialConfiguration } from './configuration.ts';
import { Log } from './log.ts';
import type { Entry } from './messages.ts';

const entry = (term: number, value: number): Entry => ({ term, command: { f: 'write', key: 'x', value } });

const configuration = initialConfiguration(['n1', 'n2', 'n3']);

/**
 * Creates a log on an in-memory disk. `records` holds the disk's records, and `reopen` opens a log from a subset of
 * them.
 */
function make(): {
  readonly records: string[];
  readonly log: Log;
  readonly reopen: (records: readonly string[]) => Log;
} {
  const records: string[] = [];
  const disk = openJournal({
    records: [],
    write: (it) => void records.push(JSON.stringify(it)),
    sync: async () => {},
  });
  const reopen = (from: readonly string[]): Log =>
    new Log(openJournal({ records: from, write: () => {}, sync: async () => {} }), configuration, undefined);
  return { records, log: new Log(disk, configuration, undefined), reopen };
}
const contents = (log: Log): unknown => [
  log.lastIncludedIndex,
  log.lastIndex,
  Array.from({ length: log.lastIndex - log.lastIncludedIndex }, (_, i) =>
    log.entry(log.lastIncludedIndex + 1 + i),
  ),
];

test('after merge a log equals the leader’s, whatever it contained before', async () => {
  const terms = array(integer({ min: 1, max: 4 }), { maxLength: 12 }).map((them) =>
    them.toSorted((a, b) => a - b),
  );
  await assert(
    property(terms, terms, nat(12), nat(12), (mine, leaders, agreeing, from) => {
      const common = Math.min(agreeing, mine.length, leaders.length);
      const theirs = leaders.map((term, i) => entry(term, i));
      // The two logs agree up to some point, and have no term in common after it, as Raft guarantees.
      const own = [
        ...theirs.slice(0, common),
        ...mine.slice(common).map((term, i) => entry(term + 4, 100 + i)),
      ];
      const { log, records, reopen } = make();
      for (const it of own) log.append(it);
      const prev = Math.min(from, common);
      log.merge(prev, theirs.slice(prev));
      expect(contents(log)).toEqual([
        0,
        own.length > common && theirs.length === common ? own.length : theirs.length,
        own.length > common && theirs.length === common ? own : theirs,
      ]);
      expect(contents(reopen(records))).toEqual(contents(log));
    }),
  );
});

test('repeated and delayed entries remove nothing', () => {
  const { log } = make();
  const entries = [1, 1, 2, 2, 2].map(entry);
  log.merge(0, entries);
  log.merge(1, entries.slice(1, 3));
  log.merge(0, []);
  expect(contents(log)).toEqual([0, 5, entries]);
});

test('a snapshot replaces the entries that it includes, and later entries stay', () => {
  const { log } = make();
  for (const term of [1, 1, 2, 3]) log.append(entry(term, term));
  log.replacePrefix({ index: 3, term: 2, state: 'three', configuration });
  expect([log.lastIncludedIndex, log.lastIndex, log.termAt(2), log.termAt(3), log.termAt(4)]).toEqual([
    3,
    4,
    undefined,
    2,
    3,
  ]);
  // The log's entry at this index has a different term, so the later entries do not follow from the snapshot and are
  // discarded.
  log.replacePrefix({ index: 4, term: 9, state: 'four', configuration });
  expect([log.lastIncludedIndex, log.lastIndex, log.snapshot.state]).toEqual([4, 4, 'four']);
});

test('after a crash the log is in one of its earlier states, with a matching snapshot', async () => {
  const step = record({ kind: constantFrom('append', 'compact', 'install'), by: nat(5) });
  await assert(
    property(array(step, { maxLength: 25 }), nat(), (steps, cut) => {
      const { log, records, reopen } = make();
      const states = [contents(log)];
      for (const { kind, by } of steps) {
        if (kind === 'append') log.append(entry(1, by));
        else {
          // An installed snapshot comes from another server, so it may have an index beyond the end of the log, or a
          // different term.
          const index =
            kind === 'install'
              ? log.lastIndex + by
              : log.lastIncludedIndex + Math.min(by, log.lastIndex - log.lastIncludedIndex);
          log.replacePrefix({
            index,
            term: kind === 'install' ? 2 : (log.termAt(index) ?? 1),
            state: index,
            configuration,
          });
        }
        states.push(contents(log));
      }
      expect(states).toContainEqual(contents(reopen(records.slice(0, cut % (records.length + 1)))));
    }),
  );
});
