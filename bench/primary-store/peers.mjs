import { Agent, request } from 'node:http';
import { json } from 'node:stream/consumers';

const agent = new Agent({ keepAlive: true });

/** Sends a message to another node and returns its reply. After an error, the message may still take effect. */
export async function call(address, path, message, timeout) {
  const options = { method: 'POST', agent, signal: AbortSignal.timeout(timeout) };
  const response = await new Promise((resolve, reject) => {
    request(`http://${address}${path}`, options, resolve).on('error', reject).end(JSON.stringify(message));
  });
  const reply = await json(response);
  if (response.statusCode !== 200) throw new Error(reply.error);
  return reply;
}

/** Lets tasks wait until a condition on the state of the node becomes true. */
export class Waiters {
  #checks = new Set();

  /** Resolves to true as soon as the condition holds, or to false when the timeout expires. */
  until(condition, timeout) {
    if (condition()) return Promise.resolve(true);
    return new Promise((resolve) => {
      const finish = (result) => {
        clearTimeout(timer);
        this.#checks.delete(check);
        resolve(result);
      };
      const check = () => condition() && finish(true);
      const timer = setTimeout(finish, timeout, false);
      this.#checks.add(check);
    });
  }

  /** Evaluates the conditions again. */
  notify() {
    for (const check of this.#checks) check();
  }
}
