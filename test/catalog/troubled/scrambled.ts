/** The troubled store with clients that replace every error message with random letters. */
import { defineSystem, type Call } from 'labrys';
import { seeded } from '../../../harness/random.ts';
import store from './system.ts';

function rethrow(error: Error): never {
  const random = seeded(1).fork(error.message);
  error.message = error.message.replaceAll(/\S/g, () => String.fromCodePoint(97 + random.below(26)));
  throw error;
}

export default defineSystem({
  ...store,
  clients: store.clients.map((binding) => ({
    ...binding,
    async open(connection) {
      const client = await binding.open(connection).catch(rethrow);
      return new Proxy(client, {
        get(target, name) {
          const method: unknown = Reflect.get(target, name);
          if (typeof method !== 'function' || name === 'close' || typeof name === 'symbol') return method;
          return (call: Call) => (method.call(target, call) as Promise<unknown>).catch(rethrow);
        },
      });
    },
  })),
});
