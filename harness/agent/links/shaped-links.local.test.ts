import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Link, LinkMeasurement, PacketTrain, ShapedLink, Shaping } from '../../runtime.ts';
import type { AgentProcess } from '../agent.ts';
import { unlessInside } from '../../provision/local/testing/test-environment.ts';
import { createLan, type Lan } from '../../provision/local/testing/lan.ts';
import { localRuntime } from '../../provision/local/local.ts';
import { ShapedLinks } from './shaped-links.ts';

const reason = unlessInside.here ? await localRuntime().whyUnavailable?.('shape') : undefined;
const unless =
  unlessInside.reason || (reason === undefined ? '' : ` (skipped: links cannot be shaped: ${reason})`);

const n1ToN2 = { from: 'n1', to: 'n2' } as const;
const n2ToN1 = { from: 'n2', to: 'n1' } as const;
const n1ToN3 = { from: 'n1', to: 'n3' } as const;
const train: PacketTrain = { count: 400, intervalMs: 0.5, bytes: 200, waitMs: 300 };
const traffic = new URL('testing/traffic.mjs', import.meta.url).pathname;
const hasIpv6 = existsSync('/proc/sys/net/ipv6');

/**
 * Returns the acceptable range for a random count: six standard deviations on each side of the mean. A correct traffic
 * shaper falls outside it only once in half a billion runs. For delays, the tests check only that they are long enough,
 * and a benchmark measures their accuracy.
 */
const expectedRange = (share: number, count: number): readonly [number, number] => {
  const spread = 6 * Math.sqrt(share * (1 - share) * count);
  return [share * count - spread, share * count + spread];
};

describe.skipIf(unless !== '')(`shaped links${unless}`, () => {
  let lan: Lan;
  let shaped: ShapedLinks;
  let shapers: AgentProcess[] = [];
  const children: ChildProcess[] = [];

  beforeAll(async () => {
    lan = await createLan(['n1', 'n2', 'n3']);
    shaped = new ShapedLinks({
      start: async () => {
        const shaper = await lan.machine.startHelper('the shaper', ['shaper']);
        shapers.push(shaper);
        return shaper;
      },
      namespacePath: async (name) => namespaceOf(name),
      hosts: (name) => lan.tables.hosts(name),
    });
  });
  afterEach(async () => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
    await shaped.set([]);
    await lan.network.setCuts([]);
  });
  afterAll(async () => {
    await shaped?.[Symbol.asyncDispose]();
    await lan?.[Symbol.asyncDispose]();
  });

  test('a delay applies in one direction of one link', async () => {
    await shape({ delayMs: 50 });
    const [measured12, ...others] = await Promise.all([measure(), measure(n2ToN1), measure(n1ToN3)]);
    expect(measured12.arrived).toBe(train.count);
    expect(measured12.reordered).toBe(0);
    expect(Math.min(...measured12.delaysMs)).toBeGreaterThanOrEqual(50);
    for (const other of others) expect(Math.min(...other.delaysMs)).toBeLessThan(50);
  });

  test('jitter is uniform around the delay, and reorders packets', async () => {
    await shape({ delayMs: 50, jitterMs: 20 });
    const { arrived, reordered, delaysMs } = await measure();
    expect(arrived).toBe(train.count);
    expect(reordered).toBeGreaterThan(train.count / 10);
    expect(Math.min(...delaysMs)).toBeGreaterThanOrEqual(30);
    expectWithin(delaysMs.filter((ms) => ms < 45).length, [0, expectedRange(15 / 40, train.count)[1]]);
    expect(delaysMs.filter((ms) => ms < 50).length).toBeGreaterThan(train.count / 10);
  });

  test('the requested share of packets is lost, on that link only', async () => {
    await shape({ loss: 0.3 });
    const [measured12, other] = await Promise.all([measure(), measure(n2ToN1)]);
    expectWithin(measured12.arrived, expectedRange(0.7, train.count));
    expect(measured12.corrupted + measured12.duplicated).toBe(0);
    expect(other.arrived).toBe(train.count);
  });

  test('the requested share is duplicated', async () => {
    await shape({ duplicate: 0.4 });
    const { arrived, duplicated } = await measure();
    expect(arrived).toBe(train.count);
    expectWithin(duplicated, expectedRange(0.4, train.count));
  });

  test('the requested share is corrupted by one bit each', async () => {
    await shape({ corrupt: 0.3 });
    const { arrived, corrupted } = await measure();
    expect(arrived + corrupted).toBeLessThanOrEqual(train.count);
    expectWithin(arrived, expectedRange(0.7, train.count));
    // A few packets are lost rather than corrupted, because the flipped bit was in a port number.
    expectWithin(corrupted, [expectedRange(0.3 * 0.9, train.count)[0], expectedRange(0.3, train.count)[1]]);
  });

  test('the requested share overtakes the rest, but keeps the delay of other faults', async () => {
    await shape({ delayMs: 30, overtakeMs: 40, reorder: 0.25 });
    const { arrived, delaysMs } = await measure();
    expect(arrived).toBe(train.count);
    expectWithin(delaysMs.filter((ms) => ms >= 70).length, [
      expectedRange(0.75, train.count)[0],
      train.count,
    ]);
    expect(Math.min(...delaysMs)).toBeGreaterThanOrEqual(30);
    expect(delaysMs.filter((ms) => ms < 70).length).toBeGreaterThan(train.count / 20);
  });

  test('a rate limit holds, and packets that exceed the queue are lost', async () => {
    await shape({ bytesPerSecond: 100_000 });
    const began = performance.now();
    const burst = await measure(n1ToN2, { count: 20, intervalMs: 0, bytes: 1000, waitMs: 1000 });
    expect(burst.arrived).toBe(20);
    // The lower bound is the time needed to send 20 packets, including their headers.
    expect(performance.now() - began).toBeGreaterThanOrEqual((20 * 1028) / 100);
    const flood = await measure(n1ToN2, { count: 200, intervalMs: 0, bytes: 1000, waitMs: 1000 });
    expect(flood.arrived).toBeLessThan(100);
  });

  test('a connection is reset for both ends, and is held without shaping', async () => {
    await shape({ reset: 0.2 });
    expect(await lan.network.holdConnection(n1ToN2, 3000)).toBe('reset');
    await shaped.set([]);
    expect(await lan.network.holdConnection(n1ToN2, 100)).toBe('held');
  });

  test('a held link keeps packets with data, passes acknowledgements, and finally delivers everything in order', async () => {
    await shape({ hold: true });
    // The link from n1 to n2 holds back data but not acknowledgments, so a connection that sends from n2 to n1 keeps
    // working.
    expect(await lan.network.holdConnection(n2ToN1, 100)).toBe('held');
    expect(await lan.network.holdConnection(n1ToN2, 100)).toBe('silent');
    let released = false;
    const measured = measure(n1ToN2, { ...train, count: 50, waitMs: 3000 });
    const probed = await shaped.set([{ ...n1ToN2, hold: true }]).then(() => lan.network.probe([n1ToN2]));
    const release = shaped.set([]).then(() => (released = true));
    const { arrived, reordered, duplicated } = await measured;
    await release;
    expect({ probed, released, arrived, reordered, duplicated }).toEqual({
      probed: [false],
      released: true,
      arrived: 50,
      reordered: 0,
      duplicated: 0,
    });
  });

  test('delayed packets are delivered when the shaping changes', async () => {
    await shape({ delayMs: 60_000 });
    const measured = measure(n1ToN2, { count: 20, intervalMs: 0, bytes: 200, waitMs: 5000 });
    // The agent executes requests in order, so once this probe has finished, all datagrams have been sent.
    await lan.network.probe([{ from: 'n3', to: 'n1' }]);
    await shaped.set([]);
    expect(await measured).toMatchObject({ arrived: 20, reordered: 0 });
  });

  test.each([{ delayMs: 60_000 }, { hold: true }])(
    'packets stay delayed by %o when an unrelated setting changes',
    async (timing) => {
      await shape({ ...timing, reset: 0.1 });
      const measured = measure(n1ToN2, { count: 20, intervalMs: 0, bytes: 200, waitMs: 700 });
      await lan.network.probe([{ from: 'n3', to: 'n1' }]);
      await shape(timing);
      expect(await measured).toMatchObject({ arrived: 0 });
    },
  );

  test('datagrams of several fragments are delayed as a whole', async () => {
    await shape({ delayMs: 30 });
    const { arrived, delaysMs } = await measure(n1ToN2, {
      count: 10,
      intervalMs: 1,
      bytes: 8000,
      waitMs: 1000,
    });
    expect(arrived).toBe(10);
    expect(Math.min(...delaysMs)).toBeGreaterThanOrEqual(30);
  });

  test('a cut link carries nothing, even with shaping', async () => {
    await shape({ duplicate: 1 });
    await lan.network.setCuts([n1ToN2]);
    expect((await measure(n1ToN2, { ...train, count: 20, waitMs: 50 })).arrived).toBe(0);
  });

  test('killing the shaper ends all shaping, and a new one is started when needed', async () => {
    await shape({ loss: 1 });
    expect((await measure(n1ToN2, { ...train, count: 20, waitMs: 20 })).arrived).toBe(0);
    execFileSync('pkill', ['-KILL', '-P', String(process.pid), '-f', 'native/shaper']);
    await expect.poll(() => lan.network.probe([n1ToN2])).toEqual([true]);
    await shaped.set([]);
    await shape({ loss: 1 });
    expect(await lan.network.probe([n1ToN2])).toEqual([false]);
    execFileSync('pkill', ['-KILL', '-P', String(process.pid), '-f', 'native/shaper']);
    await expect.poll(() => shapers.at(-1)?.agent.closed).toBe(true);
    await shaped.set([]);
    expect(await lan.network.probe([n1ToN2])).toEqual([true]);
    expect(await measure()).toMatchObject({ arrived: train.count });
  });

  test('packets of other links do not pass through the shaper', async () => {
    await shape({ delayMs: 1 });
    const { agent } = shapers.at(-1) as AgentProcess;
    const packetCount = async (): Promise<number> => Number((await agent.request('count-packets', 'n1'))[0]);
    const before = await packetCount();
    await measure(n1ToN3, { ...train, count: 20 });
    expect(await packetCount()).toBe(before);
    await measure(n1ToN2, { ...train, count: 20 });
    expect((await packetCount()) - before).toBe(20);
  });

  test('the shaper rejects invalid requests, and continues', async () => {
    await shape({ delayMs: 1 });
    const { agent } = shapers.at(-1) as AgentProcess;
    await expect(agent.request('dance')).rejects.toThrow('unknown command dance');
    await expect(agent.request('shape', 'n1', '10.0.0.1', 'wobble=1')).rejects.toThrow(
      'invalid setting wobble=1',
    );
    await expect(agent.request('shape', 'n1', '10.0.0.1', 'loss=2')).rejects.toThrow(
      'invalid setting loss=2',
    );
    await expect(agent.request('shape', 'n1', 'nowhere', 'loss=1')).rejects.toThrow(
      'invalid address: nowhere',
    );
    await expect(agent.request('shape', 'n9', '10.0.0.1', 'loss=1')).rejects.toThrow('no namespace n9');
    await expect(agent.request('enter', 'n9', '/nowhere')).rejects.toThrow('/nowhere: No such file');
    expect(await lan.network.probe([n1ToN2])).toEqual([true]);
  });

  test('a connection over a bad link delivers all data unchanged, over IPv4 and IPv6', async () => {
    await shape({
      delayMs: 3,
      jitterMs: 3,
      loss: 0.02,
      duplicate: 0.05,
      corrupt: 0.02,
      reorder: 0.05,
      overtakeMs: 3,
    });
    const carried = await Promise.all(
      lan.tables.hosts('n2').map(async (host) => {
        const server = await start('n2', 'serve', host);
        const sent = await start('n1', 'send', host, server.port, '300000').then(({ next }) => next());
        return { sent, arrived: await server.next() };
      }),
    );
    expect(carried.length).toBe(hasIpv6 ? 2 : 1);
    for (const { sent, arrived } of carried) expect(arrived).toBe(sent);
  });

  test('datagrams and connections are delayed over IPv6 as over IPv4', async () => {
    await shape({ delayMs: 40 });
    for (const host of lan.tables.hosts('n2')) {
      const server = await start('n2', 'receive-datagrams', host);
      await start('n1', 'send-datagrams', host, server.port, '20');
      for (let i = 0; i < 20; i++) expect(Number(await server.next())).toBeGreaterThanOrEqual(40);
      const stream = await start('n2', 'serve', host);
      const began = performance.now();
      await start('n1', 'send', host, stream.port, '1000').then(({ next }) => next());
      // The delay applies at least twice, once to the handshake and once to the data.
      expect(performance.now() - began).toBeGreaterThanOrEqual(80);
    }
  });

  const shape = (how: Shaping): Promise<void> => shaped.set([{ ...n1ToN2, ...how } satisfies ShapedLink]);
  const measure = (link: Link = n1ToN2, how: PacketTrain = train): Promise<LinkMeasurement> =>
    lan.network.measure(link, how);
  const namespaceOf = (name: string): string =>
    lan.nodes.find((one) => one.name === name)?.namespacePath ?? '';

  /**
   * Runs traffic.mjs in a node's network namespace and, for a server, waits until it is ready. `next` returns the
   * program's next line of output.
   */
  async function start(name: string, ...words: readonly string[]) {
    const child = spawn('nsenter', [`--net=${namespaceOf(name)}`, process.execPath, traffic, ...words], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    children.push(child);
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    const next = async (): Promise<string> => ((await lines.next()) as { value: string }).value;
    const listens = words[0] === 'serve' || words[0] === 'receive-datagrams';
    return { next, port: listens ? ((await next()).split(' ')[1] ?? '') : '' };
  }
});

function expectWithin(value: number, [min, max]: readonly [number, number]): void {
  expect(value).toBeGreaterThanOrEqual(min);
  expect(value).toBeLessThanOrEqual(max);
}
