/**
 * Prepares a thread to run its program again, so that a search over many seeds does not have to compile and optimize
 * Node's library for each one. The program's own modules are reloaded, and this file resets the state that Node's
 * library retains from the previous run of the program.
 */
import { evaluate, onLoad } from './bindings.ts';
import { dropTimers } from './event-loop.ts';
import { builtin, define, internalBinding, realm, type Internal } from './internals.ts';
import { resets } from './kernel.ts';
import { Snapshot } from './snapshot.ts';

/**
 * A thread is no longer reused once its heap exceeds this size. The heap keeps growing because native objects from
 * earlier runs of the program are never freed, and keep the rest of the program's objects alive.
 */
const MAX_HEAP_BYTES = 2 ** 28;
const FETCH = 'internal/deps/undici/undici';
/**
 * Matches the globals that must be skipped when the state of the global object is saved. Merely reading one of them
 * would load Node's built-in `fetch` ({@link FETCH}). A program that has its own `undici` package would then end up
 * using the connection dispatcher of the built-in `fetch`.
 */
const OF_FETCH = /^(FormData|Headers|Request|Response|WebSocket|EventSource|(Message|Close|Error)Event)$/;
/**
 * A thread cannot be reused after it has loaded one of these modules, because they modify other modules or have state
 * that is not reset.
 */
const NOT_REUSABLE = new Set(['domain', 'inspector', 'repl', 'test', 'internal/modules/esm/hooks']);
/**
 * The modules of Node's library that are evaluated again each time the program starts, because they cache the date or
 * random bytes. Only their exported functions are replaced.
 */
const EVALUATED_AGAIN = new Set(['internal/http', 'internal/crypto/random']);

const snapshot = new Snapshot(
  (object, key) =>
    key === '_pathCache' ||
    (object === process && (key === 'env' || key === 'moduleLoadList')) ||
    (object === globalThis && typeof key === 'string' && OF_FETCH.test(key)),
);
/**
 * Some of Node's modules keep settings in private variables, which cannot be restored when the thread is reused. For
 * each such module, this table has a function that reads the settings, so that we can detect when a program has changed
 * them.
 */
const SETTINGS: Readonly<Record<string, (exports: Internal) => unknown>> = {
  events: (events) => [events.defaultMaxListeners, events.captureRejections],
  util: ({ inspect }) => inspect.defaultOptions,
  stream: (stream) => [stream.getDefaultHighWaterMark(false), stream.getDefaultHighWaterMark(true)],
  net: (net) => [net.getDefaultAutoSelectFamily(), net.getDefaultAutoSelectFamilyAttemptTimeout()],
  dns: (dns) => dns.getDefaultResultOrder(),
  'dns/promises': (dns) => dns.getDefaultResultOrder(),
  module: () => process.hasUncaughtExceptionCaptureCallback(),
};
/**
 * For each loaded module with private settings, a function that returns whether those settings still have their initial
 * values.
 */
const areUnchanged: (() => boolean)[] = [];
let isReusable = true;
/** The real `memoryUsage`, saved before it is replaced. */
const { memoryUsage } = process;

/** Starts tracking the state that must be reset between incarnations. Call it before the first incarnation starts. */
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
    if (!id.startsWith('internal/')) snapshot.add(exports);
  };
  const modules: Internal[] = [...realm.BuiltinModule.map.values()].filter((module) => module.loaded);
  // Modules that import each other are fully initialized only once the outermost import has finished.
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

const { Module } = builtin('internal/modules/cjs/loader');
/** The initial source map settings, which must be restored because tsx turns source maps on. */
const sourceMaps = Module.getSourceMapsSupport();
/** The arguments of every `require` call in the current incarnation. */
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

/**
 * Arranges for a module to be evaluated again each time the program starts, and makes its exported functions forward to
 * the newest copy. Forwarding is needed because other modules keep references to the original functions.
 */
function forward({ id, exports }: Internal): void {
  let latest = { ...exports };
  for (const [name, value] of Object.entries(exports))
    if (typeof value === 'function')
      exports[name] = new Proxy(value, { apply: (_, self, args) => Reflect.apply(latest[name], self, args) });
  resets.push(() => void (latest = evaluate({ id, exports: {} })));
}

/**
 * Arranges for `fetch` to get a new dispatcher each time the program starts, because the dispatcher holds the open
 * connections. If the program loaded the `undici` package before its first use of `fetch`, the dispatcher belongs to
 * that package and is not replaced.
 */
function renewDispatcher({ getGlobalDispatcher, setGlobalDispatcher, EnvHttpProxyAgent }: Internal): void {
  const Agent = getGlobalDispatcher().constructor;
  if (Object.getPrototypeOf(Agent) === Object.getPrototypeOf(EnvHttpProxyAgent))
    resets.push(() => setGlobalDispatcher(new Agent()));
}

const keptFolders: string[] = [];
/** Implements {@link Channel.keepModules}. */
export const keepModules = (folder: string): void => void keptFolders.push(folder);

/**
 * Unloads the program's modules. The main cache of `require` has already been emptied along with the other saved
 * objects, so this function handles the remaining caches.
 */
function forgetModules(): void {
  const { resolveHooks, loadHooks } = builtin('internal/modules/customization_hooks');
  resolveHooks.length = loadHooks.length = 0;
  const { loadCache } = builtin('internal/modules/esm/loader').getOrInitializeCascadedLoader();
  const prefixes = ['node:', ...keptFolders.splice(0)];
  for (const url of loadCache.keys())
    if (!prefixes.some((prefix) => url.startsWith(prefix))) Map.prototype.delete.call(loadCache, url);

  // Clear the private cache in which `require` maps each specifier to a file. A stale entry would cause a false
  // circular dependency if `import` has parsed the same module but not yet run it. Node drops an entry only when
  // resolving the specifier fails, so repeat each `require` call and make it fail.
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

/** Resets the thread after an incarnation has ended. Returns false if the thread cannot be reused. */
export function reset(): boolean {
  const isObserved = internalBinding('performance').observerCounts.some(Boolean);
  if (!isReusable || isObserved || memoryUsage().heapUsed > MAX_HEAP_BYTES) return false;
  if (!dropTimers() || !snapshot.restore() || !areUnchanged.every((holds) => holds())) return false;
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
