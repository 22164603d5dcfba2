// Prints any state that an earlier incarnation left in this thread, and then leaves the same state behind for the next
// incarnation.
import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { hash } from 'node:crypto';
import { hasSubscribers, subscribe } from 'node:diagnostics_channel';
import { EventEmitter, once } from 'node:events';
import fs, { linkSync } from 'node:fs';
import http from 'node:http';
import { builtinModules, createRequire, registerHooks } from 'node:module';
// oxlint-disable-next-line import/no-unassigned-import -- it prints the clocks and random numbers
import './unpredictable.mjs';
import { sep } from './reexport.cjs';

const require = createRequire(import.meta.url);
const { pid } = process;
const say = (...values) => console.log(pid, performance.now(), ...values);

say(globalThis.left, [].left, linkSync.left, process.env.LEFT, process.exitCode, Error.stackTraceLimit);
say(sep, process.cwd(), process.umask(), process.eventNames(), process.stdout.eventNames());
say(hasSubscribers('net.client.socket'), require('./replacement.cjs').left, fs.openSync('file'));
say(performance.getEntries().length, EventEmitter.prototype.left, http.globalAgent.totalSocketCount);
console.count();
console.group();

const server = http.createServer(({ url }, response) => url !== '/never' && response.end('answer'));
await once(server.listen(0), 'listening');
const url = `http://n1:${server.address().port}`;
const reply = await fetch(url);
say(url, reply.headers.get('date'), await reply.text());
await once(http.get(url), 'response');
fetch(`${url}/never`).catch((error) => {
  say(error.cause.code);
  fetch(`${url}/never`, { signal: AbortSignal.timeout(1e6) }).catch(() => say('too late'));
});
// This request is still in progress when the program is killed.
setTimeout(() => fetch(`${url}/never`).catch(() => say('too late')), 90_000);

// Some built-in modules add properties to other built-in modules. These properties must still be present in a reused
// thread.
const names = builtinModules.filter(
  (name) => !/^(node:|_|internal|domain|inspector|repl|trace_events|module|process)/.test(name),
);
const describe = (object, depth) =>
  Object(object) === object && depth > 0
    ? Reflect.ownKeys(object)
        .map(
          (key) =>
            `${String(key)}(${describe(Object.getOwnPropertyDescriptor(object, key).value, depth - 1)})`,
        )
        .toSorted()
    : '';
for (const name of names) say(name, hash('md5', String(describe({ ...require(name) }, 3))));
say(describe(process, 1).join(), describe(globalThis, 1).join());

globalThis.left = EventEmitter.prototype.left = require('./replacement.cjs').left = pid;
// oxlint-disable-next-line no-extend-native -- as polyfills do
Array.prototype.left = process.env.LEFT = process.exitCode = Error.stackTraceLimit = pid;
fs.linkSync = Object.assign(() => {}, { left: pid });
require('node:module').syncBuiltinESMExports();
process.chdir('/simulated/tmp');
process.umask(0);
process.on('SIGHUP', say).stdout.on('left', say);
setInterval(say, 60_000, 'interval');
subscribe('net.client.socket', () => say('socket'));
registerHooks({ resolve: (name, context, next) => (say(name), next(name, context)) });
createHook({ init: (_, type) => type === 'TCPSERVERWRAP' && fs.writeSync(1, `server of ${pid}\n`) }).enable();
new AsyncLocalStorage().enterWith(pid);
say('all is left behind');
