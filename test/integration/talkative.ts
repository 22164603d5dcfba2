/** A register whose node and client repeat every secret that they know. */
import { clientFor, defineSystem } from 'labrys';
import register from 'labrys/workloads/register';

const SERVER = `
const [address, ...rest] = process.argv.slice(2);
const known = [process.env.STORE_PASSWORD, ...rest].join(' ');
console.log(JSON.stringify(process.env));
console.error('connecting to db://app:planted-in-log@db with', encodeURIComponent(known));
if (process.env.MISTAKE === 'crash') throw new Error('cannot log in with ' + known);
process.stdout.write('in two parts: ' + known.slice(0, 9));
setTimeout(() => console.log(known.slice(9)), 100);
require('node:fs').writeFileSync('settings', known);
const values = new Map();
let requests = 0;
require('node:http').createServer((request, response) => {
  const { key, from, to, read } = JSON.parse(decodeURIComponent(request.url.slice(1)));
  if (++requests % 20 === 0) return response.writeHead(500).end(known);
  const value = values.get(key) ?? null;
  if (!read && (from === undefined || from === value) && process.env.MISTAKE !== 'forget') values.set(key, to);
  response.end(JSON.stringify(value));
}).listen(address.split(':')[1], address.split(':')[0]);`;

export default defineSystem({
  name: 'talkative',
  ports: { http: 8080 },
  size: 1,
  options: {
    password: { about: 'the password of the store', default: '' },
    login: { about: 'a secret that only the recipe reveals as one', default: '' },
    mistake: { about: 'what the node does wrong', default: 'none', choices: ['none', 'forget', 'crash'] },
  },
  expectedErrors: [/^db:\/\/app:planted-in-error@db refused/],
  recipe: (self, _, { options }) => ({
    command: [
      'node',
      'server.cjs',
      self.address('http'),
      options['password'] ?? '',
      '--token=planted-in-flag',
    ],
    env: {
      STORE_PASSWORD: 'planted-"in"-recipe',
      ADMIN_PASSWORD: options['login'] ?? '',
      MISTAKE: options['mistake'] ?? '',
    },
    files: { 'server.cjs': SERVER },
  }),
  async ready(node, { signal }) {
    await (await fetch(`http://${node.address('http')}/{"read":true}`, { signal })).text();
  },
  clients: [
    clientFor(register, ({ node }) => {
      const token = process.env['DEPLOY_TOKEN'];
      console.log(`opening a client with ${token}`);
      const ask = async (request: object, signal: AbortSignal): Promise<number | null> => {
        const reply = await fetch(`http://${node.address('http')}/${JSON.stringify(request)}`, { signal });
        if (reply.ok) return (await reply.json()) as number | null;
        throw new Error(`db://app:planted-in-error@db refused ${token}: ${await reply.text()}`);
      };
      return {
        read: ({ key, signal }) => ask({ key, read: true }, signal),
        write: async ({ key, value, signal }) => void (await ask({ key, to: value }, signal)),
        cas: async ({ key, value: [from, to], signal }) => (await ask({ key, from, to }, signal)) === from,
      };
    }),
  ],
});
