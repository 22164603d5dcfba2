import * as fc from 'fast-check';
import { casRegister, linearizable, printEvent, readJsonl, sequential, type HistoryEvent } from 'knossos-js';
import { parseJsonForPrinting, printJson } from 'knossos-js/results';
import { expect, test } from 'vitest';
import { seeded } from '../../index.ts';
import type { Body } from './message.ts';
import { createServices } from './services.ts';
import { onFixedSeed } from '../../../checkers/src/linearizable/testing/reference-comparison.ts';

/** Returns the history of 60 random operations that three nodes perform on the given store. */
function randomHistory(store: string, seed: number): string {
  const random = seeded(seed);
  const service = createServices(random.fork('services'))[store]!;
  const events: HistoryEvent[] = [];
  const record = (event: object) =>
    events.push({ index: events.length, time: events.length * 1e6, ...event } as HistoryEvent);
  for (let value = 1; value <= 60; value++) {
    const [process, key] = [random.below(3), `x${random.below(2)}`];
    const f = random.pick(['read', 'read', 'write']);
    record({ process, node: 'n1', type: 'invoke', f, key, ...(f === 'write' && { value }) });
    const reply = service(`n${process}`, { type: f, key, value });
    record({ process, type: 'ok', f, key, ...(f === 'read' && { value: reply['value'] ?? null }) });
  }
  return events.map(printEvent).join('\n');
}

const context = { deadline: Infinity, now: () => 0, memoryBytes: 1 << 28 };
const isValid = async (checker: typeof register | ReturnType<typeof sequential>, text: string) =>
  (await checker.check(readJsonl(text).history as never, context)).valid;
const register = linearizable(casRegister);

test('lin-kv is linearizable; seq-kv is sequentially consistent, but not always linearizable', async () => {
  let stale = 0;
  await fc.assert(
    fc.property(fc.nat(), async (seed) => {
      expect(await isValid(register, randomHistory('lin-kv', seed))).toBe(true);
      const sequentialHistory = randomHistory('seq-kv', seed);
      expect(await isValid(sequential(), sequentialHistory)).toBe(true);
      if ((await isValid(register, sequentialHistory)) === false) stale++;
    }),
    { numRuns: 20 },
  );
  onFixedSeed(() => {
    expect(stale).toBeGreaterThan(3);
  });
});

test('compare-and-set creates a key only with create_if_not_exists', () => {
  for (const name of ['lin-kv', 'seq-kv']) {
    const service = createServices(seeded(1))[name]!;
    const ask = (body: Body) => service('n1', body);
    expect(ask({ type: 'cas', key: 'k', from: 1, to: 2 })).toMatchObject({ type: 'error', code: 20 });
    expect(ask({ type: 'cas', key: 'k', from: 1, to: { a: 1 }, create_if_not_exists: true })).toEqual({
      type: 'cas_ok',
    });
    expect(ask({ type: 'cas', key: 'k', from: 1, to: 2 })).toMatchObject({ type: 'error', code: 22 });
    expect(ask({ type: 'cas', key: 'k', from: { a: 1 }, to: 2 })).toEqual({ type: 'cas_ok' });
    expect(ask({ type: 'read', key: 'k' })).toEqual({ type: 'read_ok', value: 2 });
  }
});

test('keys and values are compared as JSON values, whatever the order of their fields', () => {
  const store = createServices(seeded(1))['lin-kv']!;
  store('n1', { type: 'write', key: { a: 1, b: 2 }, value: [{ c: 1, d: { e: 1, f: 2 } }] });
  const cas = (from: unknown) => store('n1', { type: 'cas', key: { b: 2, a: 1 }, from, to: 1 });
  expect(cas([{ d: { f: 1, e: 2 }, c: 1 }])).toMatchObject({ code: 22 });
  expect(cas([{ d: { f: 2, e: 1 }, c: 1 }])).toEqual({ type: 'cas_ok' });
});

test('lww-kv converges to one value, and lin-tso returns unique timestamps', () => {
  const services = createServices(seeded(1));
  const [store, clock] = [services['lww-kv']!, services['lin-tso']!];
  for (const value of [1, 2, 3]) store('n1', { type: 'write', key: 'k', value });
  for (let i = 0; i < 500; i++) store('n1', { type: 'read', key: 'k' });
  const values = Array.from({ length: 50 }, () => store('n1', { type: 'read', key: 'k' })['value']);
  expect(new Set(values).size).toBe(1);
  const stamps = Array.from({ length: 50 }, () => clock('n1', { type: 'ts' })['ts']);
  expect(stamps).toEqual(stamps.map((_, i) => i));
});

test('the stores return numbers with all digits, as they were written', () => {
  for (const name of ['lin-kv', 'seq-kv', 'lww-kv']) {
    const store = createServices(seeded(1))[name]!;
    const text = '{"id":1700000000000000001,"others":[9007199254740993,0.12345678901234567890]}';
    const value = parseJsonForPrinting(text);
    store('n1', { type: 'write', key: 'x', value });
    // We read many times, because a replica of lww-kv may not have the value yet.
    for (let i = 0; i < 100; i++) {
      const reply = store('n1', { type: 'read', key: 'x' });
      if (reply.type === 'read_ok') expect(printJson(reply['value'])).toBe(printJson(value));
    }
    expect(printJson(value)).toBe(text);
  }
  const store = createServices(seeded(1))['lin-kv']!;
  store('n1', { type: 'write', key: 'x', value: 9007199254740993n });
  expect(store('n1', { type: 'cas', key: 'x', from: 9007199254740992n, to: 1 }).type).toBe('error');
  expect(store('n1', { type: 'cas', key: 'x', from: 9007199254740993n, to: 1 }).type).toBe('cas_ok');
});
