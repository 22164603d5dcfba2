/**
 * An HTTP service that places orders through unmodified drivers and ORMs. STACK names the module that has the cases, and
 * CASES may select some of them. Each case has its own pool of connections.
 *
 * `POST /CASE/KEY` places an order, which consists of three parts. `GET /CASE` returns how many parts of each order are
 * stored. The status 409 says that the library has canceled the order.
 */
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { casesOf } from './cases.ts';

const { STACK, CASES } = process.env;
const stack = await import(`./${STACK}.mjs`);
// The database may still be recovering from a crash.
while (
  await stack.prepare().then(
    () => false,
    (error) => (console.error(error.message), true),
  )
)
  await sleep(500);
const place = new Map();
for (const name of casesOf(STACK, CASES)) place.set(name, await stack.cases[name]());

// Some libraries report a broken idle connection as an event, which would otherwise end the process.
process.on('uncaughtException', (error) => console.error('uncaught:', error.message));

createServer(async (request, response) => {
  const [, name, key] = request.url.split('/');
  try {
    if (request.method === 'POST') await place.get(name)(`${name}/${key}`);
    else if (place.has(name)) response.write(JSON.stringify(await stack.countParts(`${name}/`)));
  } catch (error) {
    response.statusCode = error.isCanceled ? 409 : 500;
    response.write(String(error.message).trim().split('\n').at(-1));
  }
  response.end();
}).listen(8080);
