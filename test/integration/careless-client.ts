import { EventEmitter } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { clientFor, defineSystem } from 'labrys';
import set from 'labrys/workloads/set';
import { parseNemesis } from '../../harness/plan/parse.ts';

const sets = new Map<unknown, number[]>();
let additions = 0;
let hasFailedRead = false;

const later = (act: () => unknown): void => void setTimeout(act);
function fail(message: string): never {
  throw new Error(message);
}

/** A correct set in this process, whose clients leave errors unhandled in every phase of a run. */
export default defineSystem({
  name: 'careless',
  size: 1,
  ports: {},
  bugs: {
    'loses-additions': 'some acknowledged additions are lost',
    'no-await': 'the client does not wait for an addition that fails',
    'in-labrys': 'the client provokes a programming error in Labrys’ own code',
  },
  recipe: () => ({ command: ['sleep', '600'] }),
  ready: async () => {},
  async setup() {
    // The error of a socket has no stack frame that shows where the socket came from.
    await new Promise((closed) =>
      connect(1, '127.0.0.1')
        .on('close', closed)
        .on('error', (error) =>
          later(() => {
            throw error;
          }),
        ),
    );
    await sleep(10);
  },
  clients: [
    clientFor(set, ({ settings: { bug } }) => ({
      async add({ key, value }) {
        const number = ++additions;
        if (bug === 'no-await' && number === 3) return void sleep(20).then(() => fail('the addition failed'));
        if (bug === 'in-labrys') setTimeout(parseNemesis, 0, undefined as never);
        if (bug !== 'loses-additions' || number % 5 !== 0) sets.set(key, [...(sets.get(key) ?? []), value]);
        if (number === 4) later(() => new EventEmitter().emit('error', new Error('an event')));
        if (number === 8) void Promise.reject(new Error('a rejection'));
        // These two calls never return, so only their clients' failures can end them before the deadline.
        await (number === 4 || number === 8 ? new Promise(() => {}) : sleep(1));
      },
      async read({ key }) {
        if (!hasFailedRead) later(() => fail('a timer'));
        hasFailedRead = true;
        await sleep(5);
        return sets.get(key) ?? [];
      },
      [Symbol.asyncDispose]: async () => later(() => fail('closing')),
    })),
  ],
});
