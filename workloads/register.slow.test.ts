import * as fc from 'fast-check';
import type { Key } from 'knossos-js';
import { expect, test } from 'vitest';
import { clientFor } from '../harness/client.ts';
import { seeded } from '../harness/random.ts';
import { workloadConformance } from './testing/conformance.ts';
import { generatorOf, simulate, type Reference } from './testing/simulate.ts';
import register, { type RegisterOps, type RegisterOptions } from './register.ts';

function registers(): Reference<RegisterOps> {
  const values = new Map<Key | undefined, number>();
  return (key, f, input) => {
    const value = values.get(key) ?? null;
    if (f === 'read') return value;
    if (f === 'write') return void values.set(key, input as number);
    if (f === 'delete') return void values.delete(key);
    const [from, to] = input as readonly [number, number];
    if (from === value) values.set(key, to);
    return from === value;
  };
}

/** Creates faulty registers, in which every 50th read returns the previous value. */
function stale(): Reference<RegisterOps> {
  const object = registers();
  const before = new Map<Key | undefined, unknown>();
  let reads = 0;
  return (key, f, input) => {
    const now = object(key, 'read', undefined);
    if (f === 'read') return ++reads % 50 === 0 ? (before.get(key) ?? now) : now;
    const answer = object(key, f, input);
    if (object(key, 'read', undefined) !== now) before.set(key, now);
    return answer;
  };
}

/** Creates faulty registers, in which every 50th write is acknowledged but lost. */
function forgetful(): Reference<RegisterOps> {
  const object = registers();
  let writes = 0;
  return (key, f, input) => (f === 'write' && ++writes % 50 === 0 ? undefined : object(key, f, input));
}

/** Creates faulty registers, in which a compare-and-set writes its value even when it returns `false`. */
function careless(): Reference<RegisterOps> {
  const object = registers();
  return (key, f, input) => {
    const answer = object(key, f, input);
    if (f === 'cas' && answer === false) object(key, 'write', (input as readonly [number, number])[1]);
    return answer;
  };
}

/** Creates faulty registers, in which every 10th delete is acknowledged but lost. */
function resurrecting(): Reference<RegisterOps> {
  const object = registers();
  let deletes = 0;
  return (key, f, input) => (f === 'delete' && ++deletes % 10 === 0 ? undefined : object(key, f, input));
}

const mistakes = { stale, forgetful, careless, resurrecting };
workloadConformance(register, { reference: registers, mistakes });
workloadConformance(register, { options: { values: 'small', keys: 4 }, reference: registers, mistakes });

// Sequential consistency allows stale reads, but not after the same process has read a newer value.
workloadConformance(register, {
  options: { keys: 3 },
  models: ['sequential'],
  reference: registers,
  mistakes: { stale, careless },
});

const options = fc.record({
  keys: fc.integer({ min: 1, max: 30 }),
  zipf: fc.double({ min: 0, max: 2, noNaN: true }),
  perKey: fc.integer({ min: 1, max: 100 }),
});

function invocations(seed: number, overrides: Partial<RegisterOptions>, operations = 1000) {
  const all = { ...register.defaults, delete: 0, ...overrides };
  const settings = { seed, operations, clients: 6, lost: 0.05, reads: register.reads };
  return simulate(register.main(all, seeded(seed)), registers(), settings).filter(
    ({ type }) => type === 'invoke',
  );
}

test('written values are unique for any keys', async () => {
  await fc.assert(
    fc.property(fc.integer(), options, (seed, overrides) => {
      const proposed = invocations(seed, overrides).flatMap(({ f, value }) =>
        f === 'write' ? [value] : f === 'cas' ? [(value as readonly [number, number])[1]] : [],
      );
      expect(new Set(proposed).size).toBe(proposed.length);
    }),
    { numRuns: 50 },
  );
});

test('the number of writes per key is limited by its lifetime', async () => {
  await fc.assert(
    fc.property(fc.integer(), options, (seed, overrides) => {
      const changes = new Map<unknown, number>();
      for (const { f, key } of invocations(seed, overrides))
        if (f !== 'read') changes.set(key, (changes.get(key) ?? 0) + 1);
      for (const times of changes.values())
        expect(times).toBeLessThanOrEqual(Math.max(1, 1.5 * overrides.perKey + 1));
    }),
    { numRuns: 50 },
  );
});

test('keys are numbered from 0 without gaps, so the final phase finds them all', () => {
  const object = registers();
  const settings = { seed: 3, operations: 4000, clients: 6, lost: 0.05, reads: register.reads };
  const main = simulate(register.main({ ...register.defaults, delete: 0 }, seeded(3)), object, settings);
  const written = new Set(main.flatMap(({ f, key, type }) => (f === 'write' && type === 'ok' ? [key] : [])));
  const final = simulate(generatorOf(register.final!(register.defaults, seeded(3))), object, {
    ...settings,
    lost: 0,
  });
  for (const node of ['n1', 'n2', 'n3']) {
    const read = new Set(final.filter((event) => event.node === node).map(({ key }) => key));
    expect(written.difference(read)).toEqual(new Set());
  }
  expect(written.size).toBeGreaterThan(10);
});

test.each([1, 2])('the final phase tries a key five times if none of %i nodes answers for it', (nodes) => {
  const final = generatorOf(register.final!(register.defaults, seeded(1)));
  let tries = 0;
  for (let process = 0; process < nodes; process++)
    for (
      let next;
      (next = final.next({ process, node: `n${process}`, time: 0, random: seeded(1) })) !== 'done';
    ) {
      const fails = (next as { key: string }).key === 'x1';
      tries += Number(fails);
      final.observe?.({ process, f: 'read', type: fails ? 'fail' : 'ok', value: null });
    }
  expect(tries).toBeGreaterThanOrEqual(5);
});

test('the final phase ends soon if every missing key is answered with 0', () => {
  const final = generatorOf(register.final!(register.defaults, seeded(1)));
  let reads = 0;
  while (reads < 1000 && final.next({ process: 0, node: 'n1', time: 0, random: seeded(1) }) !== 'done')
    final.observe?.({ process: 0, f: 'read', type: 'ok', value: ++reads <= 50 ? reads : 0 });
  expect(reads).toBe(71);
});

test('key frequencies follow the Zipf distribution', () => {
  const counts = new Map<unknown, number>();
  for (const { key } of invocations(1, { keys: 10, zipf: 1, perKey: 1e9 }, 20_000))
    counts.set(key, (counts.get(key) ?? 0) + 1);
  const ratio = (counts.get('x0') ?? 0) / (counts.get('x9') ?? 1);
  expect(ratio).toBeGreaterThan(8);
  expect(ratio).toBeLessThan(12);
});

test('operations have the configured frequencies, and compare-and-sets succeed and fail', () => {
  const settings = { seed: 9, operations: 20_000, clients: 15, lost: 0, reads: register.reads };
  const events = simulate(register.main(register.defaults, seeded(9)), registers(), settings);
  const share = (f: string): number =>
    events.filter((event) => event.f === f && event.type === 'ok').length / 20_000;
  expect(share('read')).toBeCloseTo(0.5, 1);
  expect(share('write')).toBeCloseTo(0.3, 1);
  expect(share('cas')).toBeCloseTo(0.2, 1);
  const answers = events.filter(({ f, type }) => f === 'cas' && type === 'ok').map(({ value }) => value);
  const swapped = answers.filter(Boolean).length / answers.length;
  expect(swapped).toBeGreaterThan(0.3);
  expect(swapped).toBeLessThan(0.9);
});

test('a client without deletes gets the same operations as if there were none', () => {
  const operations = (share: number): unknown[] => {
    const random = seeded(1);
    const source = generatorOf(register.main({ ...register.defaults, delete: share }, random));
    const all = Array.from({ length: 300 }, () => source.next({ process: 0, node: 'n1', time: 0, random }));
    return all.filter((next) => typeof next === 'object' && next.f !== 'delete').slice(0, 200);
  };
  expect(operations(register.defaults.delete)).toEqual(operations(0));
});

test('with readOnly, only reads are generated', () => {
  const random = seeded(1);
  const source = generatorOf(register.main(register.defaults, random));
  const invocations = (readOnly: boolean): Set<unknown> =>
    new Set(
      Array.from({ length: 200 }, (_, process) => {
        const next = source.next({ process, node: 'n1', time: 0, random, readOnly });
        return typeof next === 'object' && next.f;
      }),
    );
  expect(invocations(true)).toEqual(new Set(['read']));
  expect(invocations(false).size).toBeGreaterThan(1);
});

test('the compiler accepts a client without some operations, but no method of another type', () => {
  const [read, write] = [async () => 1, async () => {}];
  expect(clientFor(register, () => ({ read, write }))).toMatchObject({ workload: 'register' });
  // @ts-expect-error: `read` returns no number.
  clientFor(register, () => ({ read: write }));
});
