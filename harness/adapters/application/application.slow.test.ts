import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { SHOP } from '../../../test/catalog/applications.ts';
import { prepare, type PreparedTest } from '../../plan/prepare.ts';
import { applicationTimeMs } from '../../plan/swarm/schedule-application.ts';
import type { TestOptions } from '../../plan/test-options.ts';
import { recordedFaults } from '../../record/recorded-faults.ts';
import { verdictBlock } from '../../report/terminal.ts';
import { withReusedThreads } from '../../run/thread-policy.ts';
import { runTest } from '../../run/run-test.ts';
import { stoppingEarly } from '../../run/swarm-part.ts';

// These tests are CPU-bound, so they take a long time on a busy machine.
vi.setConfig({ testTimeout: 600_000 });

const TILL = join(import.meta.dirname, 'testing/system.ts');

const simulate = async (options: TestOptions) =>
  await inReusedThreads(await prepare(TILL, { runtime: 'sim', time: 8000, rate: 15, seed: 1, ...options }));
const inReusedThreads = (prepared: PreparedTest) =>
  runTest(prepared, { environment: withReusedThreads(prepared) });

describe('an invariant that must hold eventually', () => {
  test('passes for a correct system, and the pass says what was evaluated', async () => {
    const { result, history } = await simulate({ nemesis: 'pause:one' });
    expect(result.verdict).toBe('pass');
    expect(result.metrics.unknown).toBeGreaterThan(0);
    const { length: keys } = history.keys;
    expect(result.properties).toMatchObject([
      { outcome: 'held', evaluations: keys, afterFaults: keys },
      { name: 'the journal is in order', outcome: 'held' },
    ]);
    expect(result.sentence).toMatch(/^2 properties held in \d+ evaluations/);
    expect(result.sentence).toContain('No consistency model was checked');
  });

  test('is violated by a double charge, and the report has the order and its fault', async () => {
    const { result, plan } = await simulate({ nemesis: 'pause:one', bug: 'new-id-for-retry' });
    expect(result.sentence).toMatch(
      /^“each order is charged exactly once” did not hold for k\d+, .*but got \{ charges: [23] \}/,
    );
    expect(verdictBlock(plan, result, { colour: false, width: 110 })).toMatch(
      /Fault: pause payments, until [\d.]+ s\. It overlapped order\./,
    );
    expect(result.counterexample?.leadUp?.operations.map(({ f }) => f)).toEqual([
      'order',
      'each order is charged exactly once',
    ]);
  });

  test('may take its time', async () => {
    expect((await simulate({ bug: 'charges-later', time: 2000 })).result.verdict).toBe('pass');
  });

  test('leaves the run undecided if it cannot be evaluated for one key', async () => {
    const { result } = await simulate({ workload: 'blind', time: 2000 });
    expect(result.verdict).toBe('undecided');
    expect(result.sentence).toMatch(
      /could not be evaluated .* for 1 of \d+ keys, such as k7.*no service paymentss/,
    );
  });
});

test('a lost reply reveals a retry without an idempotency key', async () => {
  const options = { nemesis: 'lost-reply:api..payments', time: 3000 };
  const { result } = await simulate({ ...options, bug: 'new-id-for-retry' });
  expect(result.sentence).toMatch(/but got \{ charges: [23] \}/);
  expect((await simulate(options)).result.verdict).toBe('pass');
});

test('a stall outlasts the usual timeouts and then delivers what it held', async () => {
  const stall = { nemesis: 'stall:api..payments', time: 16_000, rate: 3 };
  const { result, annotations } = await simulate(stall);
  expect(result.verdict, result.sentence).toBe('pass');
  const confirmed = recordedFaults(annotations).find(({ tookEffect }) => tookEffect);
  expect(Number(confirmed?.to) - Number(confirmed?.from)).toBeGreaterThan(10);
  expect((await simulate({ ...stall, bug: 'new-id-for-retry' })).result.sentence).toMatch(
    /but got \{ charges: \d+ \}/,
  );
});

test('an assertion of a simulated node counts, although a restart truncates its file', async () => {
  const { result } = await simulate({ bug: 'fails-once', nemesis: 'kill:all', quorum: 'always', time: 3000 });
  expect(result.sentence).toMatch(
    /^Before any fault was injected, “the journal is in order” failed in payments at .*\{"order":"k\d+"\}/,
  );
});

test('a failed request is never a violation', async () => {
  const { result } = await simulate({ workload: 'careless', nemesis: 'kill:one', rate: 40 });
  expect(result.verdict, result.sentence).toBe('undecided');
  expect(result.sentence).toContain(', but it had caught the error');
  // Make sure that requests really failed, because the test would otherwise prove nothing.
  expect(result.properties?.filter(({ errors }) => errors > 0).length).toBeGreaterThanOrEqual(4);
});

test('an invariant that must always hold can end a run early', async () => {
  const options = { workload: 'careless', bug: 'charges-later', time: 60_000, stopOnViolation: true };
  const { result } = await simulate(options);
  expect(result.counterexample?.property).toBe('charges are between the confirmed orders and all orders');
  expect(result.metrics.seconds).toBeLessThan(30);
});

test('an application that rejects all actions at the end is not reported as failing to recover', async () => {
  const { result } = await simulate({ workload: 'sold-out', nemesis: 'pause:one', nemesisInterval: 1000 });
  expect(result.metrics.faults).toBeGreaterThan(1);
  expect(result.verdict, result.sentence).toBe('pass');
});

test('a test of the default length goes on until each service has been killed, each link disrupted and one held for 30 s', async () => {
  const nemesis = 'kill:service,lost-reply:link,lost-request:link,stall:link';
  const prepared = await prepare(TILL, {
    runtime: 'sim',
    time: applicationTimeMs(2),
    rate: 2,
    seed: 1,
    nemesis,
  });
  // If services restart slowly, the time is up before the schedule has reached them. A short schedule has the same effect.
  const plan = { ...prepared.plan, faults: prepared.plan.faults.slice(0, 1) };
  const { annotations, result } = await inReusedThreads({ ...prepared, plan });
  const confirmed = recordedFaults(annotations).filter(({ tookEffect }) => tookEffect);
  expect(new Set(confirmed.map(({ name, nodes }) => `${name} ${nodes.join()}`))).toEqual(
    new Set([
      'kill api',
      'kill payments',
      'lost-reply api,payments',
      'lost-request api,payments',
      'stall api,payments',
    ]),
  );
  expect(confirmed.filter(({ from, to = from }) => to - from > 30)).toHaveLength(1);
  expect(result.verdict, result.sentence).toBe('pass');
});

test('a swarm on real nodes stops at the first violation of an invariant', async () => {
  const prepared = await prepare(SHOP, { runtime: 'local', workload: 'orders', nemesis: 'kill', seed: 1 });
  expect(stoppingEarly(prepared, []).plan.stopOnViolation).toBe(true);
});

test('an action that comes after another always finds its result, and the report shows each request with its node', async () => {
  const journey = async (behavior: string) =>
    await runTest(
      await prepare(SHOP, {
        runtime: 'sim',
        workload: 'journey',
        time: 3000,
        rate: 30,
        clients: 4,
        seed: 1,
        options: { behavior },
      }),
    );
  const { result, history } = await journey('plain');
  expect([result.verdict, result.metrics.failed], result.sentence).toEqual(['pass', 0]);
  const calls = [...history].filter(({ input }) => input === undefined);
  expect(calls.filter(({ f }) => f === 'pay').length).toBeGreaterThan(15);
  // Each client counts its own orders in its session.
  const counts = calls.flatMap(({ f, process, output }) =>
    f === 'order' && process === 0 ? (output as { nth: number }).nth : [],
  );
  expect(counts.join()).toContain('1,2,3');

  const broken = await journey('hides-old-orders');
  expect(verdictBlock(broken.plan, broken.result, { colour: false, width: 110 })).toMatch(
    /calls order.*POST http:\/\/(api\d)\/orders\/k\d+ goes to \1\./s,
  );
});
