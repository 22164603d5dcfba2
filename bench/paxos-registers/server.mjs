// A replicated store of registers without a leader. Every key is a separate instance of CASPaxos (Rystsov, 2018), and
// every node is both a proposer and an acceptor.
//
// Usage: node server.mjs DATA_DIRECTORY OWN_INDEX HOST:PORT HOST:PORT HOST:PORT
import { mkdir, open, readdir, readFile, unlink } from 'node:fs/promises';
import http from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { crc32 } from 'node:zlib';

const [directory, ownIndex, ...addresses] = process.argv.slice(2);
const SELF = Number(ownIndex);
const NODES = addresses.map((_, node) => node);
const PEERS = NODES.filter((node) => node !== SELF);

const SEGMENT_BYTES = 8192;
const SEGMENTS_PER_SNAPSHOT = 4;
const REQUEST_MS = 2500;
const RPC_MS = 1200;
const HEDGE_MS = 200;
const OVERLOAD_MS = 300;
const REPAIR_MS = 1000;
const PEER_DOWN_MS = 7000;
const DRAIN_MS = 500;

const bug = (name) => process.env.BUG === name;
const now = () => performance.now();

/** Exits at once. After an I/O error the contents of the files are unknown, so only a recovery is safe. */
function fatal(error) {
  console.error(`fatal: ${error.stack}`);
  process.exit(1);
}

// The log consists of numbered segments and snapshots. Snapshot N covers all segments below N. Every file is kept in
// two copies, because an acceptor that forgets its votes after damage to a file would endanger the whole cluster.

const COPIES = ['a', 'b'];
const checksum = (text) => crc32(text).toString(16).padStart(8, '0');

function encode(record) {
  const json = JSON.stringify(record);
  return `${checksum(json)} ${json}\n`;
}

/** Returns the records that precede the first torn or damaged line. */
function decode(text) {
  const records = [];
  for (const line of text.split('\n').slice(0, -1)) {
    const json = line.slice(9);
    if (json === '' || line.slice(0, 8) !== checksum(json)) break;
    records.push(JSON.parse(json));
  }
  return records;
}

async function listFiles() {
  return (await readdir(directory)).flatMap((name) => {
    const match = /^(snapshot|segment)-(\d+)\.[ab]$/.exec(name);
    return match ? [{ name, kind: match[1], number: Number(match[2]) }] : [];
  });
}

/** Returns the records of the copy that has more of them intact. */
async function readCopies(files, kind, number) {
  let best = [];
  for (const file of files.filter((one) => one.kind === kind && one.number === number)) {
    const records = decode(await readFile(join(directory, file.name), 'utf8'));
    if (records.length > best.length) best = records;
  }
  return best;
}

const createCopies = (kind, number) =>
  Promise.all(COPIES.map((copy) => open(join(directory, `${kind}-${number}.${copy}`), 'ax')));

async function syncDirectory(path = directory) {
  const handle = await open(path, 'r');
  await handle.sync();
  await handle.close();
}

class Log {
  #dump;
  #handles = [];
  #segment = 0;
  #snapshot = 0;
  #bytes = 0;
  #queue = [];
  #flushing;
  #batchStarted;
  #compacting;
  #closed = false;

  /** The function `dump` returns records that describe the entire current state. */
  constructor(dump) {
    this.#dump = dump;
  }

  /** Passes the records of the newest complete snapshot and of all later segments to `apply`. */
  async replay(apply) {
    await mkdir(directory, { recursive: true });
    await syncDirectory(join(directory, '..'));
    const files = await listFiles();
    const numbers = (kind) =>
      [...new Set(files.filter((file) => file.kind === kind).map((file) => file.number))].sort(
        (a, b) => a - b,
      );
    let base = 0;
    for (const number of numbers('snapshot').reverse()) {
      const records = await readCopies(files, 'snapshot', number);
      if (!records.at(-1)?.end) continue;
      records.forEach(apply);
      base = number;
      break;
    }
    const segments = numbers('segment').filter((number) => number >= base);
    if (base === 0 && segments.length > 0 && !bug('startup-snapshot-unsynced'))
      throw new Error('both copies of the snapshot are damaged');
    if (bug('segments-sorted-as-text')) segments.sort((a, b) => `${a}`.localeCompare(`${b}`));
    for (const number of segments) (await readCopies(files, 'segment', number)).forEach(apply);
    this.#segment = Math.max(0, ...files.map((file) => file.number));
  }

  /** Makes the replayed state durable, since it may have come from the page cache, and begins a new segment. */
  async start() {
    await this.#compact(this.#segment + 1, !bug('startup-snapshot-unsynced'));
    await this.#rotate();
  }

  /** Whether the current batch has been waiting for the disk for so long that new work should be rejected. */
  get overloaded() {
    return this.#batchStarted !== undefined && now() - this.#batchStarted > OVERLOAD_MS;
  }

  /** Resolves when the record is durable. Records that arrive during a sync are committed together afterward. */
  append(record) {
    if (this.#closed) return bug('append-after-close') ? Promise.resolve() : new Promise(() => {});
    return new Promise((resolve) => {
      this.#queue.push({ line: encode(record), resolve });
      this.#flushing ??= this.#flush().catch(fatal);
    });
  }

  async close() {
    this.#closed = true;
    await this.#flushing;
    await this.#compacting;
    await Promise.all(this.#handles.map((handle) => handle.close()));
  }

  async #flush() {
    while (this.#queue.length > 0) {
      const batch = this.#queue.splice(0);
      const text = batch.map(({ line }) => line).join('');
      this.#batchStarted = now();
      try {
        await Promise.all(this.#handles.map((handle) => handle.appendFile(text)));
        this.#bytes += text.length;
      } catch (error) {
        if (!bug('full-disk-only-logged') || error.code !== 'ENOSPC') throw error;
        console.error(`cannot append to the log: ${error.message}`);
      }
      await Promise.all(this.#handles.map((handle) => handle.datasync()));
      this.#batchStarted = undefined;
      for (const { resolve } of batch) resolve();
      if (this.#bytes < SEGMENT_BYTES) continue;
      await this.#rotate();
      if (this.#segment - this.#snapshot >= SEGMENTS_PER_SNAPSHOT)
        this.#compacting ??= this.#compact(this.#segment)
          .catch(fatal)
          .finally(() => (this.#compacting = undefined));
    }
    this.#flushing = undefined;
  }

  async #rotate() {
    const previous = this.#handles;
    this.#handles = await createCopies('segment', ++this.#segment);
    this.#bytes = 0;
    if (!bug('segment-name-unsynced') || previous.length === 0) await syncDirectory();
    await Promise.all(previous.map((handle) => handle.close()));
  }

  /** Writes a snapshot, and deletes the files that it replaces once it is durable. */
  async #compact(number, sync = true) {
    const text = [...this.#dump(), { end: true }].map(encode).join('');
    const handles = await createCopies('snapshot', number);
    await Promise.all(
      handles.map(async (handle) => {
        await handle.appendFile(text);
        if (sync) await handle.sync();
        await handle.close();
      }),
    );
    await syncDirectory();
    this.#snapshot = number;
    const obsolete = (await listFiles()).filter((file) => file.number < number);
    await Promise.all(obsolete.map((file) => unlink(join(directory, file.name))));
  }
}

// A ballot is [counter, node, incarnation]. The state of a register holds its value, the time of its last change, and
// the id of the last change that each node made to it. A deleted register keeps its slot, with the value null.

const ZERO = [0, 0, 0];
const compare = (a, b) => a[0] - b[0] || a[1] - b[1] || a[2] - b[2];
const successor = ([counter, ...owner]) => [counter + 1, ...owner];
const EMPTY = { promised: ZERO, accepted: ZERO, state: { value: null, modified: 0, last: {} } };

const slots = new Map();
/** For each key, a promise that resolves when its slot is durable. */
const unsynced = new Map();
const log = new Log(() => [{ incarnation }, ...[...slots].map(([key, slot]) => ({ key, ...slot }))]);
let incarnation = 0;
let status = 'starting';

const slotOf = (key) => slots.get(key) ?? EMPTY;

function restore({ key, ...record }) {
  if (record.incarnation !== undefined) incarnation = record.incarnation;
  if (key === undefined) return;
  slots.set(key, bug('promises-not-restored') ? { ...record, promised: record.accepted } : record);
}

function store(key, slot) {
  slots.set(key, slot);
  const durable = log.append({ key, ...slot }).then(() => {
    if (unsynced.get(key) === durable) unsynced.delete(key);
  });
  unsynced.set(key, durable);
}

/** The requests that nodes send to each other. A vote is never revealed before it is durable. */
const acceptor = {
  async peek({ key }) {
    const { accepted, state } = slotOf(key);
    if (!bug('peek-before-sync')) await unsynced.get(key);
    return { ok: true, accepted, state };
  },

  async prepare({ key, ballot }) {
    const slot = slotOf(key);
    const order = compare(ballot, slot.promised);
    if (order < 0) return { conflict: slot.promised };
    if (order > 0) store(key, { ...slot, promised: ballot });
    await unsynced.get(key);
    return { ok: true, accepted: slot.accepted, state: slot.state };
  },

  /** Accepts a state, and also promises the next ballot of the same proposer, which saves it a round trip. */
  async accept({ key, ballot, state }) {
    const slot = slotOf(key);
    if (compare(ballot, slot.accepted) !== 0) {
      if (compare(ballot, slot.promised) < 0) return { conflict: slot.promised };
      if (log.overloaded) return { busy: true };
      store(key, { promised: successor(ballot), accepted: ballot, state });
    }
    await unsynced.get(key);
    return { ok: true };
  },

  /** Returns the proposals that this node has accepted and that differ from the ballots in the caller's digest. */
  async differences({ digest }) {
    const known = new Map(digest);
    const proposals = [...slots]
      .filter(([key, slot]) => compare(slot.accepted, known.get(key) ?? ZERO) !== 0)
      .map(([key, { accepted, state }]) => ({ key, ballot: accepted, state }));
    return { ok: true, proposals };
  },
};

// Nodes call each other over HTTP. All of these calls are idempotent.

const agent = new http.Agent({ keepAlive: true, maxSockets: 64 });
const lastHeard = NODES.map(now);
const isUp = (node) => node === SELF || now() - lastHeard[node] < PEER_DOWN_MS;

async function readJson(stream) {
  const chunks = [];
  for await (const chunk of stream) chunks.push(chunk);
  return chunks.length === 0 ? {} : JSON.parse(Buffer.concat(chunks).toString());
}

function call(node, method, message) {
  if (node === SELF) return acceptor[method](message);
  return new Promise((resolve, reject) => {
    const request = http.request(`http://${addresses[node]}/paxos/${method}`, { method: 'POST', agent });
    const timer = setTimeout(() => {
      const error = new Error('the peer did not respond in time');
      reject(error);
      request.destroy(error);
    }, RPC_MS);
    request.on('close', () => clearTimeout(timer));
    request.on('error', (error) => {
      if (bug('reset-counts-as-delivered') && method === 'accept' && error.code === 'ECONNRESET')
        resolve({ ok: true });
      else reject(error);
    });
    request.on('response', (response) => {
      lastHeard[node] = now();
      readJson(response).then(
        (body) =>
          response.statusCode === 200 ? resolve(body) : reject(new Error(`status ${response.statusCode}`)),
        reject,
      );
    });
    request.end(JSON.stringify(message));
  });
}

/**
 * Sends a message to all nodes, and once more to those that are slow to respond. Resolves with `votes` if a majority
 * agrees, and otherwise with the `conflict` that a node reported, if there was one.
 */
function gather(method, message) {
  const members = bug('quorum-of-live-nodes') ? NODES.filter(isUp) : NODES;
  const majority = Math.floor(members.length / 2) + 1;
  return new Promise((resolve) => {
    const votes = [];
    const voters = new Set();
    const failed = new Set();
    let conflict;
    const finish = (result) => {
      clearTimeout(hedge);
      clearTimeout(timeout);
      resolve(result);
    };
    const receive = (node, reply) => {
      if (reply.ok || (bug('busy-counts-as-vote') && reply.busy)) {
        if (voters.has(node) && !bug('hedged-vote-counted-twice')) return;
        voters.add(node);
        votes.push(reply);
        if (votes.length >= majority) finish({ votes: [...votes] });
        return;
      }
      failed.add(node);
      if (reply.conflict && compare(reply.conflict, conflict ?? ZERO) > 0) conflict = reply.conflict;
      if (failed.size > NODES.length - majority) finish({ conflict });
    };
    const send = (node) =>
      call(node, method, message).then(
        (reply) => receive(node, reply),
        () => receive(node, {}),
      );
    const hedge = setTimeout(() => {
      // After a conflict, a new ballot is more promising than waiting for a node that may be down.
      if (conflict) return finish({ conflict });
      for (const node of NODES) if (!voters.has(node) && isUp(node)) void send(node);
    }, HEDGE_MS);
    const timeout = setTimeout(() => finish({ conflict }), RPC_MS);
    for (const node of NODES) void send(node);
  });
}

// The proposer runs one change at a time for each key.

/** An error after which the change has not taken effect and never will. */
class Unavailable extends Error {}

const proposers = new Map();
let changes = 0;

function proposerOf(key) {
  if (!proposers.has(key)) proposers.set(key, { counter: 0, tail: Promise.resolve() });
  return proposers.get(key);
}

const newest = (votes) => votes.reduce((a, b) => (compare(b.accepted, a.accepted) > 0 ? b : a));

/**
 * Applies `change` to a register exactly once. The function `change` returns the new value, or undefined to leave the
 * register as it is. Resolves with the resulting value and with whether the register was changed.
 */
function propose(key, change, deadline) {
  const proposer = proposerOf(key);
  const result = proposer.tail.then(() => runRounds(key, proposer, change, deadline));
  proposer.tail = result.catch(() => {});
  return result;
}

async function runRounds(key, proposer, change, deadline) {
  const id = bug('change-ids-restart') ? `${++changes}` : `${incarnation}.${++changes}`;
  let mayHaveApplied = false;
  for (let attempt = 0; now() < deadline && status === 'serving'; attempt++) {
    if (attempt > 0) await sleep(Math.random() * Math.min(200, 10 * 2 ** attempt));
    if (bug('last-attempt-decides-error')) mayHaveApplied = false;

    // A prepared ballot may be used for only one proposal, whatever becomes of that proposal.
    let prepared = proposer.prepared;
    proposer.prepared = undefined;
    if (prepared === undefined || compare(prepared.ballot, slotOf(key).promised) < 0) {
      proposer.counter = Math.max(proposer.counter, slotOf(key).promised[0]) + 1;
      const ballot = [proposer.counter, SELF, incarnation];
      const { votes, conflict } = await gather('prepare', { key, ballot });
      if (conflict) proposer.counter = Math.max(proposer.counter, conflict[0]);
      if (!votes) continue;
      prepared = { ballot, state: newest(votes).state };
    }

    // Another proposer may have completed an earlier attempt of this change, in which case the state has its id.
    let { state } = prepared;
    if (state.last[SELF] !== id) {
      const value = change(state.value);
      if (value !== undefined) state = { value, modified: Date.now(), last: { ...state.last, [SELF]: id } };
    }
    const changed = state.last[SELF] === id;
    mayHaveApplied ||= changed;

    const next = successor(prepared.ballot);
    proposer.counter = Math.max(proposer.counter, next[0]);
    const { votes, conflict } = await gather('accept', { key, ballot: prepared.ballot, state });
    if (votes) {
      proposer.prepared = { ballot: next, state };
      return { changed, value: state.value };
    }
    if (conflict) proposer.counter = Math.max(proposer.counter, conflict[0]);
  }
  if (mayHaveApplied) throw new Error('the outcome is unknown');
  throw new Unavailable('no majority is available');
}

/** Reads without writing if a majority has accepted the same ballot, and otherwise completes the newest proposal. */
async function readRound(key, deadline) {
  if (now() >= deadline) throw new Unavailable('the request has expired');
  const { votes } = await gather('peek', { key });
  if (!votes) throw new Unavailable('no majority is available');
  if (votes.every((vote) => compare(vote.accepted, votes[0].accepted) === 0)) return votes[0].state.value;
  return (await propose(key, () => undefined, deadline)).value;
}

/** Reads a register. Concurrent reads share a round, provided that it begins after all of them have arrived. */
function read(key, deadline) {
  const proposer = proposerOf(key);
  if (proposer.nextRead) return proposer.nextRead;
  const round = (proposer.lastRead ?? Promise.resolve()).then(() => {
    if (bug('read-joins-running-round'))
      return readRound(key, deadline).finally(() => (proposer.nextRead = undefined));
    proposer.nextRead = undefined;
    return readRound(key, deadline);
  });
  proposer.nextRead = round;
  proposer.lastRead = round.catch(() => {});
  return round;
}

/** Fetches the proposals that this node has missed. Each one is handled like an accept request that arrived late. */
async function repairForever() {
  for (let turn = 0; status === 'serving'; turn++) {
    await sleep(REPAIR_MS * (0.5 + Math.random()));
    const digest = [...slots].map(([key, slot]) => [key, slot.accepted]);
    const peer = PEERS[turn % PEERS.length];
    const { proposals } = await call(peer, 'differences', { digest }).catch(() => ({ proposals: [] }));
    for (const proposal of proposals) void acceptor.accept(proposal);
  }
}

// The HTTP interface serves both clients and peers. Status 503 guarantees that the request had no effect.

const inFlight = new Set();

function respond(response, code, body) {
  if (response.headersSent) return;
  response.writeHead(code, { 'content-type': 'application/json' });
  response.end(JSON.stringify(body));
}

async function serveClient(method, key, body) {
  const deadline = now() + REQUEST_MS;
  switch (method) {
    case 'GET':
      return [200, { value: await read(key, deadline) }];
    case 'PUT':
      return [200, await propose(key, () => body.value, deadline)];
    case 'DELETE':
      return [200, await propose(key, () => null, deadline)];
    case 'PATCH': {
      const result = await propose(key, (value) => (value === body.from ? body.value : undefined), deadline);
      return [result.changed ? 200 : 409, result];
    }
    default:
      return [405, { error: 'the method is not supported' }];
  }
}

async function route(request, response) {
  const [, area, name] = request.url.split('/');
  const body = await readJson(request);
  if (area === 'paxos' && Object.hasOwn(acceptor, name)) {
    if (status === 'starting') throw new Unavailable('the node is starting');
    return [200, await acceptor[name](body)];
  }
  if (status !== 'serving') throw new Unavailable(`the node is ${status}`);
  if (area === 'ready') return [200, {}];
  if (area !== 'keys' || !name) return [404, { error: 'there is no such resource' }];
  inFlight.add(response);
  try {
    return await serveClient(request.method, decodeURIComponent(name), body);
  } finally {
    inFlight.delete(response);
  }
}

const server = http.createServer({ keepAliveTimeout: 60_000 }, (request, response) => {
  route(request, response).then(
    ([code, body]) => respond(response, code, body),
    (error) => respond(response, error instanceof Unavailable ? 503 : 500, { error: error.message }),
  );
});

/** Rejects new clients, gives running requests a moment to finish, and closes the log. */
async function shutDown() {
  if (status === 'starting') process.exit(0);
  if (status === 'stopping') return;
  status = 'stopping';
  if (bug('append-after-close')) void log.close().catch(fatal);
  await sleep(DRAIN_MS);
  for (const response of inFlight) respond(response, 500, { error: 'the node is stopping' });
  server.close();
  await log.close();
  process.exit(0);
}

async function main() {
  process.on('SIGTERM', () => void shutDown().catch(fatal));
  const { hostname, port } = new URL(`http://${addresses[SELF]}`);
  server.on('error', fatal).listen(Number(port), hostname);
  await log.replay(restore);
  // The first snapshot makes the new incarnation durable before any ballot or id contains it.
  incarnation++;
  await log.start();
  lastHeard.fill(now());
  status = 'serving';
  console.log(`incarnation ${incarnation} serves ${slots.size} keys`);
  await repairForever();
}

main().catch(fatal);
