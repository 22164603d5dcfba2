import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { array, assert, property, boolean, nat } from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import type {
  ClusterSpec,
  Cluster,
  Network,
  Node,
  NodeDisk,
  LinkMeasurement,
  Shaping,
} from '../../runtime.ts';
import type { Time } from '../../time.ts';
import testProtocol from '../testing/test-protocol.ts';
import type { Protocol } from '../kit.ts';
import { simulate } from './runtime.ts';

const never = new AbortController().signal;
const make = (testProtocol as unknown as Protocol)({ options: {}, bug: undefined });

/** Calls `run` with a cluster of three nodes, whose links have equal delays and lose no messages. */
async function withCluster<T>(
  run: (cluster: Cluster, nodes: readonly [Node, Node, Node], time: Time) => Promise<T>,
  { seed = 1, folder = '', protocol = make, failingDisks = false } = {},
): Promise<T> {
  const sim = simulate(seed, protocol, { jitterMs: 0, lossFraction: 0, syncMs: 5 });
  const spec: ClusterSpec = {
    run: 'test',
    folder,
    failingDisks,
    nodes: ['n1', 'n2', 'n3'],
    ports: { client: 1, peer: 2 },
    recipe: () => expect.unreachable('simulated nodes need no recipe'),
    log: () => {},
  };
  const { runtime, time } = sim;
  return sim.run(async () => {
    const cluster = await runtime.provision(spec, never);
    const result = await run(cluster, cluster.nodes as unknown as [Node, Node, Node], time);
    if (folder !== '') await cluster[Symbol.asyncDispose]();
    return result;
  });
}
const ask = (node: Node, f: string, value?: unknown, key = 'x'): Promise<unknown> =>
  node.ask?.(0, f, key, value, { signal: never }) ?? expect.unreachable('a simulated node has ask');
const outcome = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    (value) => JSON.stringify(value),
    (error: unknown) => String(error),
  );

test('a killed node refuses connections, and restarts with the records that it had synced', async () => {
  await withCluster(async (_, [n1]) => {
    await ask(n1, 'append', 'synced');
    await n1.kill();
    expect(await n1.state()).toBe('dead');
    expect(await outcome(ask(n1, 'records'))).toContain('n1 refused the connection');
    await n1.start();
    expect(await n1.state()).toBe('running');
    expect(await ask(n1, 'records')).toEqual(['synced']);
  });
});

test('with failing disks, a node keeps its journal in a file, stops when the disk fails, and drops a damaged end', async () => {
  await withCluster(
    async (_, [n1], time) => {
      const disk = n1.disk as NodeDisk;
      await disk.setFault('sync', { delayMs: 700 });
      const before = time.now();
      await ask(n1, 'append', 'first');
      expect(time.now() - before).toBeGreaterThan(700e6);

      await disk.setFault('sync', { error: 'EIO' });
      expect(await outcome(ask(n1, 'append', 'in the page cache'))).toContain('Unreachable');
      await disk.crash({ pages: 0, names: 0 });
      await n1.start();
      expect(await n1.state()).toBe('dead');
      await disk.setFault('sync', {});
      await n1.start();
      expect(await ask(n1, 'records')).toEqual(['first']);

      await ask(n1, 'append', 'last');
      await n1.kill();
      await n1.start();
      expect(await ask(n1, 'records')).toEqual(['first', 'last']);
      await n1.kill();
      await disk.damage('journal', { cut: 3 });
      await n1.start();
      expect(await ask(n1, 'records')).toEqual(['first']);
    },
    { failingDisks: true },
  );
});

test('a node crashes if a timer throws or a promise is rejected, and prints the error', async () => {
  const careless: typeof make = ({ clock }) => ({
    start: () => {},
    peer: {},
    client: {
      timer: () =>
        void clock.after(1, () => {
          throw new RangeError('in a timer');
        }),
      promise: () => void clock.sleep(1).then(() => Promise.reject(new TypeError('in a promise'))),
    },
  });
  // We remove Vitest's listeners, which would count the rejection as an error in this test.
  const listeners = process.listeners('unhandledRejection');
  process.removeAllListeners('unhandledRejection');
  onTestFinished(() => {
    for (const listener of listeners) process.on('unhandledRejection', listener);
  });
  await withCluster(
    async (_, [n1, n2, n3], time) => {
      await Promise.all([ask(n1, 'timer'), ask(n2, 'promise')]);
      // The simulation checks for unhandled rejections only after a fixed number of events, so we generate enough
      // events.
      for (let i = 0; i < 1100; i++) await time.sleep(1);
      expect(await Promise.all([n1, n2, n3].map((node) => node.state()))).toEqual([
        'dead',
        'dead',
        'running',
      ]);
      expect(n1.readOutput?.().stderr).toContain('RangeError: in a timer');
      expect(n2.readOutput?.().stderr).toContain('TypeError: in a promise');
    },
    { protocol: careless },
  );
});

test('no client request, call or datagram reaches a node before its start method has finished', async () => {
  const slow: typeof make = (host) => {
    let started = false;
    const startedAtDelivery: boolean[] = [];
    const deliver = (): void => void startedAtDelivery.push(started);
    return {
      start: async () => {
        host.cast('n1', 'deliver', null);
        void host.call('n1', 'deliver', null);
        await host.clock.sleep(host.id === 'n1' ? 80 : 1);
        started = true;
      },
      peer: { deliver },
      client: { started: () => started, startedAtDelivery: () => startedAtDelivery },
    };
  };
  await withCluster(
    async (_, [n1], time) => {
      expect(await ask(n1, 'started')).toBe(true);
      await time.sleep(100);
      // We expect one call and one datagram from each of the three nodes.
      expect(await ask(n1, 'startedAtDelivery')).toEqual(Array(6).fill(true));
    },
    { protocol: slow },
  );
});

test('a crash keeps a random prefix of the unsynced records, possibly all or none', async () => {
  const survivors = new Set<number>();
  for (let seed = 0; seed < 50; seed++)
    await withCluster(
      async (_, [n1]) => {
        for (let i = 0; i < 3; i++) await ask(n1, 'appendUnsynced', i);
        await n1.kill();
        await n1.start();
        const kept = (await ask(n1, 'records')) as number[];
        expect(kept).toEqual([0, 1, 2].slice(0, kept.length));
        survivors.add(kept.length);
      },
      { seed },
    );
  expect(survivors).toEqual(new Set([0, 1, 2, 3]));
});

test.each([
  ['before-append', ['synced']],
  ['after-sync', ['synced', 'at the failpoint']],
])(
  'at %s a node crashes once, without a reply, and keeps the records that were durable',
  async (point, expected) => {
    await withCluster(async (_, [n1]) => {
      await ask(n1, 'append', 'synced');
      await ask(n1, 'failpoint', point);
      expect(await ask(n1, 'records')).toEqual(['synced']);
      expect(await outcome(ask(n1, 'append', 'at the failpoint'))).toContain('n1 died');
      expect(await n1.state()).toBe('dead');
      await n1.start();
      expect(await ask(n1, 'records')).toEqual(expected);
      await ask(n1, 'append', 'later');
    });
  },
);

test('at-message a node crashes when a message of a kind that it knows has arrived', async () => {
  await withCluster(async (_, [n1, n2]) => {
    await ask(n2, 'call', 'n1');
    await ask(n1, 'failpoint', 'at-message');
    expect(await n1.state()).toBe('running');
    expect(await outcome(ask(n2, 'call', 'n1'))).toContain('n1');
    expect(await n1.state()).toBe('dead');
    await n1.start();
    await ask(n2, 'call', 'n1');
  });
});

test('a disarmed failpoint has no effect', async () => {
  await withCluster(async (_, [n1]) => {
    await ask(n1, 'failpoint', 'before-sync');
    await ask(n1, 'failpoint', '');
    await ask(n1, 'append', 'something');
    expect(await n1.state()).toBe('running');
  });
});

test('watchRoles reports the present roles, each change, and the crash of a leader', async () => {
  const protocol: typeof make = (host) => ({
    start: () => host.report({ role: host.id === 'n1' ? 'leader' : 'tester' }),
    peer: {},
    client: { rise: () => host.report({ role: 'leader', term: 2 }) },
  });
  await withCluster(
    async (cluster, [n1, n2]) => {
      const roles: unknown[] = [];
      const unwatch = cluster.watchRoles?.((...role) => roles.push(role));
      await n1.kill();
      await ask(n2, 'rise');
      await ask(n2, 'rise');
      unwatch?.();
      await n1.start();
      expect(roles).toEqual([
        ['n1', 'leader', undefined],
        ['n2', 'tester', undefined],
        ['n3', 'tester', undefined],
        ['n1', 'other', undefined],
        ['n2', 'leader', 2],
      ]);
    },
    { protocol },
  );
});

test('a request that is being handled when the node is killed fails with “died”', async () => {
  await withCluster(async (_, [n1], time) => {
    const answer = outcome(ask(n1, 'append', 'too late'));
    await time.sleep(3);
    await n1.kill();
    expect(await answer).toContain('n1 died');
  });
});

test('a paused node responds when it is resumed, and its timers are late', async () => {
  await withCluster(async (_, [n1], time) => {
    const waited = ask(n1, 'sleep', 100).then(() => time.now() / 1e6);
    await time.sleep(10);
    await n1.pause();
    expect(await n1.state()).toBe('paused');
    const answered = ask(n1, 'records').then(() => time.now() / 1e6);
    await time.sleep(1_000);
    await n1.resume();
    expect(await n1.state()).toBe('running');
    expect(await waited).toBeGreaterThan(1_010);
    expect(await answered).toBeGreaterThan(1_010);
  });
});

test('a cut affects one direction only, the probe detects it, and healing undoes it', async () => {
  const links = [
    { from: 'n1', to: 'n2' },
    { from: 'n2', to: 'n1' },
    { from: 'n1', to: 'n3' },
  ];
  await withCluster(async ({ network }, [n1, n2], time) => {
    await network.setCuts([{ from: 'n1', to: 'n2' }]);
    expect(await network.probe(links)).toEqual([false, true, true]);
    await ask(n1, 'cast', 'n2', 'over the cut');
    await ask(n2, 'cast', 'n1', 'the other way');
    await time.sleep(100);
    expect([await ask(n2, 'received'), await ask(n1, 'received')]).toEqual([[], ['the other way']]);
    expect(await outcome(ask(n1, 'call', 'n2'))).toContain('no answer to echo');
    // This call fails too, because its reply must cross the blocked link.
    expect(await outcome(ask(n2, 'call', 'n1'))).toContain('no answer to echo');
    expect(await ask(n1, 'call', 'n3')).toMatchObject({ by: 'n3' });
    await network.setCuts([]);
    await time.sleep(1_000);
    expect(await network.probe(links)).toEqual([true, true, true]);
    expect(await ask(n1, 'call', 'n2')).toMatchObject({ by: 'n2' });
  });
});

test('held messages arrive in order when the hold ends, although the caller has given up', async () => {
  await withCluster(async ({ network }, [n1, n2], time) => {
    await network.setShaping?.([{ from: 'n1', to: 'n2', hold: true }]);
    expect(await network.probe([{ from: 'n1', to: 'n2' }])).toEqual([false]);
    const reply = outcome(ask(n1, 'call', 'n2'));
    for (const word of ['one', 'two', 'three']) await ask(n1, 'cast', 'n2', word);
    await time.sleep(2000);
    expect(await reply).toContain('no answer to echo');
    expect(await ask(n2, 'received')).toEqual([]);
    await network.setShaping?.([]);
    await time.sleep(100);
    expect(await ask(n2, 'received')).toEqual(['one', 'two', 'three']);
    expect(await ask(n1, 'call', 'n2')).toMatchObject({ by: 'n2' });
  });
});

test('shaping takes effect, as measured by datagrams and a connection, and ends when it is removed', async () => {
  const link = { from: 'n1', to: 'n2' };
  const train = { count: 400, intervalMs: 1, bytes: 100, waitMs: 1000 };
  await withCluster(async ({ network }) => {
    const { setShaping, measure, holdConnection } = network as Required<Network>;
    const usual = { sent: 400, arrived: 400, duplicated: 0, corrupted: 0, reordered: 0 };
    const shaped = async (shaping: Shaping): Promise<LinkMeasurement> => {
      await setShaping([{ ...link, ...shaping }]);
      return await measure(link, train);
    };
    const slow = await shaped({ delayMs: 50, jitterMs: 10 });
    expect(slow).toMatchObject({ arrived: 400, duplicated: 0 });
    expect(slow.reordered).toBeGreaterThan(50);
    expect(Math.min(...slow.delaysMs)).toBeGreaterThanOrEqual(40);
    expect(Math.max(...slow.delaysMs)).toBeLessThanOrEqual(60);
    const near = (count: number, share: number): void => {
      expect(count).toBeGreaterThan(400 * share - 80);
      expect(count).toBeLessThan(400 * share + 80);
    };
    near((await shaped({ loss: 0.5 })).arrived, 0.5);
    near((await shaped({ corrupt: 0.5 })).corrupted, 0.5);
    near((await shaped({ duplicate: 0.5 })).duplicated, 0.5);
    const mixed = await shaped({ reorder: 0.5, overtakeMs: 20, delayMs: 30 });
    near(mixed.reordered, 0.5);
    expect(Math.min(...mixed.delaysMs)).toBe(30);
    // We send 128 bytes per millisecond, which is twice the bandwidth. Once the queue holds half a second of data, half
    // of the packets are dropped.
    const narrow = await shaped({ bytesPerSecond: 64_000 });
    expect(Math.max(...narrow.delaysMs)).toBeGreaterThan(300);
    expect((await shaped({ reset: 0.5 })).arrived).toBe(400);
    expect(await holdConnection(link, 1000)).toBe('reset');
    expect(await holdConnection({ from: 'n2', to: 'n1' }, 1000)).toBe('held');
    await network.setCuts([link]);
    expect([await holdConnection(link, 1000), (await measure(link, train)).arrived]).toEqual(['silent', 0]);
    await network.setCuts([]);
    await setShaping([]);
    expect(await measure(link, train)).toMatchObject(usual);
    expect(await holdConnection(link, 1000)).toBe('held');
  });
});

test('setCuts replaces all earlier cuts', async () => {
  const all = [0, 1, 2].flatMap((a) =>
    [0, 1, 2].filter((b) => b !== a).map((b) => ({ from: `n${a + 1}`, to: `n${b + 1}` })),
  );
  await assert(
    property(
      array(array(boolean(), { minLength: 6, maxLength: 6 }), { maxLength: 5 }),
      nat(),
      (rounds, seed) =>
        withCluster(
          async ({ network }) => {
            for (const cut of rounds) {
              await network.setCuts(all.filter((__, i) => cut[i]));
              expect(await network.probe(all)).toEqual(cut.map((it) => !it));
            }
          },
          { seed },
        ),
    ),
    { numRuns: 30 },
  );
});

test.each([50, 500])(
  'a request that is aborted after %d ms rejects with the reason, after 250 ms at the earliest',
  async (ms) => {
    await withCluster(async (_, [n1], time) => {
      const controller = new AbortController();
      time.after(ms, () => controller.abort(new Error('enough')));
      const answer = n1.ask?.(0, 'sleep', 'x', 10_000, controller);
      await expect(answer).rejects.toThrow('enough');
      expect(time.now() / 1e6).toBeCloseTo(Math.max(250, ms));
    });
  },
);

test('the calls, casts and replies of a muted node are lost for some peers, until it is killed', async () => {
  await withCluster(async (_, [n1, n2, n3]) => {
    const arrivals = async (peer: Node) => {
      await ask(n1, 'cast', peer.name);
      const calls = await Promise.allSettled([ask(n1, 'call', peer.name), ask(peer, 'call', 'n1')]);
      return [...calls.map(({ status }) => status), await ask(peer, 'received')];
    };
    n1.mute?.(['n2']);
    expect(await arrivals(n2)).toEqual(['rejected', 'rejected', []]);
    expect(await arrivals(n3)).toEqual(['fulfilled', 'fulfilled', ['x']]);
    await n1.kill();
    n1.mute?.(['n2']);
    await n1.start();
    expect(await arrivals(n2)).toEqual(['fulfilled', 'fulfilled', ['x']]);
  });
});

test('a call overtakes a late reply of the same node, because they use different connections', async () => {
  await withCluster(async ({ delays = expect.unreachable() }, [n1, n2], time) => {
    delays.late = (kind, from) => (kind === 'echo reply' && from === 'n2' ? 200 : 0);
    const first = ask(n1, 'call', 'n2').then(() => time.now() / 1e6);
    await time.sleep(10);
    await ask(n2, 'call', 'n1');
    expect(time.now() / 1e6).toBeLessThan(20);
    expect(await first).toBeGreaterThan(200);
  });
});

test('node logs are written to the run’s directory, with the stack traces of errors', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-sim-'));
  try {
    await withCluster((_, [n1]) => outcome(ask(n1, 'fail')), { folder });
    const log = readFileSync(join(folder, 'nodes', 'n1', 'stdout.log'), 'utf8');
    expect(JSON.parse(log.split('\n')[0] ?? '')).toMatchObject({ node: 'n1', role: 'tester', term: 0 });
    expect(log).toMatch(/TypeError: a bug in the protocol.*test-protocol\.ts/);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('a long log is written while the node runs, and is complete afterwards', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-sim-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const linesOf = (name: string): string[] =>
    readFileSync(join(folder, 'nodes', 'n1', name), 'utf8').split(/(?<=\n)/);
  const numbers = Array.from({ length: 16_000 }, (_, i) => String(i));
  const protocol: typeof make = ({ log }) => ({
    start: () => numbers.forEach((number) => log(number)),
    peer: {},
    client: {},
  });
  await withCluster(async () => expect(linesOf('stdout.log').length).toBeGreaterThan(6000), {
    folder,
    protocol,
  });
  const lines = linesOf('stdout.log');
  expect(lines.map((line) => (JSON.parse(line) as { log: string }).log)).toEqual(numbers);
  let bytes = 0;
  expect(linesOf('times.jsonl').map((line) => (JSON.parse(line) as { stdout: number }).stdout)).toEqual(
    lines.map(({ length }) => (bytes += length)),
  );
});

/** A node that writes 20 items followed by a marker, and can report what it has stored. */
const marking: typeof make = ({ disk, clock }) => ({
  start() {},
  peer: {},
  client: {
    save(_, key) {
      for (let i = 0; i < 20; i++) disk.list(`items ${key}`).push(i);
      disk.set(`mark ${key}`, true);
      return disk.sync();
    },
    saved: (_, key) => `${disk.list(`items ${key}`).items.length} ${disk.get<boolean>(`mark ${key}`)}`,
    uptime: () => clock.monotonic(),
  },
});

test('the monotonic clock begins at 0 in each process, as on real nodes', async () => {
  await withCluster(
    async (_, [n1, n2], time) => {
      await time.sleep(5000);
      await n1.kill();
      await n1.start();
      expect(await ask(n1, 'uptime')).toBeLessThan(10);
      expect(await ask(n2, 'uptime')).toBeGreaterThan(5000);
    },
    { protocol: marking },
  );
});

test('node activities have kinds without keys', async () => {
  await withCluster(
    async (cluster, [n1]) => {
      const events = new Set<string>();
      cluster.watchActivity?.((...event) => void events.add(event.join(': ')));
      for (const key of ['x', 'y']) await ask(n1, 'save', null, key);
      expect([...events]).toEqual([
        'write: push items after request: n1',
        'write: set mark after request: n1',
        'further write: set mark after request: n1',
        'sync: set mark after request: n1',
        'answer: save after sync: n1',
      ]);
    },
    { protocol: marking },
  );
});

test('a crash often separates two different records, however many equal ones there are', async () => {
  await withCluster(
    async (_, [n1], time) => {
      const saved = [];
      for (let i = 0; i < 60; i++) {
        void outcome(ask(n1, 'save', null, `x${i}`));
        await time.sleep(3);
        await n1.kill();
        await n1.start();
        saved.push(await ask(n1, 'saved', null, `x${i}`));
      }
      expect(saved.filter((one) => one === '20 undefined').length).toBeGreaterThan(20);
      expect(saved).toContain('0 undefined');
    },
    { protocol: marking },
  );
});

test('a stall also holds the sync that is under way', async () => {
  await withCluster(
    async ({ delays }, [n1], time) => {
      const saving = ask(n1, 'save');
      await time.sleep(3);
      delays?.stallSyncs('n1', 300);
      await saving;
      expect(time.now() / 1e6).toBeGreaterThan(300);
    },
    { protocol: marking },
  );
});
