import {
  appendFileSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { array, assert, property, nat, string, uint8Array } from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { openJournal } from '../journal.ts';
import { openJournalFile, readValidRecords, lineOf } from './journal-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'labrys-journal-'));
afterAll(() => rmSync(folder, { recursive: true }));
let made = 0;
const newFolder = (): string => join(folder, String(++made));
const noSnapshot = (): string => expect.unreachable('this journal is too short to be compacted');

test('a damaged end is cut off, and the records before it are kept', async () => {
  await assert(
    property(
      array(string({ unit: 'binary' })),
      nat(),
      uint8Array({ maxLength: 12 }),
      async (texts, cut, noise) => {
        const records = texts.map((text) => JSON.stringify(text));
        const journalFolder = newFolder();
        await using first = await openJournalFile(journalFolder);
        for (const text of texts) first.write(text);
        await first.sync(noSnapshot);
        const file = join(journalFolder, 'journal');
        const length = cut % (statSync(file).size + 1);
        truncateSync(file, length);
        appendFileSync(file, noise);
        const whole = records.filter((_, i) => bytes(records.slice(0, i + 1)) <= length);
        await using second = await openJournalFile(journalFolder);
        // The appended random bytes may happen to match the truncated data, but they must never be read as a record
        // that was not written.
        expect(second.records.slice(0, whole.length)).toEqual(whole);
        expect(records.slice(0, second.records.length)).toEqual(second.records);
        second.write('after');
        await second.sync(noSnapshot);
        expect(readValidRecords(readFileSync(file)).records.at(-1)).toBe('"after"');
      },
    ),
    { numRuns: 25 },
  );
});

test('unsynced records are not in the file', async () => {
  const journalFolder = newFolder();
  await using journal = await openJournalFile(journalFolder);
  journal.write(1);
  await journal.sync(noSnapshot);
  journal.write(2);
  expect(readValidRecords(readFileSync(join(journalFolder, 'journal'))).records).toEqual(['1']);
});

test('sync makes all earlier records durable, also with many concurrent calls', async () => {
  const journalFolder = newFolder();
  await using journal = await openJournalFile(journalFolder);
  const durable: boolean[] = [];
  await Promise.all(
    Array.from({ length: 50 }, async (_, i) => {
      journal.write(i);
      await journal.sync(noSnapshot);
      durable.push(
        readValidRecords(readFileSync(join(journalFolder, 'journal'))).records.includes(String(i)),
      );
    }),
  );
  expect(durable).toEqual(Array.from({ length: 50 }, () => true));
});

test('a journal is compacted when it grows, and loses nothing', async () => {
  const journalFolder = newFolder();
  await using backing = await openJournalFile(journalFolder, 2_000);
  const disk = openJournal(backing);
  for (let i = 1; i <= 500; i++) {
    disk.set('counter', i);
    disk.list<number>('last').push(i);
    if (i % 10 === 0) disk.list('last').truncate(0);
    await disk.sync();
  }
  expect(statSync(join(journalFolder, 'journal')).size).toBeLessThan(4_000);
  await using reopened = await openJournalFile(journalFolder);
  const again = openJournal(reopened);
  expect([again.get('counter'), again.list('last').items]).toEqual([500, []]);
});

test('an unfinished compaction is ignored', async () => {
  const journalFolder = newFolder();
  await using journal = await openJournalFile(journalFolder);
  journal.write('kept');
  await journal.sync(noSnapshot);
  writeFileSync(join(journalFolder, 'journal.new'), lineOf('["half of'));
  await using again = await openJournalFile(journalFolder);
  expect(again.records).toEqual(['"kept"']);
});

const bytes = (records: readonly string[]): number => Buffer.byteLength(records.map(lineOf).join(''));
