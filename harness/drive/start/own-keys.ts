import type { Operations } from 'knossos-js';
import type { AdapterCall, Call, Client, ClientBinding } from '../../client.ts';

type Method = (call: AdapterCall) => Promise<unknown>;

/**
 * Matches the key suffix of any run, not just this one. Each run appends a suffix to its keys, made from the digits of
 * its ID. The ID begins with a timestamp, so there are at least 14 digits.
 */
const ANY_SUFFIX = /r\d{14,}$/;

/**
 * Wraps the clients of a system that existed before the run, and so may contain data from earlier runs. Each run gets
 * its own keys: for example, `x3` in the history is `x3r202612220214077` in the system. This applies to the keys of
 * operations and of transaction steps.
 *
 * An operation without a key may return a list of keys, or a list of events that each begin with a key. The entries
 * that belong to other runs are removed from such a list.
 */
export function withOwnKeys(binding: ClientBinding, run: string): ClientBinding {
  const suffix = `r${run.replaceAll(/\D/g, '')}`;
  const lengthen = (key: unknown): unknown => (typeof key === 'string' ? key + suffix : key);
  const shorten = (key: unknown): unknown =>
    typeof key === 'string' && key.endsWith(suffix) ? key.slice(0, -suffix.length) : key;
  const keyOf = (item: unknown): unknown => (Array.isArray(item) ? item[0] : item);
  const ownKeys = (output: unknown): unknown =>
    Array.isArray(output)
      ? output
          .map((item: unknown) =>
            Array.isArray(item) ? item.map((part, i) => (i === 0 ? shorten(part) : part)) : shorten(item),
          )
          .filter((item) => typeof keyOf(item) !== 'string' || !ANY_SUFFIX.test(keyOf(item) as string))
      : output;
  return {
    ...binding,
    async open(connection) {
      const client = await binding.open(connection);
      return new Proxy(client, {
        get(target, name) {
          const method = Reflect.get(target, name) as Method | undefined;
          if (typeof method !== 'function') return method;
          if (typeof name === 'symbol') return method.bind(target);
          const isTransaction = name === 'txn';
          return async (call: AdapterCall): Promise<unknown> => {
            const output = await method.call(target, {
              key: lengthen(call.key) as Call['key'],
              value: isTransaction ? renameSteps(call.value, lengthen) : call.value,
              process: call.process,
              session: call.session,
              answeredBy: call.answeredBy,
              form: call.form,
              noteDetails: (details) => call.noteDetails?.(details),
              get signal() {
                return call.signal;
              },
            });
            if (isTransaction) return renameSteps(output, shorten);
            return call.key === undefined ? ownKeys(output) : output;
          };
        },
      }) as Client<Operations>;
    },
  };
}

/** Applies `rename` to the key in every step of a transaction. Each step has the form `[f, key, value]`. */
const renameSteps = (steps: unknown, rename: (key: unknown) => unknown): unknown =>
  Array.isArray(steps)
    ? steps.map((step: unknown) =>
        Array.isArray(step) ? (step as unknown[]).map((part, i) => (i === 1 ? rename(part) : part)) : step,
      )
    : steps;
