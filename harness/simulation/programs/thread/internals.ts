/** Access to the private parts of Node, which `--expose-internals` allows. Their shapes differ between its versions. */
import { createRequire } from 'node:module';

// oxlint-disable-next-line typescript/no-explicit-any -- Node publishes no types of them
export type Internal = any;

const load: (id: string) => Internal = createRequire(import.meta.url);

const { emitWarning } = process;
// The module warns that it is for Node's own tests.
process.emitWarning = () => {};
const testing = load('internal/test/binding');
process.emitWarning = emitWarning;

/** The exports of Node's own loader. A program cannot require it, but a lazy property can. */
export const realm: Internal = {};
testing
  .internalBinding('util')
  .defineLazyProperties(realm, 'internal/bootstrap/realm', ['internalBinding', 'BuiltinModule', 'require']);

/** Load a module of Node's library, such as `net` or `internal/timers`. An `import` would load it before its bindings are replaced. */
export function builtin(id: string): Internal {
  const module = realm.BuiltinModule.map.get(id);
  // `require` would resolve the name each time, also with the program's hooks.
  return module?.loaded ? module.exports : load(id);
}

/** A binding is an object with the native functions through which Node's library reaches the operating system. */
export const internalBinding: (name: string) => Internal = realm.internalBinding;
/** Node's private copies of the language's own functions. */
export const primordials: Internal = testing.primordials;

/** Set a property, also one that is read-only. */
export function define(object: object, name: PropertyKey, value: unknown): void {
  const { enumerable = false } = Object.getOwnPropertyDescriptor(object, name) ?? {};
  Object.defineProperty(object, name, { value, enumerable, configurable: true, writable: true });
}
