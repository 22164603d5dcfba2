import { existsSync, readFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Cluster, Link, Network, Node, PacketTrain } from '../../runtime.ts';
import { dockerRuntime } from './docker.ts';
import { findTestEnvironment } from './testing/test-environment.ts';
import { IPV6_FORWARDING } from './network/bridge-network.ts';
import { testFolder } from '../../support/testing/test-folder.ts';

const { engine, unless } = await findTestEnvironment();
const n1ToN2: Link = { from: 'n1', to: 'n2' };
const n2ToN1: Link = { from: 'n2', to: 'n1' };
const train: PacketTrain = { count: 50, intervalMs: 1, bytes: 200, waitMs: 1000 };

/** A Perl program that waits two seconds for a connection over IPv6. */
const LISTEN6 = `
  socket(my $socket, PF_INET6, SOCK_STREAM, 0) or die $!;
  setsockopt($socket, SOL_SOCKET, SO_REUSEADDR, 1);
  bind($socket, pack_sockaddr_in6(7777, Socket::IN6ADDR_ANY)) && listen($socket, 1) or die $!;
  vec(my $ready = '', fileno($socket), 1) = 1;
  print select($ready, undef, undef, 2) ? 'connected' : 'timeout'`;

describe.skipIf(!engine)(`shaping links between containers${unless}`, () => {
  const folder = testFolder('shaper');
  let cluster: Cluster;
  let network: Required<Network>;
  const n1 = (): Node => cluster.nodes[0] as Node;

  beforeAll(async () => {
    cluster = await dockerRuntime().provision(
      {
        run: `shaper-${process.pid}`,
        folder,
        nodes: ['n1', 'n2'],
        ports: {},
        recipe: () => ({ image: 'debian:bookworm-slim', command: ['sleep', '100000'] }),
        log: () => {},
      },
      new AbortController().signal,
    );
    network = cluster.network as Required<Network>;
  });
  afterEach(() => network.setShaping([]));
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
  });

  test('a delay applies in one direction, until it is removed', async () => {
    await network.setShaping([{ ...n1ToN2, delayMs: 60 }]);
    const [delayed, other] = await Promise.all([
      network.measure(n1ToN2, train),
      network.measure(n2ToN1, train),
    ]);
    expect(delayed.arrived).toBe(train.count);
    expect(Math.min(...delayed.delaysMs)).toBeGreaterThanOrEqual(60);
    expect(Math.min(...other.delaysMs)).toBeLessThan(60);
    await network.setShaping([]);
    expect(Math.min(...(await network.measure(n1ToN2, train)).delaysMs)).toBeLessThan(60);
  });

  test('shaping still applies after a node has restarted, and can be changed', async () => {
    await network.setShaping([
      { ...n1ToN2, loss: 1 },
      { ...n2ToN1, loss: 1 },
    ]);
    await n1().kill();
    expect(await network.measure(n1ToN2, train)).toMatchObject({ arrived: 0 });
    await n1().start();
    expect(await network.probe([n1ToN2, n2ToN1])).toEqual([false, false]);
    await network.setShaping([{ ...n2ToN1, loss: 1 }]);
    expect(await network.probe([n1ToN2, n2ToN1])).toEqual([true, false]);
  });

  test('shaping that was set while a node was dead applies after its restart', async () => {
    await n1().kill();
    await network.setShaping([{ ...n1ToN2, loss: 1 }]);
    await n1().start();
    expect(await network.probe([n1ToN2, n2ToN1])).toEqual([false, true]);
  });

  test('a connection between containers is reset, and is held without shaping', async () => {
    await network.setShaping([{ ...n1ToN2, reset: 0.2 }]);
    expect(await network.holdConnection(n1ToN2, 3000)).toBe('reset');
    await network.setShaping([]);
    expect(await network.holdConnection(n1ToN2, 100)).toBe('held');
  });

  test('cuts and shaping apply to IPv6 too, or nodes have no IPv6', async () => {
    const n2 = cluster.nodes[1] as Node;
    const host6 = n2.member?.host6;
    expect(host6 !== undefined).toBe(
      existsSync(IPV6_FORWARDING) && readFileSync(IPV6_FORWARDING, 'utf8') === '1\n',
    );
    const { stdout = 'eth0' } = (await n1().exec?.(['cat', '/proc/net/if_inet6'])) ?? {};
    expect(stdout.includes('eth0')).toBe(host6 !== undefined);
    if (host6 === undefined) return;
    /** Tests whether a program on n1 can connect to a program on n2. */
    const connects = async (): Promise<string | undefined> => {
      const tries = `for i in 1 2 3 4 5; do timeout 0.3 bash -c ': > /dev/tcp/${host6}/7777' && exit; sleep 0.1; done; true`;
      const [listener] = await Promise.all([
        n2.exec?.(['perl', '-MSocket', '-e', LISTEN6]),
        n1().exec?.(['bash', '-c', `{ ${tries}; } 2> /dev/null`]),
      ]);
      return listener?.stdout;
    };
    expect(await connects()).toBe('connected');
    await network.setCuts([n1ToN2]);
    expect(await connects()).toBe('timeout');
    await network.setCuts([]);
    await network.setShaping([{ ...n1ToN2, loss: 1 }]);
    expect(await connects()).toBe('timeout');
    await network.setShaping([]);
    expect(await connects()).toBe('connected');
  });
});
