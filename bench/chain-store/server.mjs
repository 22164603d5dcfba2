// A store of lists that is replicated along a fixed chain.
//
// Usage: node server.mjs DATA_DIRECTORY OWN_ADDRESS HEAD_ADDRESS ... TAIL_ADDRESS
//
// The head numbers each write, and every node syncs an entry before it passes the entry to its successor. An entry is
// committed when the tail has synced it. Clients may use any node. That node forwards writes to the head, and serves
// reads from its own copy, at the version that the tail reports. No write succeeds while a node is unreachable.
//
// A node may lose the end of its log to a damaged disk. The head and the tail therefore compare their logs with all
// other nodes after each start, before they number a write or report a version.
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { REQUEST_WINDOW } from './state.mjs';
import { Storage } from './storage.mjs';
import { HttpError, bug, call, fatal, log, notify, readJson, until } from './support.mjs';

const RETRY_BUDGET_MS = 4000;
const RETRY_PAUSE_MS = 150;
const COMMIT_WAIT_MS = 800;
const HEARTBEAT_MS = 500;
const TRANSFER_MS = 5000;
const DRAIN_MS = 1000;
const MAX_UNCOMMITTED = 200;

const [directory, self, ...chain] = process.argv.slice(2);
const [head, tail] = [chain[0], chain.at(-1)];
const successor = chain[chain.indexOf(self) + 1];
const peers = chain.filter((address) => address !== self);
const storage = new Storage(directory);
const { state } = storage;

/** Whether this node has made sure that its log contains every committed entry. */
let joined = false;
let stopping = false;
/** The highest sequence number that the successor has reported as committed. */
let acknowledged = 0;
/** The token of the predecessor's current session. Delayed requests from earlier sessions are rejected. */
let session = randomUUID();

const committed = () => (self === tail ? state.seq : Math.min(acknowledged, state.seq));
const status = () => ({ seq: state.seq, committed: committed() });

// Replication.

/** Starts a new session, and reports the end of the log once the writes of earlier sessions are durable. */
async function onHello() {
  const token = (session = randomUUID());
  await storage.settled();
  return { ...status(), session: token };
}

async function onAppend({ session: token, entries, snapshot }) {
  if (token !== session) throw new HttpError(409, 'the session has ended');
  if (snapshot) await storage.install(snapshot);
  else if (entries.length > 0) {
    if (entries[0].seq !== storage.accepted + 1)
      throw new HttpError(409, 'the entries do not follow the log');
    await storage.append(entries);
  }
  // A short wait usually lets this response carry the acknowledgment of the tail.
  await until(() => committed() === state.seq, 200);
  return status();
}

function acknowledge(seq) {
  acknowledged = Math.max(acknowledged, seq);
  notify();
}

function snapshotForSuccessor() {
  const snapshot = state.dump();
  if (bug('transfer-drops-versions'))
    snapshot.lists = snapshot.lists.map(([key, elements]) => [
      key,
      elements.map(([value]) => [value, snapshot.seq]),
    ]);
  return snapshot;
}

/** Sends durable entries to the successor for as long as the process runs. */
async function replicate() {
  for (;;) {
    try {
      const hello = await call(successor, '/peer/hello', {}, TRANSFER_MS / 2);
      acknowledge(hello.committed);
      let progress = hello;
      for (;;) {
        await until(() => state.seq > progress.seq || committed() < state.seq, HEARTBEAT_MS);
        const entries = storage.entriesAfter(progress.seq);
        const payload = entries ? { entries } : { snapshot: snapshotForSuccessor() };
        const timeout = entries ? TRANSFER_MS / 2 : TRANSFER_MS;
        progress = await call(successor, '/peer/append', { session: hello.session, ...payload }, timeout);
        acknowledge(progress.committed);
      }
    } catch (error) {
      log(`replication to ${successor} was interrupted: ${error.message}`);
      await sleep(RETRY_PAUSE_MS);
    }
  }
}

/** Copies any entries that the head has lost. The order of the chain ensures that no entry in transit is missed. */
async function joinAsHead() {
  for (const peer of peers) {
    const { seq } = await call(peer, '/peer/hello', {}, TRANSFER_MS / 2);
    if (seq > state.seq) await storage.install(await call(peer, '/peer/snapshot', {}, TRANSFER_MS));
    if (seq > state.seq) throw new Error(`${peer} has lost entries in the meantime`);
  }
}

/** Waits until the tail has every entry that it may have reported before it restarted. */
async function joinAsTail() {
  if (bug('tail-trusts-its-log')) return;
  const others = await Promise.all(peers.map((peer) => call(peer, '/peer/status', {})));
  const target = Math.max(...others.map(({ seq }) => seq));
  if (!(await until(() => state.seq >= target, TRANSFER_MS)))
    throw new Error(`entry ${target} has not arrived`);
}

async function join() {
  while (!joined) {
    try {
      if (self === head) await joinAsHead();
      else if (self === tail) await joinAsTail();
      joined = true;
    } catch (error) {
      log(`cannot join the chain yet: ${error.message}`);
      await sleep(RETRY_PAUSE_MS);
    }
  }
  log(`joined the chain at entry ${state.seq}`);
  if (successor) await replicate();
}

// Writes at the head, and versions at the tail.

/** The sequence numbers of requests that have been accepted but are not yet durable, by request id. */
const unsynced = new Map();

/** Executes a write at most once. `after` is a sequence number from before the first attempt of the request. */
async function onWrite({ id, after, steps }) {
  if (!joined || stopping) throw new HttpError(503, 'the head is not accepting writes');
  let seq = state.requests.get(id)?.seq;
  if (!bug('retry-overtakes-sync')) seq ??= unsynced.get(id);
  if (seq === undefined) {
    if (after < state.seq - REQUEST_WINDOW) throw new HttpError(503, 'the request is too old');
    if (storage.accepted - committed() >= MAX_UNCOMMITTED) throw new HttpError(503, 'the chain is congested');
    seq = storage.accepted + 1;
    const appends = steps.filter(([f]) => f === 'append').map(([, key, value]) => [key, value]);
    unsynced.set(id, seq);
    await storage.append([{ seq, id, time: Date.now(), appends }]);
    unsynced.delete(id);
  }
  const done = () => committed() >= seq || (bug('shutdown-releases-writers') && stopping);
  if (!(await until(done, COMMIT_WAIT_MS))) throw new HttpError(504, 'the write has not been committed yet');
  return state.evaluate(steps, seq - 1);
}

function onVersion() {
  if (!joined) throw new HttpError(503, 'the tail is catching up');
  return state.seq;
}

// Client requests.

const incarnation = bug('request-ids-from-pid') ? `${self}-${process.pid}` : randomUUID().slice(-17);
let requestCount = 0;

async function write(steps) {
  const request = { id: `${incarnation}-${++requestCount}`, after: state.seq, steps };
  const deadline = performance.now() + RETRY_BUDGET_MS;
  let mayHaveApplied = false;
  for (;;) {
    try {
      return await (self === head ? onWrite(request) : call(head, '/peer/write', request));
    } catch (error) {
      if (error.status === 507 && !mayHaveApplied) throw new HttpError(503, error.message);
      mayHaveApplied ||= error.status !== 503 && error.code !== 'ECONNREFUSED';
      if (stopping || performance.now() >= deadline)
        throw new HttpError(mayHaveApplied ? 504 : 503, error.message);
      await sleep(RETRY_PAUSE_MS);
    }
  }
}

let versionQuery;

/** Returns the sequence number of the last committed entry. */
function currentVersion() {
  if (self === tail) return onVersion();
  if (!bug('shared-version-query')) return call(tail, '/peer/version', {});
  return (versionQuery ??= call(tail, '/peer/version', {}).finally(() => (versionQuery = undefined)));
}

async function read(steps) {
  for (let attempt = 1; ; attempt++) {
    try {
      const version = await currentVersion();
      if (!(await until(() => state.seq >= version, COMMIT_WAIT_MS)))
        throw new Error('this node is catching up');
      return state.evaluate(steps, version);
    } catch (error) {
      if (stopping || attempt === 2) throw new HttpError(503, error.message);
      await sleep(RETRY_PAUSE_MS);
    }
  }
}

const isStep = (step) =>
  Array.isArray(step) && ['r', 'append'].includes(step[0]) && typeof step[1] === 'string';

function onTransaction(steps) {
  if (!Array.isArray(steps) || !steps.every(isStep))
    throw new HttpError(400, 'the body must be a list of steps');
  if (stopping) throw new HttpError(503, 'the node is shutting down');
  return steps.some(([f]) => f === 'append') ? write(steps) : read(steps);
}

// The HTTP server and the lifecycle of the process.

const routes = new Map([
  ['/txn', onTransaction],
  ['/peer/write', onWrite],
  ['/peer/version', onVersion],
  ['/peer/hello', onHello],
  ['/peer/append', onAppend],
  ['/peer/status', status],
  ['/peer/snapshot', () => state.dump()],
]);
/** The number of client requests in progress, including the writes that other nodes have forwarded. */
let active = 0;

async function handle(request, response) {
  const counted = request.url === '/txn' || request.url === '/peer/write';
  const send = (code, body) =>
    response.writeHead(code, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  if (counted) active++;
  try {
    const route = routes.get(request.url);
    if (request.url === '/health') send(200, status());
    // oxlint-disable-next-line typescript/await-thenable -- Some routes return promises.
    else if (route) send(200, await route(await readJson(request)));
    else send(404, { error: 'there is no such path' });
  } catch (error) {
    send(error.status ?? 500, { error: error.message });
  } finally {
    if (counted) active--;
    notify();
  }
}

/** Lets requests in progress finish, and writes a snapshot so that the next start is quick. */
async function shutDown() {
  if (stopping) return;
  stopping = true;
  notify();
  await until(() => active === 0, DRAIN_MS);
  await storage.compact({ final: true });
  log('stopped');
  process.exit(0);
}

await storage.recover().catch(fatal);
process.on('SIGTERM', () => void shutDown());
const { hostname, port } = new URL(`http://${self}`);
createServer((request, response) => void handle(request, response))
  .on('error', fatal)
  .listen(Number(port), hostname, () => void join().catch(fatal));
