import type { History } from './history.ts';
import { FAIL, OK } from './history/outcome-codes.ts';
import { dataOf, historyWith } from './history/table.ts';
import { NOTHING, NULL } from './history/values.ts';

const REGISTER: readonly string[] = ['read', 'write', 'cas'];

/** The operations that only key-value stores have, by the operation of a register that each one is. */
const ACTIONS: ReadonlyMap<string, string> = new Map([
  ['get', 'read'],
  ['put', 'write'],
  ['set', 'write'],
  ['delete', 'write'],
]);

/**
 * The history of a key-value store as one of registers, with the same ids: `get` reads, `put` and `set` write, and `delete`
 * writes null, which is what a missing key holds. Some stores return an empty text for it, so that is null as well.
 *
 * `undefined` if there is nothing to translate, or if an operation has another effect, such as `append`. Linear.
 */
export function asRegisters(history: History): History | undefined {
  const { outcome, values } = history;
  if (!history.names.some((name) => ACTIONS.has(name))) return undefined;
  const actions = history.names.map((name) => ACTIONS.get(name) ?? name);
  const names = [...new Set(actions)];
  const isEmpty = (code: number): boolean =>
    code === NOTHING || code === NULL || (code > NULL && values[code - NULL] === '');
  for (const [id, name] of history.f.entries()) {
    // A failed operation had no effect, whatever it is.
    if (outcome[id] === FAIL) continue;
    const hasInput = !isEmpty(history.input[id]);
    // The input of a `get` can only be its key, which belongs elsewhere.
    const takesInput = actions[name] !== 'read' && history.names[name] !== 'delete';
    if (!REGISTER.includes(actions[name]) || (hasInput && !takesInput)) return undefined;
  }
  const f = history.f.map((name) => names.indexOf(actions[name]));
  const [read, write] = [names.indexOf('read'), names.indexOf('write')];
  return historyWith({
    ...dataOf(history),
    names,
    f,
    input: history.input.map((code, id) => (f[id] === write && isEmpty(code) ? NULL : code)),
    output: history.output.map((code, id) => {
      if (f[id] === write) return NOTHING;
      return f[id] === read && outcome[id] === OK && isEmpty(code) ? NULL : code;
    }),
  });
}
