/**
 * Prepares a thread for another life of its program, so that a search does not compile and optimise Node's library again for each
 * seed. The program's modules are loaded anew. What Node's library remembers of the last life is reset here.
 */
import { evaluate, onLoad } from './bindings.ts';
import { dropTimers } from './event-loop.ts';
import { builtin, define, internalBinding, realm, type Internal } from './internals.ts';
import { resets } from './kernel.ts';
import { Snapshot } from './snapshot.ts';

/** Native objects of past lives are never freed, and keep their programs in memory. */
const MAX_HEAP_BYTES = 2 ** 28;
const FETCH = 'internal/deps/undici/undici';
/** To read one of these globals loads {@link FETCH}, whose dispatcher the package `undici` would then use. */
const OF_FETCH = /^(FormData|Headers|Request|Response|WebSocket|EventSource|(Message|Close|Error)Event)$/;
/** These change other modules when they are loaded, or have state that is not reset. */
const NOT_REUSABLE = new Set(['domain', 'inspector', 'repl', 'test', 'internal/modules/esm/hooks']);
/** These cache the date and random bytes. They export only functions that matter, and are evaluated again. */
const EVALUATED_AGAIN = new Set(['internal/http', 'internal/crypto/random']);

const snapshot = new Snapshot(
  (object, key) =>
    key === '_pathCache' ||
    (object === process && (key === 'env' || key === 'moduleLoadList')) ||
    (object === globalThis && typeof key === 'string' && OF_FETCH.test(key)),
);
/** Each reads settings that a module keeps to itself, where the snapshot cannot restore them. */
const SETTINGS: Readonly<Record<string, (exports: Internal) => unknown>> = {
  events: (events) => [events.defaultMaxListeners, events.captureRejections],
  util: ({ inspect }) => inspect.defaultOptions,
  stream: (stream) => [stream.getDefaultHighWaterMark(false), stream.getDefaultHighWaterMark(true)],
  net: (net) => [net.getDefaultAutoSelectFamily(), net.getDefaultAutoSelectFamilyAttemptTimeout()],
  dns: (dns) => dns.getDefaultResultOrder(),
  'dns/promises': (dns) => dns.getDefaultResultOrder(),
  module: () => process.hasUncaughtExceptionCaptureCallback(),
};
/** Whether the settings of a loaded module are as they were at first. */
const areUnchanged: (() => boolean)[] = [];
let isReusable = true;
/** Saved before it is replaced. */
const { memoryUsage } = process;

/** Call it before the first life. */
export function watchForReuse(): void {
  const loaded = (module: Internal): void => {
    const { id, exports } = module;
    if (NOT_REUSABLE.has(id)) isReusable = false;
    if (id === FETCH) renewDispatcher(exports);
    const settings = (): string => JSON.stringify(SETTINGS[id]?.(exports));
    const first = settings();
    if (id in SETTINGS) areUnchanged.push(() => settings() === first);
    if (id === 'diagnostics_channel')
      for (const method of ['subscribe', 'bindStore'])
        observe(exports.Channel.prototype, method, (channel) => snapshot.add(channel));
    // Node 22 has a list of all storages.
    if (id === 'async_hooks' && exports.AsyncLocalStorage.prototype._enable)
      observe(exports.AsyncLocalStorage.prototype, '_enable', (storage) => storages.add(storage));
    if (!id.startsWith('internal/')) snapshot.add(exports);
  };
  const modules: Internal[] = [...realm.BuiltinModule.map.values()].filter((module) => module.loaded);
  // Modules that import each other are complete only when the first of them is.
  const complete: Internal[] = [];
  onLoad.push((module, isFirst) => {
    if (EVALUATED_AGAIN.has(module.id)) forward(module);
    complete.push(module);
    if (isFirst) for (const one of complete.splice(0)) loaded(one);
  });
  observe(Module, '_load', (_, request, parent) => required.push([request, { path: parent?.path }]));
  for (const module of modules) loaded(module);
  snapshot.add(globalThis);
  snapshot.add(process);
}

const storages = new Set<Internal>();
const { Module } = builtin('internal/modules/cjs/loader');
/** tsx turns them on. */
const sourceMaps = Module.getSourceMapsSupport();
/** The arguments of each `require` of this life. */
const required: (readonly [request: string, parent: object])[] = [];

function observe(
  object: Internal,
  method: string,
  onCall: (self: Internal, ...args: Internal[]) => void,
): void {
  const native = object[method];
  define(object, method, function (this: unknown, ...args: unknown[]) {
    onCall(this, ...args);
    return native.apply(this, args);
  });
}

/** Other modules keep the functions that a module exports, so these must call those of its latest instance. */
function forward({ id, exports }: Internal): void {
  let latest = { ...exports };
  for (const [name, value] of Object.entries(exports))
    if (typeof value === 'function')
      exports[name] = new Proxy(value, { apply: (_, self, args) => Reflect.apply(latest[name], self, args) });
  resets.push(() => void (latest = evaluate({ id, exports: {} })));
}

/** The dispatcher of `fetch` has the open connections. It is that of the package `undici` if this was loaded first. */
function renewDispatcher({ getGlobalDispatcher, setGlobalDispatcher, EnvHttpProxyAgent }: Internal): void {
  const Agent = getGlobalDispatcher().constructor;
  if (Object.getPrototypeOf(Agent) === Object.getPrototypeOf(EnvHttpProxyAgent))
    resets.push(() => setGlobalDispatcher(new Agent()));
}

const keptFolders: string[] = [];
/** See {@link Channel.keepModules}. */
export const keepModules = (folder: string): void => void keptFolders.push(folder);

/** The snapshot has emptied the cache of `require`. */
function forgetModules(): void {
  const { resolveHooks, loadHooks } = builtin('internal/modules/customization_hooks');
  resolveHooks.length = loadHooks.length = 0;
  const { loadCache } = builtin('internal/modules/esm/loader').getOrInitializeCascadedLoader();
  const prefixes = ['node:', ...keptFolders.splice(0)];
  for (const url of loadCache.keys())
    if (!prefixes.some((prefix) => url.startsWith(prefix))) Map.prototype.delete.call(loadCache, url);

  // `require` also remembers where a request has led, and takes a module there that `import` has only parsed for a cycle. It
  // forgets a request when this fails.
  const { _resolveFilename } = Module;
  const failure = new Error('forgotten');
  Module._resolveFilename = () => {
    throw failure;
  };
  for (const args of required.splice(0))
    try {
      Module._load(...args);
    } catch (error) {
      if (error !== failure) throw error;
    }
  Module._resolveFilename = _resolveFilename;
  required.length = 0;
}

/** Forget the life that has ended. Returns false if the thread cannot be used again. */
export function reset(): boolean {
  const isObserved = internalBinding('performance').observerCounts.some(Boolean);
  if (!isReusable || isObserved || memoryUsage().heapUsed > MAX_HEAP_BYTES) return false;
  if (!dropTimers() || !snapshot.restore() || !areUnchanged.every((holds) => holds())) return false;
  for (const storage of storages) storage.disable();
  storages.clear();
  for (const hook of builtin('internal/async_hooks').getHookArrays()[0].slice()) hook.disable();
  forgetModules();
  Module.setSourceMapsSupport(sourceMaps.enabled, sourceMaps);
  performance.clearMarks();
  performance.clearMeasures();
  performance.clearResourceTimings();
  process.exitCode = undefined;
  (process as Internal)._exiting = false;
  for (const one of resets) one();
  return true;
}
