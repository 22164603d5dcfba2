// Durable storage, which consists of a segmented write-ahead log and one snapshot. Each record is a line with a
// checksum and a JSON value. An entry is applied to the state only after it has been synced.
import { open, readFile, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { State } from './state.mjs';
import { HttpError, bug, fatal, log, notify, serializer } from './support.mjs';

const SEGMENT_BYTES = 6 * 1024;
const ENTRIES_PER_SNAPSHOT = 80;
/** The number of recent entries that stay in memory. A successor that lags further behind gets a snapshot. */
const BACKLOG_ENTRIES = 40;

const checksum = (text) => crc32(text).toString(16).padStart(8, '0');

function encode(value) {
  const json = JSON.stringify(value);
  return `${checksum(json)} ${json}\n`;
}

/** Returns the value in a line, or undefined if the line is incomplete or damaged. */
function decode(line) {
  const json = line.slice(9, -1);
  return json !== '' && line === `${checksum(json)} ${json}\n` ? JSON.parse(json) : undefined;
}

async function withFile(path, flags, action) {
  const file = await open(path, flags);
  try {
    await action(file);
  } finally {
    await file.close();
  }
}

export class Storage {
  state = new State();
  /** The sequence number of the last entry that was accepted, which may not be durable yet. */
  accepted = 0;
  #directory;
  #backlog = [];
  /** The first sequence number of each segment, in ascending order. The last segment is open for writing. */
  #segments = [];
  #file;
  #fileBytes = 0;
  #snapshotSeq = 0;
  #compacting = false;
  #skippedRecords = false;
  /** The entries that wait for the next sync, with a promise for its completion. */
  #batch;
  #logJob = serializer();
  #snapshotJob = serializer();

  constructor(directory) {
    this.#directory = directory;
  }

  /** Loads the snapshot and the longest intact prefix of the log, and discards everything after that prefix. */
  async recover() {
    const names = await readdir(this.#directory);
    const foreign = names.find((name) => !/^(snapshot|wal-\d+\.log)$/.test(name));
    if (bug('leftover-temporary-file') && foreign) throw new Error(`the data directory contains ${foreign}`);
    if (names.includes('snapshot')) {
      const snapshot = decode(await readFile(join(this.#directory, 'snapshot'), 'utf8'));
      if (snapshot) this.state.restore(snapshot);
      else log('the snapshot is damaged and will be ignored');
    }
    this.#snapshotSeq = this.state.seq;
    const segments = names.flatMap((name) => /^wal-(\d+)\.log$/.exec(name)?.[1] ?? []).map(Number);
    segments.sort(bug('segments-sorted-as-text') ? undefined : (a, b) => a - b);
    let intact = true;
    for (const first of segments) {
      intact &&= first <= this.state.seq + 1 || this.#skippedRecords;
      if (intact) {
        intact = await this.#replay(first);
        this.#segments.push(first);
      } else await rm(this.#segmentPath(first));
    }
    this.accepted = this.state.seq;
    await this.#startSegment();
    await this.#syncDirectory();
    log(`recovered up to entry ${this.state.seq}, from a snapshot at ${this.#snapshotSeq}`);
  }

  /** Applies the entries of a segment, and returns whether all of its records were intact. */
  async #replay(first) {
    const path = this.#segmentPath(first);
    const content = await readFile(path);
    let offset = 0;
    while (offset < content.length) {
      const end = content.indexOf('\n', offset) + 1;
      if (end === 0) break;
      const entry = decode(content.toString('utf8', offset, end));
      if (entry === undefined) {
        if (!bug('skips-damaged-records')) break;
        this.#skippedRecords = true;
      } else if (entry.seq > this.#snapshotSeq) this.#apply(entry);
      offset = end;
    }
    // The previous process may have written these records without syncing them.
    await withFile(path, 'r+', async (file) => {
      if (offset < content.length) await file.truncate(offset);
      await file.sync();
    });
    return offset === content.length;
  }

  /** Appends entries that directly follow `accepted`, and resolves when they are durable and applied. */
  append(entries) {
    this.accepted = entries.at(-1).seq;
    if (this.#batch === undefined) {
      const batch = (this.#batch = { entries: [] });
      batch.done = this.#logJob(() => this.#flush(batch)).catch((error) => {
        if (!bug('failed-sync-is-rejection')) fatal(error);
        setTimeout(fatal, 50, error);
        throw new HttpError(507, 'the log could not be written');
      });
    }
    this.#batch.entries.push(...entries);
    return this.#batch.done;
  }

  /** Resolves when everything that has been accepted so far is durable. */
  settled() {
    return this.#logJob(() => {});
  }

  /** Returns the entries after `seq`, or undefined if they are no longer in memory. */
  entriesAfter(seq) {
    if (seq >= this.state.seq) return [];
    const index = this.#backlog.findIndex((entry) => entry.seq === seq + 1);
    return index < 0 ? undefined : this.#backlog.slice(index);
  }

  /** Replaces the state with a snapshot from another node, unless this node already has those entries. */
  install(snapshot) {
    if (snapshot.seq <= this.accepted) return this.settled();
    this.accepted = snapshot.seq;
    this.#batch = undefined;
    return this.#logJob(async () => {
      await this.#snapshotJob(async () => {
        await this.#writeSnapshot(snapshot);
        this.state.restore(snapshot);
        this.#backlog = [];
      });
      await this.#startSegment();
      log(`installed a snapshot at ${snapshot.seq}`);
      notify();
    }).catch(fatal);
  }

  /** Writes a snapshot, and deletes the segments that it covers. */
  compact({ final = false, seq } = {}) {
    return this.#snapshotJob(async () => {
      const snapshot = this.state.dump();
      if (seq !== undefined) snapshot.seq = seq;
      if (bug('final-snapshot-ahead') && final) snapshot.seq = this.accepted;
      await this.#writeSnapshot(snapshot);
      while (this.#segments.length > 1 && this.#segments[1] <= snapshot.seq + 1)
        await rm(this.#segmentPath(this.#segments.shift()));
    }).catch(fatal);
  }

  async #flush(batch) {
    if (this.#batch === batch) this.#batch = undefined;
    if (this.#fileBytes >= SEGMENT_BYTES) await this.#startSegment();
    const data = Buffer.from(batch.entries.map(encode).join(''));
    for (let attempt = 1; ; attempt++) {
      try {
        await this.#file.appendFile(data);
        await this.#file.datasync();
        break;
      } catch (error) {
        if (!bug('log-write-retried') || attempt === 3) throw error;
        await sleep(100);
      }
    }
    this.#fileBytes += data.length;
    for (const entry of batch.entries) this.#apply(entry);
    notify();
    if (!this.#compacting && this.state.seq - this.#snapshotSeq >= ENTRIES_PER_SNAPSHOT) {
      this.#compacting = true;
      const { seq } = this.state;
      const compaction = bug('fuzzy-snapshot')
        ? this.settled().then(() => this.compact({ seq }))
        : this.compact();
      void compaction.then(() => (this.#compacting = false));
    }
  }

  #apply(entry) {
    this.state.apply(entry);
    this.#backlog.push(entry);
    if (this.#backlog.length > BACKLOG_ENTRIES) this.#backlog.shift();
  }

  async #startSegment() {
    const first = this.state.seq + 1;
    await this.#file?.close();
    this.#file = await open(this.#segmentPath(first), 'a');
    this.#fileBytes = 0;
    if (!bug('segment-name-not-synced')) await this.#syncDirectory();
    if (this.#segments.at(-1) !== first) this.#segments.push(first);
  }

  async #writeSnapshot(snapshot) {
    const temporary = join(this.#directory, 'snapshot.tmp');
    await withFile(temporary, 'w', async (file) => {
      await file.writeFile(encode(snapshot));
      await file.sync();
    });
    await rename(temporary, join(this.#directory, 'snapshot'));
    await this.#syncDirectory();
    this.#snapshotSeq = snapshot.seq;
  }

  #syncDirectory() {
    return withFile(this.#directory, 'r', (directory) => directory.sync());
  }

  #segmentPath(first) {
    return join(this.#directory, `wal-${first}.log`);
  }
}
