/**
 * Plays the boundary between Node's library and the operating system. Each native function is reviewed when its binding is loaded:
 * it is replaced, left unchanged, or refused. So a function that a newer Node adds cannot reach the real machine.
 */
import { REASONS, topicOf } from '../reasons.ts';
import { define, internalBinding, primordials, realm, type Internal } from './internals.ts';
import { refuse } from './kernel.ts';
import { UNCHANGED } from './reviewed.ts';

/** Functions by their names, or methods as `Class.method`. */
type Functions = Readonly<Record<string, unknown>>;

/** For each binding, what replaces its functions. The argument is a copy of the binding with the native ones. */
export type Replacements = Readonly<Record<string, (native: Internal) => Functions>>;

const LOADED = 'Internal Binding ';
/** Node's library takes functions from these when it is loaded, so it must not have been loaded before they are replaced. */
const LOADED_LATER =
  /^(tcp_wrap|udp_wrap|pipe_wrap|tls_wrap|cares_wrap|process_wrap|spawn_sync|crypto|zlib|os|fs_dir|fs_event_wrap)$/;

const refused: string[] = [];

/** Review the bindings that are loaded, and each later one before Node's library gets it. */
export function reviewBindings(replacements: Replacements): void {
  const reviewBinding = (name: string): void => review(name, internalBinding(name), replacements[name]);
  const loadList = (process as Internal).moduleLoadList as string[];
  for (const name of loadList.flatMap((entry) =>
    entry.startsWith(LOADED) ? entry.slice(LOADED.length) : [],
  )) {
    if (LOADED_LATER.test(name)) refuse('version', `it loads ${name} before a program`);
    reviewBinding(name);
  }
  review('process', process, replacements['process']);
  // Node appends to this list whenever it has loaded a binding. Its own modules use no other function that could be replaced.
  const observer = new Proxy(Array.prototype, {
    set(_, index, entry: unknown, list: object) {
      Object.defineProperty(list, index, {
        value: entry,
        enumerable: true,
        configurable: true,
        writable: true,
      });
      if (typeof entry === 'string' && entry.startsWith(LOADED)) reviewBinding(entry.slice(LOADED.length));
      return true;
    },
  });
  Object.setPrototypeOf(loadList, observer);
  if (!refused.includes((internalBinding('spawn_sync'), 'spawn_sync.spawn'))) refuse('version');
}

function review(name: string, binding: Internal, replace: Replacements[string] | undefined): void {
  const functions = functionsOf(binding);
  const replaced = replace?.(Object.create(binding, descriptorsOf(functions))) ?? {};
  const unchanged = namesIn(UNCHANGED[name] ?? '');
  const reviewIn = (object: object, key: string, path: string, native: Internal): void => {
    if (path in replaced) define(object, key, replaced[path]);
    else if (!unchanged.has(path)) define(object, key, refusing(`${name}.${path}`, native));
  };
  for (const [key, native] of functions) {
    // Also of a refused class, because the modules that were loaded earlier still have it.
    if (!(key in replaced) && native.prototype)
      for (const [method, value] of functionsOf(native.prototype))
        reviewIn(native.prototype, method, `${key}.${method}`, value);
    reviewIn(binding, key, key, native);
  }
}

function functionsOf(object: object): (readonly [string, Internal])[] {
  return Object.getOwnPropertyNames(object).flatMap((key) => {
    const value: unknown = Object.getOwnPropertyDescriptor(object, key)?.value;
    return typeof value === 'function' && key !== 'constructor' ? [[key, value] as const] : [];
  });
}

const descriptorsOf = (functions: readonly (readonly [string, unknown])[]): PropertyDescriptorMap =>
  Object.fromEntries(functions.map(([key, value]) => [key, { value }]));

/** `a B(c)` → a, B, B.c */
function namesIn(list: string): ReadonlySet<string> {
  const names = new Set<string>();
  for (const [, name = '', methods = ''] of list.matchAll(/(\w+)(?:\(([^)]*)\))?/g)) {
    names.add(name);
    for (const method of methods.split(/\s+/)) names.add(`${name}.${method}`);
  }
  return names;
}

/** A function or class that ends the run when it is used. It keeps the prototype, because Node's library extends some classes. */
export function refusing(path: string, native?: Internal): () => never {
  refused.push(path);
  function refusal(): never {
    refuse(topicOf(path), path);
  }
  if (native?.prototype) refusal.prototype = native.prototype;
  return refusal;
}

/** See {@link Channel.refusedFunctions}. The names of the bindings are taken from the source of Node's library. */
export function refusedFunctions(): Record<string, string | null> {
  const source = Object.values(internalBinding('builtins').natives as object).join('\n');
  for (const [, name = ''] of source.matchAll(/internalBinding\('(\w+)'\)/g))
    try {
      internalBinding(name);
    } catch {
      // This build of Node lacks it.
    }
  const purposeOf = (path: string): string | null =>
    topicOf(path) === 'unreviewed' ? null : REASONS[topicOf(path)].what;
  return Object.fromEntries(refused.toSorted().map((path) => [path, purposeOf(path)]));
}

/** Called when a module of Node's library has been evaluated. `isFirst` tells that it was not imported by another one. */
export const onLoad: ((module: Internal, isFirst: boolean) => void)[] = [];

let ownPrimordials = primordials;

/** The packages that Node includes name modules as programs do, and each other without their folder. */
const load = (name: string): unknown =>
  realm.require(
    realm.BuiltinModule.map.has(name)
      ? name
      : name.startsWith('node:')
        ? name.slice('node:'.length)
        : `internal/deps/${name}`,
  );

/** Evaluate a module of Node's library. Returns its exports. */
export function evaluate(module: Internal): Internal {
  const compiled = internalBinding('builtins').compileFunction(module.id);
  compiled(module.exports, load, module, process, internalBinding, ownPrimordials);
  return module.exports;
}

/** Give the modules of Node's library that are not loaded yet other copies of the language's functions, such as `DateNow`. */
export function replacePrimordials(replaced: Functions): void {
  ownPrimordials = Object.freeze(Object.create(primordials, descriptorsOf(Object.entries(replaced))));
  let depth = 0;
  realm.BuiltinModule.prototype.compileForInternalLoader = function (this: Internal): unknown {
    if (this.loaded || this.loading) return this.exports;
    this.loading = true;
    depth++;
    try {
      evaluate(this);
      this.loaded = true;
    } finally {
      this.loading = false;
      depth--;
    }
    for (const listener of onLoad) listener(this, depth === 0);
    return this.exports;
  };
}
