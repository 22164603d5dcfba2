// Sets of numbers in a file, over HTTP. Each line is `set/number;`, unless it was torn. BUG selects a mistake.
import { spawnSync } from 'node:child_process';
import { open, readFile } from 'node:fs/promises';
import { createServer } from 'node:http';

const { BUG } = process.env;
const log = await open('log', 'a');
await (await open('.')).sync();
if (BUG === 'unrepeatable') console.log(`start ${process.env.START}`);

createServer(async ({ method, url }, response) => {
  if (method === 'GET') return response.end(await readFile('log'));
  if (BUG === 'child-process') spawnSync('true');
  await log.write(`\n${url.slice(1)};`);
  if (BUG !== 'no-sync') await log.sync();
  response.end();
}).listen(80);
