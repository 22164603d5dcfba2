// Small helpers that the modules of the server share.
import { Agent, request } from 'node:http';

/** Returns whether the seeded bug with this name is switched on. */
export const bug = (name) => process.env.BUG === name;

export const log = (message) => console.log(`${new Date().toISOString()} ${message}`);

/** Ends the process. After an I/O error, only recovery can determine what the disk contains. */
export function fatal(error) {
  log(`fatal: ${error.stack}`);
  process.exit(1);
}

/** An error with an HTTP status. The status 503 guarantees that the request had no effect. */
export class HttpError extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/** Returns a function that runs asynchronous jobs one at a time, in the order of the calls. */
export function serializer() {
  let last = Promise.resolve();
  return (job) => (last = last.then(job));
}

const waiters = new Set();

/** Checks the conditions of all pending calls of `until`. It must be called after each change of shared state. */
export function notify() {
  for (const check of waiters) check();
}

/** Resolves to true as soon as the condition holds, or to false after `ms` milliseconds. */
export function until(condition, ms) {
  if (condition()) return Promise.resolve(true);
  return new Promise((resolve) => {
    const finish = (result) => {
      clearTimeout(timer);
      waiters.delete(check);
      resolve(result);
    };
    const check = () => condition() && finish(true);
    const timer = setTimeout(finish, ms, false);
    waiters.add(check);
  });
}

export async function readJson(stream) {
  const chunks = [];
  for await (const chunk of stream) chunks.push(chunk);
  return JSON.parse(Buffer.concat(chunks).toString());
}

const agent = new Agent({ keepAlive: true, keepAliveMsecs: 600_000 });

/** Posts JSON to another node and returns its response. Rejects if that takes more than `ms` milliseconds. */
export function call(address, path, body, ms = 1000) {
  let timer;
  return new Promise((resolve, reject) => {
    const outgoing = request(`http://${address}${path}`, { method: 'POST', agent }, (response) => {
      readJson(response).then((reply) => {
        if (response.statusCode === 200) resolve(reply);
        else reject(new HttpError(response.statusCode, reply.error));
      }, reject);
    });
    timer = setTimeout(() => outgoing.destroy(new Error(`${address} did not respond in time`)), ms);
    outgoing.on('error', reject);
    outgoing.end(JSON.stringify(body));
  }).finally(() => clearTimeout(timer));
}
