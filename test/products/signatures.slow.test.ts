/** Plants mistakes in the reference store, and compares their symptoms with the lists that known problems use. */
import * as fc from 'fast-check';
import { causal, check, sequential, type HistoryEvent } from 'knossos-js';
import { expect, test } from 'vitest';
import { CAUSAL_ANOMALIES, LOST_WRITES, STALE_READS } from '../../docker/shared/signatures.ts';
import { covers } from '../../harness/known-problem.ts';
import { LOAD, runCell, type Cell } from '../catalog/cells.ts';
import type { Mistake } from '../catalog/store/mistakes.ts';

const ROWS = {
  register: { workload: 'register' },
  set: { workload: 'set' },
  counter: { workload: 'counter' },
  queue: { workload: 'queue' },
  'unordered queue': { workload: 'queue', with: { promise: 'total' } },
  redelivery: { workload: 'redelivery' },
  'list-append': { workload: 'list-append', model: 'strict-serializable' },
  predicates: { workload: 'predicates', model: 'serializable', cheaper: { perKey: 10 } },
  'causal sessions': { workload: 'sessions', model: 'causal' },
  'sequential sessions': { workload: 'sessions', model: 'sequential' },
  watch: { workload: 'watch' },
} as const satisfies Record<string, Cell['row']>;
type RowName = keyof typeof ROWS;

const notCovered = (found: readonly string[], listed: readonly string[]): string[] =>
  found.filter((one) => !listed.some((signature) => covers({ signature }, one)));

/** Runs one test for each mistake, and returns the signatures of their violations that `listed` does not cover. */
async function unlisted(name: RowName, mistakes: readonly Mistake[], listed: readonly string[]) {
  const row = ROWS[name];
  const found = new Set<string>();
  for (const mistake of mistakes) {
    const cell: Cell = {
      row,
      name,
      mistakes: [mistake],
      timing: 'rarely',
      variant: 'plain',
      expected: 'found',
    };
    const { verdict, symptoms = [] } = (await runCell(cell, 1, LOAD.rate)).result;
    if (verdict === 'violation') for (const symptom of symptoms) found.add(`${row.workload}/${symptom.name}`);
  }
  expect(found.size).toBeGreaterThan(0);
  return notCovered([...found], listed);
}

test.for(Object.keys(ROWS) as RowName[])('every symptom of lost writes is listed: %s', async (name) => {
  expect(await unlisted(name, ['lose', 'forget', 'split'], LOST_WRITES)).toEqual([]);
});

// In a long test, some anomaly of a common kind stands for the others. A single loss can show as any kind.
test.for(['causal', 'sequential'] as const)('every symptom of a rollback is listed: %s', async (model) => {
  const step = fc.record({
    process: fc.nat(2),
    key: fc.constantFrom('x', 'y'),
    f: fc.constantFrom('read', 'read', 'write', 'roll back'),
  });
  const lists = model === 'causal' ? [LOST_WRITES, CAUSAL_ANOMALIES] : [LOST_WRITES];
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 20, maxLength: 40 }), async (steps) => {
      const log: { key: string; value: number }[] = [];
      const events = steps.flatMap(({ process, key, f }, i): HistoryEvent[] => {
        if (f === 'roll back') return (log.pop(), []);
        if (f === 'write') log.push({ key, value: i });
        const value = log.findLast((entry) => entry.key === key)?.value ?? null;
        const operation = { process, node: 'n1', f, key };
        return [
          { ...operation, index: 2 * i, time: 2 * i, type: 'invoke', value: f === 'write' ? i : null },
          { ...operation, index: 2 * i + 1, time: 2 * i + 1, type: 'ok', value },
        ];
      });
      const { anomalies } = await check(events, model === 'causal' ? causal() : sequential());
      const found = anomalies.map(({ kind }) => `sessions/${model}/${kind}`);
      expect(lists.flatMap((listed) => notCovered(found, listed))).toEqual([]);
    }),
    { numRuns: 2000 },
  );
});

test.for(['register', 'set', 'counter', 'list-append'] as const)(
  'every symptom of stale reads is listed: %s',
  async (name) => {
    expect(await unlisted(name, ['stale'], STALE_READS)).toEqual([]);
  },
);

test.for(['register', 'set', 'list-append', 'causal sessions'] as const)(
  'a known stale read does not hide lost writes: %s',
  async (name) => {
    expect(await unlisted(name, ['split'], STALE_READS)).not.toEqual([]);
  },
);

test.for(['counter', 'list-append', 'watch'] as const)(
  'a known loss does not hide repeated writes: %s',
  async (name) => {
    expect(await unlisted(name, ['twice'], LOST_WRITES)).not.toEqual([]);
  },
);
