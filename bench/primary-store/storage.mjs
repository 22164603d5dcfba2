// Stores the state as numbered generations, each of which consists of a snapshot and a log of the later entries.
// Every file is kept in two directories, so that a node survives the corruption or truncation of any single file.
import { mkdir, open, readFile, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { State } from './state.mjs';

const { BUG, DATA } = process.env;
const MIRRORS = [join(DATA, 'a'), join(DATA, 'b')];
const ENTRIES_PER_LOG = 100;

const checksum = (text) => crc32(text).toString(16).padStart(8, '0');
const generationOf = (name) => Number(name.split('-')[1]);
const ignore = () => {};

function encode(records) {
  const lines = records.map((record) => JSON.stringify(record));
  return Buffer.from(lines.map((line) => `${checksum(line)} ${line}\n`).join(''));
}

/** Returns the records of a file, up to the first damaged record. A missing file has no records. */
async function readRecords(path) {
  const text = await readFile(path, 'utf8').catch((error) => {
    if (error.code === 'ENOENT') return '';
    throw error;
  });
  const records = [];
  for (const line of text.split('\n').slice(0, -1)) {
    if (line.slice(0, 8) !== checksum(line.slice(9))) break;
    records.push(JSON.parse(line.slice(9)));
  }
  return records;
}

/** Waits for all the promises, even if one is rejected, so that no disk access outlasts a failed operation. */
async function settle(promises) {
  const failure = (await Promise.allSettled(promises)).find(({ status }) => status === 'rejected');
  if (failure) throw failure.reason;
}

/** Writes the bytes to a file, if any are given, and syncs the file or directory. */
async function persist(path, bytes) {
  const file = await open(path, bytes ? 'w' : 'r');
  try {
    if (bytes) await file.writeFile(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function appendAndSync(log, bytes) {
  await log.appendFile(bytes);
  await log.datasync();
}

/** Removes the files of the selected generations. Files that cannot be removed are left for the next compaction. */
async function removeGenerations(selected) {
  const clean = async (mirror) => {
    for (const name of await readdir(mirror)) if (selected(generationOf(name))) await rm(join(mirror, name));
  };
  await settle(MIRRORS.map(clean)).catch(ignore);
}

/** Searches a directory for the newest generation with a usable snapshot, and returns that generation and its state. */
async function load(mirror, names) {
  const generations = names.filter((name) => name.startsWith('snapshot-')).map(generationOf);
  for (const generation of generations.toSorted((a, b) => b - a)) {
    const records = await readRecords(join(mirror, `snapshot-${generation}`));
    if (records.at(-1)?.type !== 'end') continue;
    const state = State.fromRecords(records);
    for (const entry of await readRecords(join(mirror, `log-${generation}`))) {
      if (entry.position !== state.position + 1) break;
      state.apply(entry);
      if (BUG === 'replay-forgets-requests') state.outcomes.delete(entry.id);
    }
    return { generation, state };
  }
  return { generation: 0, state: new State() };
}

/** The durable state of a node. Callers must wait for each operation to finish before they start the next one. */
export class Storage {
  state = new State();
  #generation = 0;
  #logs = [];
  #entries = 0;
  /**
   * Whether it is safe to append to the logs. After any failure, their contents are unknown and they must be replaced.
   */
  #writable = false;

  /**
   * Loads the state from whichever of the two directories is more up to date. Then rewrites both copies, because the
   * loaded data may exist only in the page cache.
   */
  async recover() {
    const copies = [];
    for (const mirror of MIRRORS) {
      await mkdir(mirror, { recursive: true });
      const names = await readdir(mirror);
      this.#generation = Math.max(this.#generation, ...names.map(generationOf));
      copies.push(await load(mirror, names));
    }
    await persist(DATA);
    copies.sort((a, b) => b.generation - a.generation || b.state.position - a.state.position);
    await this.compact(copies[0].state);
  }

  /** Starts a new generation with a snapshot of the given state, and removes the older generations. */
  async compact(state = this.state) {
    this.#writable = false;
    await Promise.allSettled(this.#logs.splice(0).map((log) => log.close()));
    const generation = BUG === 'generation-from-clock' ? Date.now() : this.#generation + 1;
    this.#generation = generation;
    const bytes = encode(state.toRecords());
    const begin = async (mirror) => {
      await persist(join(mirror, `snapshot-${generation}`), bytes);
      if (BUG === 'syncs-directory-early') await persist(mirror);
      this.#logs.push(await open(join(mirror, `log-${generation}`), 'ax'));
      if (BUG !== 'syncs-directory-early') await persist(mirror);
    };
    try {
      await settle(MIRRORS.map(begin));
    } catch (error) {
      await removeGenerations((other) => other === generation);
      throw error;
    }
    this.state = state;
    this.#entries = 0;
    this.#writable = true;
    await removeGenerations((other) => other < generation);
  }

  /** Makes the entries durable, and then applies them. */
  async append(entries) {
    if (!this.#writable || this.#entries >= ENTRIES_PER_LOG) await this.compact();
    this.#writable = false;
    const bytes = encode(entries);
    await settle(this.#logs.map((log) => appendAndSync(log, bytes)));
    this.#writable = true;
    this.#entries += entries.length;
    for (const entry of entries) this.state.apply(entry);
  }
}
