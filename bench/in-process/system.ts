/** Registers in the process of the clients, which answer in the next turn of the event loop. See long-test.ts. */
import { clientFor, defineSystem, NotApplied } from 'labrys';
import register from '../../workloads/register.ts';
import { later } from './later.ts';

/** Setting `isDue` makes one read return a value that was overwritten long before. `key` is then the key of that read. */
export const stale: { isDue: boolean; key?: unknown } = { isDue: false };

/** If `areThrown` is set, a compare-and-set throws an error instead of returning false. */
export const errors = { areThrown: false };

const stored = new Map<unknown, number>();
/** The values that keys had when the stale read became due, and how often they have changed since. */
const old = new Map<unknown, { readonly value: number; changes: number }>();
/** After this many changes, the write that replaced the old value has been acknowledged. */
const CHANGES = 40;

function write(key: unknown, value: number): true {
  stored.set(key, value);
  if (!stale.isDue) return true;
  const known = old.get(key);
  if (known) known.changes++;
  else old.set(key, { value, changes: 0 });
  return true;
}

function read(key: unknown): number | null {
  const known = stale.isDue ? old.get(key) : undefined;
  if (known === undefined || known.changes < CHANGES) return stored.get(key) ?? null;
  Object.assign(stale, { isDue: false, key });
  return known.value;
}

let requests = 0;

/** Rejects a compare-and-set whose condition is false with a message that no other request gets. */
function casOrRefuse(key: unknown, from: unknown, to: number): Promise<boolean> {
  const refusal = `request ${++requests} expected another value of ${String(key)}`;
  return cas(key, from, to).then((isApplied) => isApplied || Promise.reject(new NotApplied(refusal)));
}

const cas = (key: unknown, from: unknown, to: number): Promise<boolean> =>
  later(() => stored.get(key) === from && write(key, to));

export default defineSystem({
  name: 'in-process',
  ports: {},
  recipe: () => ({ command: ['sleep', 'infinity'] }),
  ready: async () => {},
  clients: [
    clientFor(register, () => ({
      read: ({ key }) => later(() => read(key)),
      write: ({ key, value }) => later(() => void write(key, value)),
      cas: ({ key, value: [from, to] }) => (errors.areThrown ? casOrRefuse : cas)(key, from, to),
      delete: ({ key }) => later(() => void stored.delete(key)),
    })),
  ],
});
