// A store whose first node orders all commands and keeps the list of members. The other members forward commands to it.
// node server.mjs <data directory> <my host:port> <first node's host:port> <name of each initial member ...>
import {
  appendFileSync,
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';

const [folder, self, primary, ...names] = process.argv.slice(2);
const read = (file) => (existsSync(`${folder}/${file}`) ? readFileSync(`${folder}/${file}`, 'utf8') : '');

/** Maps each member's name to its ID. A node that is added again gets a new ID. */
const members = new Map(names.map((name) => [name, 0]));
const values = new Map();
let lastId = 0;

const set = (key, value) => void values.set(key, value);
const push = (key, value) => set(key, [...(values.get(key) ?? []), value]);
const commands = {
  members: () => [...members].map(([name, id]) => ({ name, id })),
  add: (name) => (members.set(name, ++lastId), lastId),
  remove: (name) => void members.delete(name),
  get: (key) => values.get(key),
  put: set,
  swap: (key, from, to) => values.get(key) === from && (set(key, to), true),
  increment: (key, amount) => set(key, (values.get(key) ?? 0) + amount),
  push,
  shift: (key) => values.get(key)?.shift(),
  batch: (steps) => steps.map(([command, ...args]) => commands[command](...args)),
};

// If the previous process was killed before its last sync, a power failure could still undo what this one reads.
append('log', '');
for (const line of read('log').split('\n').filter(Boolean)) commands.batch([JSON.parse(line)]);

function append(file, text) {
  appendFileSync(`${folder}/${file}`, text, { flush: true });
  const descriptor = openSync(folder, 'r');
  fsyncSync(descriptor);
  closeSync(descriptor);
}

async function send(to, path, body) {
  const reply = await fetch(`http://${to}${path}`, { method: 'POST', body: JSON.stringify(body) });
  return [reply.status, await reply.json()];
}

/** Handles a request, and returns the status and the body of the response. The status 409 means that nothing was done. */
async function answer(path, body) {
  if (path === '/join') {
    // A data directory belongs to one member for good.
    if (read('id')) return [409, 'this node has already been a member'];
    const [status, id] = await send(body.through, '/', ['add', read('name')]);
    if (status === 200) writeFileSync(`${folder}/id`, String(id), { flush: true });
    return [status, id];
  }
  if (path === '/')
    return await send(primary, '/order', { name: read('name'), id: Number(read('id')), command: body });
  const { name, id, command } = body;
  if (members.get(name) !== id) return [409, `${name} is not a member`];
  if (command[0] === 'remove' && command[1] === names[0]) return [409, 'the first node cannot be removed'];
  if (command[0] !== 'get' && command[0] !== 'members') append('log', `${JSON.stringify(command)}\n`);
  return [200, commands.batch([command])[0]];
}

const [host, port] = self.split(':');
createServer((request, response) => {
  let text = '';
  request.on('data', (chunk) => (text += chunk));
  request.on('end', async () => {
    const [status, body] = await answer(request.url, JSON.parse(text)).catch((error) => [502, error.message]);
    response.writeHead(status).end(JSON.stringify(body ?? null));
  });
}).listen(Number(port), host);
