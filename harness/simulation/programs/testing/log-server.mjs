// An HTTP server that stores sets of numbers in a file. Each line has the form `set/number;`, unless the write was
// torn. The environment variable BUG selects a seeded bug.
import { spawnSync } from 'node:child_process';
import { open, readFile } from 'node:fs/promises';
import { createServer } from 'node:http';

const { BUG } = process.env;
// We detect a reused thread by setting a property on a built-in function, because the simulation does not reset such
// properties between incarnations.
const isReused = Math.abs.left === true;
Math.abs.left = true;
if (BUG === 'wears-its-thread') Math.abs.lives = (Math.abs.lives ?? 0) + 1;
const ignoresAdditions = BUG === 'ignores-additions' || (BUG === 'wears-its-thread' && Math.abs.lives > 2);
const isLost = isReused ? BUG === 'knows-its-thread' : BUG === 'hides-in-its-thread';
const log = await open('log', isLost ? 'w' : 'a');
await (await open('.')).sync();
if (BUG === 'unrepeatable') console.log(`start ${process.env.START}`);

createServer(async ({ method, url }, response) => {
  if (method === 'GET') return response.end(await readFile('log'));
  if (BUG === 'child-process') spawnSync('true');
  if (!ignoresAdditions) await log.write(`\n${url.slice(1)};`);
  if (BUG !== 'no-sync') await log.sync();
  if (BUG === 'slower-in-its-thread' && isReused) await log.sync();
  response.end();
}).listen(80);
