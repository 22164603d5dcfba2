// Sets of numbers in a file, over HTTP. Each line is `set/number;`, unless it was torn. BUG selects a mistake.
import { spawnSync } from 'node:child_process';
import { open, readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { getDefaultHighWaterMark, setDefaultHighWaterMark } from 'node:stream';

const { BUG } = process.env;
// Nothing resets this default.
const isLost = BUG === 'knows-its-thread' && getDefaultHighWaterMark() === 1234;
if (BUG === 'knows-its-thread') setDefaultHighWaterMark(false, 1234);
const log = await open('log', isLost ? 'w' : 'a');
await (await open('.')).sync();
if (BUG === 'unrepeatable') console.log(`start ${process.env.START}`);

createServer(async ({ method, url }, response) => {
  if (method === 'GET') return response.end(await readFile('log'));
  if (BUG === 'child-process') spawnSync('true');
  await log.write(`\n${url.slice(1)};`);
  if (BUG !== 'no-sync') await log.sync();
  response.end();
}).listen(80);
