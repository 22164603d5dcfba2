import { expect, test } from 'vitest';
import type { Invocation, Turn } from '../../harness/workload.ts';
import type { RegisterOps } from '../register.ts';
import { withLastWrite } from './last-write.ts';

/** Runs a final phase with one client, whose operations take a second each. Returns the keys in their order. */
function keysOf(reads: number): unknown[] {
  const generator = withLastWrite<RegisterOps>(
    Array.from({ length: reads }, (_, i) => ({ f: 'read', key: `x${i}` })),
    {
      write: (key, value) => ({ f: 'write', key, value }),
      read: (key) => ({ f: 'read', key }),
      isShownBy: Boolean,
    },
    15_000,
  );
  const keys: unknown[] = [];
  for (;;) {
    const next = generator.next({ process: 0, node: 'n1', time: keys.length * 1e9 } as Turn);
    if (next === 'done') return keys;
    keys.push((next as Invocation<RegisterOps>).key);
    generator.observe?.({ process: 0, type: 'ok', value: 1 } as never);
  }
}

test('the last write follows the other final operations', () => {
  expect(keysOf(2)).toEqual(['x0', 'x1', 'x1000000000', 'x1000000000']);
});

test('final operations that outlast the phase are suspended for the last write', () => {
  const keys = keysOf(100);
  expect(keys.slice(14, 18)).toEqual(['x14', 'x1000000000', 'x1000000000', 'x15']);
  expect(keys).toHaveLength(102);
});
