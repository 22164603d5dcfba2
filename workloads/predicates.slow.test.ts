import { check, type Checker, type Key } from 'knossos-js';
import { expect, test } from 'vitest';
import { seeded } from '../harness/random.ts';
import predicates, { type PredicateOps, type PredicateStep } from './predicates.ts';
import { workloadConformance } from './testing/conformance.ts';
import type { Reference } from './testing/simulate.ts';
import { executeStep } from './testing/table.ts';

function tables(flaw?: 'snapshots' | 'old index entries' | 'lost deletes'): Reference<PredicateOps> {
  const all = new Map<Key | undefined, PredicateStep[][]>();
  return (key, _, input) => {
    const steps = input as readonly PredicateStep[];
    const earlier = all.get(key) ?? [];
    all.set(key, [...earlier, steps.filter(([f]) => flaw !== 'lost deletes' || f !== 'delete')]);
    const visible = (flaw === 'snapshots' ? earlier.slice(0, -1) : earlier).flat();
    const rows = new Map<string, number>();
    for (const step of visible) executeStep(step, rows);
    const updated = new Set(visible.flatMap(([f, row]) => (f === 'w' ? [row] : [])));
    const old = visible.flatMap((step) =>
      step[0] === 'insert' && updated.has(step[1]) ? [[step[1], step[2]] as const] : [],
    );
    return steps.map((step) =>
      executeStep(step, rows, flaw === 'old index entries' ? [...old, ...rows] : rows),
    );
  };
}

workloadConformance(predicates, {
  operations: 400,
  reference: () => tables(),
  mistakes: {
    'transactions read snapshots': () => tables('snapshots'),
    'an index keeps the entry of an updated row': () => tables('old index entries'),
    'a deleted row comes back': () => tables('lost deletes'),
  },
});

test.for(['lacks rows', 'keeps deleted rows'] as const)(
  'the final phase alone shows an index that %s, also at read committed',
  async (flaw) => {
    const history: PredicateStep[][] = [
      [['insert', 'r1', 2]],
      [['insert', 'r2', 4]],
      [['w', 'r1', 7]],
      [['delete', 'r2']],
    ];
    const rows = new Map<string, number>();
    for (const step of history.flat()) executeStep(step, rows);
    const index = flaw === 'lacks rows' ? [] : [...rows, ['r2', 4] as const];
    const [last] = predicates.final!(predicates.defaults, seeded(1)) as Iterable<{ value: PredicateStep[] }>;
    const events = [...history, last?.value ?? []].flatMap((steps) => [
      { process: 0, type: 'invoke', f: 'txn', value: steps },
      { process: 0, type: 'ok', f: 'txn', value: steps.map((step) => executeStep(step, rows, index)) },
    ]);
    const [checker] = predicates.checkers(predicates.defaults, ['read-committed']);
    expect((await check(events, checker as Checker)).anomalies).toMatchObject([{ kind: 'missing row' }]);
  },
);

test('if a client answers an update as if it were a select, the result names the step and the option that leaves it out', async () => {
  const events = [
    { process: 0, type: 'invoke', f: 'txn', key: 't', value: [['w', 'r1', 5]] },
    { process: 0, type: 'ok', f: 'txn', key: 't', value: [['w', 'r1', {}]] },
  ] as const;
  const [checker] = predicates.checkers(predicates.defaults, ['serializable']);
  expect((await check(events, checker as Checker)).reason).toBe(
    'operation 0 cannot be interpreted: the model predicates expects the result of ["w","r1",5], found ["w","r1",{}]. If the client has only the steps insert and rp, add --with updates=0.',
  );
});

test('the final phase reads every table, even if there are many', () => {
  const options = { ...predicates.defaults, perKey: 2 };
  const main = predicates.main(options, seeded(1)) as unknown as { next(): { key: string } };
  const written = new Set(Array.from({ length: 500 }, () => main.next().key));
  const final = predicates.final!(options, seeded(1), main as never) as Iterable<{ key: string }>;
  expect(new Set([...final].map(({ key }) => key))).toEqual(written);
});
