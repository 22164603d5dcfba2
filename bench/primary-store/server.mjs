// A key-value server with a fixed primary. There is no failover, so the store is unavailable while the primary is down.
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Backup } from './backup.mjs';
import { Primary } from './primary.mjs';
import { Storage } from './storage.mjs';

const { BACKUPS, BUG, HOST, PORT, PRIMARY, ROLE } = process.env;

const storage = new Storage();
for (;;) {
  try {
    await storage.recover();
    break;
  } catch (error) {
    console.error(`recovery failed and will be retried: ${error.message}`);
    await sleep(200);
  }
}
console.log(`recovered up to entry ${storage.state.position}`);

let requests = 0;
const nextId = () => (BUG === 'reuses-request-ids' ? `${HOST}-${requests++}` : randomUUID());

const role =
  ROLE === 'primary'
    ? new Primary(storage, BACKUPS.split(',').filter(Boolean))
    : new Backup(storage, PRIMARY);
const routes = {
  ...role.routes,
  '/health': () => ({}),
  '/read': async ({ key }) => ({ value: await role.read(key) }),
  // `since` is the current log position. If the command is ever executed, its log entry comes after that position.
  '/write': ({ key, value, expected }) =>
    role.write({ id: nextId(), since: storage.state.position, key, value, expected }),
};

async function handle(request, response) {
  try {
    const reply = await routes[request.url](await json(request));
    response.end(JSON.stringify(reply));
  } catch (error) {
    response.statusCode = 503;
    response.end(JSON.stringify({ error: error.message }));
  }
}

createServer((request, response) => void handle(request, response)).listen(Number(PORT), HOST);
