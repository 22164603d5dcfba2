import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { clientsOn, defineSystem, HttpClient } from 'labrys';
import set from 'labrys/workloads/set';

let starts = 0;
const hasRun = (): boolean => readdirSync(process.argv.at(-1) as string).length > 0;
const ignores = (bug: string): boolean =>
  (bug === 'fails-at-first' && !hasRun()) || (bug === 'fails-at-last' && hasRun());

/** A system with a single node, which stores its data in a file. */
export default defineSystem({
  name: 'log',
  size: 1,
  ports: { http: 80 },
  options: { tolerates: { about: 'crashes, or nothing', default: 'crashes' } },
  intolerantOf: (options) => (options['tolerates'] === 'nothing' ? ['kill', 'disk'] : []),
  bugs: {
    'no-sync': 'additions are acknowledged before they are durable',
    'child-process': 'the server starts a program',
    unrepeatable: 'the recipe is not a pure function',
    'knows-its-thread': 'the server loses its file if Node’s library has state from an earlier life',
    'hides-in-its-thread': 'the server loses its file unless Node’s library has state from an earlier life',
    'slower-in-its-thread': 'the server syncs twice if Node’s library has state from an earlier life',
    'ignores-additions': 'the server acknowledges additions that it does not make',
    'wears-its-thread': 'the server ignores additions from its third life in the same thread on',
    'fails-at-first':
      'the server ignores additions until the results folder, the last argument of `labrys`, has a run',
    'fails-at-last': 'the server ignores additions once that folder has a run',
    'no-await': 'the client does not wait for the answer',
    'uncaught-error': 'a timer of the client throws an error',
  },
  recipe: (_, __, { bug = '' }) => ({
    command: ['node', join(import.meta.dirname, 'log-server.mjs')],
    env: { BUG: ignores(bug) ? 'ignores-additions' : bug, START: String(++starts) },
  }),
  async ready(node, { signal }) {
    await using http = new HttpClient();
    await http.request({ address: node.address('http'), path: '/', signal });
  },
  version: async (node) => `${await node.state()} at ${node.member?.host}`,
  clients: [
    clientsOn(() => {
      const http = new HttpClient();
      return { http, close: () => http[Symbol.asyncDispose]() };
    })(set, ({ http }, { node, settings: { bug } }) => ({
      async add({ key, value, signal }) {
        if (bug === 'uncaught-error') setTimeout(() => JSON.parse('{') as unknown);
        const answered = http.request({
          address: node.address('http'),
          path: `/${key}/${value}`,
          method: 'PUT',
          signal,
        });
        if (bug === 'no-await') answered.catch(() => {});
        else await answered;
      },
      async read({ key, signal }) {
        const { text } = await http.request({ address: node.address('http'), path: '/', signal });
        return [...text.matchAll(/^(\w+)\/(\d+);/gm)].flatMap(([, name, value]) =>
          name === key ? Number(value) : [],
        );
      },
    })),
  ],
});
