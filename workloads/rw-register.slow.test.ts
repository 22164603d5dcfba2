import type { Key, MicroOperation } from 'knossos-js';
import { workloadConformance } from './testing/conformance.ts';
import type { Reference } from './testing/simulate.ts';
import workload from './rw-register.ts';
import type { TransactionOps } from './shared/transactions.ts';

/** Creates a store of registers. With a mistake, every 50th transaction is executed incorrectly. */
function registers(mistake?: 'loses a write' | 'reads the value before'): Reference<TransactionOps> {
  const values = new Map<Key, readonly [now: unknown, before: unknown]>();
  let operations = 0;
  return (_, __, input) => {
    const wrong = ++operations % 50 === 0 ? mistake : undefined;
    return (input as readonly MicroOperation[]).map(([f, key, value]): MicroOperation => {
      const [now, before] = values.get(key) ?? [null, null];
      if (f === 'r') return [f, key, wrong === 'reads the value before' ? before : now];
      if (wrong !== 'loses a write') values.set(key, [value, now]);
      return [f, key, value];
    });
  };
}

workloadConformance(workload, {
  reference: () => registers(),
  mistakes: {
    'a write is lost': () => registers('loses a write'),
    'a read returns the previous value': () => registers('reads the value before'),
  },
});
