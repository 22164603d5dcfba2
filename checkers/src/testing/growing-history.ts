import type { History } from '../history.ts';
import type { KvOps } from '../linearizable/models/kv.ts';
import { NOTHING } from '../history/values.ts';
import { clientHistory, type ClientLoad } from './client-history.ts';

/** The parameters of a simulated history of a store that holds strings. */
export interface GrowingLoad extends ClientLoad {
  readonly keys?: number;
  /**
   * The fraction of operations that are puts. The rest are split evenly between gets and appends. The default is 0.1.
   */
  readonly puts?: number;
  /**
   * Returns the string that an operation writes. By default, it contains the process and the operation number, as in
   * `x 3 17 y`.
   */
  readonly write?: (number: number, random: () => number) => string;
  /** The number of stale gets to inject into the last tenth of the history. */
  readonly stale?: number;
}

/**
 * How long ago a value must have been overwritten before an injected stale read may return it. The unit is operations
 * per client.
 */
const STALE = 10;

/**
 * Simulates a correct store of strings, and returns its history. No string is written twice, unless the `write`
 * function returns duplicates.
 */
export function growingHistory(load: GrowingLoad): History<KvOps> {
  const { operations, clients, keys = 1, puts = 0.1, write } = load;
  let stale = load.stale ?? 0;
  const texts = Array.from({ length: keys }, () => '');
  const replaced: { readonly key: number; readonly text: string; readonly at: number }[] = [];
  let effects = 0;
  const set = (key: number, text: string): number => {
    if (stale > 0) replaced.push({ key, text: texts[key], at: effects });
    texts[key] = text;
    return NOTHING;
  };
  return clientHistory<KvOps>(load, (number, process, random, { encoder }) => {
    const key = Math.floor(random() * keys);
    const choice = random();
    const text = write ? write(number, random) : `x ${process} ${number} y`;
    const input = choice < puts || choice >= (1 + puts) / 2 ? encoder.encode(text) : NOTHING;
    const effect = (apply: () => number) => () => (effects++, apply());
    if (choice < puts) return { f: 'put', key, input, effect: effect(() => set(key, text)) };
    if (input !== NOTHING)
      return { f: 'append', key, input, effect: effect(() => set(key, `${texts[key]}${text}`)) };
    return {
      f: 'get',
      key,
      input,
      effect: effect(() => {
        const staleText =
          stale > 0 && number > 0.9 * operations
            ? replaced.findLast((entry) => entry.key === key && entry.at < effects - STALE * clients)
            : undefined;
        if (staleText) stale--;
        return encoder.encode(staleText ? staleText.text : texts[key]);
      }),
    };
  });
}
