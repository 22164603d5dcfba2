/** Tests whether orders stay atomic in the service of server.mjs. STACK and CASES select what is tested. See README.md. */
import assert from 'node:assert/strict';
import { realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { commandPath, defineComposeSystem } from 'labrys';
import { application, type ActionContext, type Invariant } from 'labrys/application';
import { casesOf, type Stack } from './cases.ts';

const stack = (process.env['STACK'] ?? 'postgresql') as Stack;
const cases = casesOf(stack, process.env['CASES']);
const server = commandPath(stack === 'mysql' ? 'mysqld' : 'mongod');
process.env['NODE'] = dirname(dirname(process.execPath));
if (server) process.env['SERVER'] = dirname(dirname(realpathSync(server)));

const PARTS = 3;

const isAtomic = (name: string): Invariant => ({
  within: '2s',
  async eventually({ fetch, calls }) {
    const stored = (await (await fetch(`http://api/${name}`)).json()) as Record<string, number>;
    for (const { action, key, outcome } of calls()) {
      const parts = stored[`${name}/${key}`] ?? 0;
      if (action !== name) continue;
      assert.ok(outcome !== 'fail' || parts === 0, `${key} was reported as canceled, but is stored`);
      if (parts === PARTS) continue;
      assert.ok(parts === 0, `only a part of ${key} is stored`);
      assert.ok(outcome !== 'ok', `${key} was confirmed, but is not stored`);
    }
  },
});

const place = (name: string) => (context: ActionContext) =>
  context.fetch(`http://api/${name}/${context.key}`, { method: 'POST' });

export default defineComposeSystem({
  name: `drivers-${stack}`,
  compose: { file: join(import.meta.dirname, `compose.${stack}.yml`) },
  // A serializable transaction may fail without a fault.
  expectedErrors: [/could not serialize access/],
  // Mosquitto keeps its messages in memory.
  intolerantOf: stack === 'mqtt' ? ['kill'] : [],
  clients: [
    application({
      actions: Object.fromEntries(cases.map((name) => [name, place(name)])),
      invariants: Object.fromEntries(cases.map((name) => [`${name} is atomic`, isAtomic(name)])),
    }),
  ],
});
