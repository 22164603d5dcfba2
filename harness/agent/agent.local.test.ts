import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { CLIENTS } from '../runtime.ts';
import { Agent, AgentRefusal, agentScript } from './agent.ts';
import { createLan, type Lan } from '../provision/local/testing/lan.ts';
import { unlessInside } from '../provision/local/testing/test-environment.ts';

const n1ToN2 = { from: 'n1', to: 'n2' };
const n2ToN1 = { from: 'n2', to: 'n1' };

let lan: Lan;

describe.skipIf(!unlessInside.here)(`the network agent${unlessInside.reason}`, () => {
  beforeAll(async () => {
    lan = await createLan(['n1', 'n2', 'n3']);
  });
  beforeEach(() => lan.network.setCuts([]));
  afterAll(async () => {
    await lan?.[Symbol.asyncDispose]();
  });

  test('probes in two namespaces can listen on the same port', async () => {
    const { agent } = lan.machine;
    // The kernel picks the ports at random. With 800 listeners, some port will be picked in both namespaces.
    const names = Array.from({ length: 800 }, (_, i) => (i % 2 === 0 ? 'n1' : 'n2'));
    const ports = await Promise.all(names.map((name) => agent.request('listen', name)));
    const states = await Promise.all(
      names.map((name, i) => agent.request('accept', name, ...(ports[i] ?? []), 0)),
    );
    expect(new Set(states.flat())).toEqual(new Set(['silent']));
  });

  test('a cut link delivers no packet, to its target or any other node', async () => {
    await lan.network.setCuts([n1ToN2]);
    const before = received();
    expect(await lan.network.probe([n1ToN2])).toEqual([false]);
    expect(received()).toEqual(before);
  });

  test('cuts between clients and a node apply in one direction, and affect no other node', async () => {
    const [toNode, toClients] = [
      { from: CLIENTS, to: 'n1' },
      { from: 'n1', to: CLIENTS },
    ];
    const links = [toNode, toClients, n1ToN2, { from: CLIENTS, to: 'n2' }];
    expect(await lan.network.probe(links)).toEqual([true, true, true, true]);
    await lan.network.setCuts([toNode]);
    const before = received();
    expect(await lan.network.probe([toNode])).toEqual([false]);
    expect(received()).toEqual(before);
    expect(await lan.network.probe(links)).toEqual([false, true, true, true]);
    await lan.network.setCuts([toClients]);
    expect(await lan.network.probe(links)).toEqual([true, false, true, true]);
    await lan.network.setCuts([]);
    expect(await lan.network.probe(links)).toEqual([true, true, true, true]);
  });

  test('a probe of an intact link delivers one packet per address of the target', async () => {
    const [, before = 0] = received();
    expect(await lan.network.probe([n1ToN2])).toEqual([true]);
    const [, after = 0] = received();
    expect(after - before).toBe(lan.tables.hosts('n2').length);
  });

  test('no node needs ARP requests: all neighbour entries are permanent', async () => {
    await lan.network.probe([n1ToN2, n2ToN1]);
    const entries = inside('n1', ['cat', '/proc/net/arp']).split('\n').slice(1, -1);
    expect(entries.map((line) => line.split(/\s+/)[2])).toEqual(['0x6', '0x6', '0x6']);
  });

  test('a waiting probe does not delay other requests', async () => {
    await lan.network.setCuts([n1ToN2]);
    const order: string[] = [];
    const probe = lan.network.probe([n1ToN2]).then((arrived) => order.push(`probe ${arrived.join()}`));
    await lan.network.setCuts([n1ToN2, n2ToN1]).then(() => order.push('cut'));
    await probe;
    expect(order).toEqual(['cut', 'probe false']);
  });

  test('a probe ends as soon as everything has arrived, even after a heal during the probe', async () => {
    await lan.network.setCuts([n1ToN2]);
    const probe = lan.network.probe([n1ToN2, n2ToN1]);
    await lan.network.setCuts([]);
    expect(await probe).toEqual([true, true]);
  });

  test('concurrent probes get their own results', async () => {
    await lan.network.setCuts([n1ToN2]);
    const links = [[n1ToN2], [n2ToN1], [n2ToN1, n1ToN2], [{ from: 'n3', to: 'n2' }]];
    const results = await Promise.all(links.map((each) => lan.network.probe(each)));
    expect(results).toEqual([[false], [true], [true, false], [true]]);
  });

  test('a node has no IPv6 address except the one that cuts cover', () => {
    const [, host6] = lan.tables.hosts('n1');
    const interfaces = host6 === undefined ? [] : inside('n1', ['cat', '/proc/net/if_inet6']).split('\n');
    const addresses = interfaces.filter((line) => line.endsWith(' eth0')).map((line) => line.slice(0, 12));
    expect(addresses).toEqual(host6 === undefined ? [] : ['fd4c61627279']);
  });

  test('a cut applies to TCP and UDP, over IPv4 and IPv6, in one direction, until it is healed', async () => {
    for (const host of lan.tables.hosts('n2')) {
      const [, back6 = lan.tables.hosts('n1')[0]] = lan.tables.hosts('n1');
      expect([await echoProtocols('n1', host), await echoProtocols('n2', back6)]).toEqual([
        'tcp udp',
        'tcp udp',
      ]);
      await lan.network.setCuts([n1ToN2]);
      // The requests are dropped, although responses would get through.
      expect(await echoProtocols('n1', host)).toBe('');
      expect(await lan.network.probe([n1ToN2, n2ToN1])).toEqual([false, true]);
      await lan.network.setCuts([]);
      expect(await echoProtocols('n1', host)).toBe('tcp udp');
    }
  });

  test('a link that is cut over IPv4 only still carries data over IPv6', async () => {
    const [host, host6] = lan.tables.hosts('n2');
    const discardMac = '01:80:c2:00:00:01';
    await lan.machine.agent.request('neighbour', 'n1', host, discardMac);
    expect(await lan.network.probe([n1ToN2])).toEqual([host6 !== undefined]);
    if (host6) await lan.machine.agent.request('neighbour', 'n1', host6, discardMac);
    expect(await lan.network.probe([n1ToN2])).toEqual([false]);
    await lan.tables.writeTable('n1');
    expect(await lan.network.probe([n1ToN2])).toEqual([true]);
  });

  test('the agent rejects invalid requests, and continues', async () => {
    const refused = lan.machine.agent.request('neighbour', 'n9', '10.0.0.1', '02:00:00:00:00:01');
    await expect(refused).rejects.toThrow(AgentRefusal);
    await expect(refused).rejects.toThrow('no namespace n9');
    await expect(lan.machine.agent.request('nonsense')).rejects.toThrow('unknown command nonsense');
    await expect(lan.machine.agent.request('expect', 'n9', '1-1')).rejects.toThrow('no namespace n9');
    expect(await lan.network.probe([n1ToN2])).toEqual([true]);
  });

  test('pending and later requests to an agent that has died are rejected', async () => {
    const child = spawn('perl', [agentScript('agent.pl')], { stdio: ['pipe', 'pipe', 'inherit'] });
    const agent = new Agent(child.stdin, child.stdout);
    await agent.request('create-namespace', 'n1');
    await agent.request('expect', 'n1', '1-1');
    const pending = agent.request('received', '1-1', 1, 5000);
    child.kill('SIGKILL');
    await expect(pending).rejects.toThrow('the agent is gone: ');
    await expect(agent.request('create-namespace', 'n3')).rejects.toThrow('the agent is gone: ');
  });
});

/**
 * Returns the number of packets that each node has received, excluding the IPv6 multicasts that the kernel sends on its
 * own.
 */
function received(): readonly number[] {
  return lan.nodes.map(({ name }) => {
    const [head = '', values = ''] = inside(name, ['grep', '^Ip:', '/proc/net/snmp']).split('\n');
    const v4 = Number(values.split(' ')[head.split(' ').indexOf('InReceives')]);
    const snmp6 = inside(name, ['cat', '/proc/net/snmp6']);
    const v6 = (counter: string): number =>
      Number(new RegExp(`^Ip6${counter}\\s+(\\d+)`, 'm').exec(snmp6)?.[1] ?? 0);
    return v4 + v6('InReceives') - v6('InMcastPkts');
  });
}

/**
 * Returns the protocols, such as `tcp udp`, over which a node gets a response from an echo server at the given address.
 */
async function echoProtocols(from: string, host: string): Promise<string> {
  const to = lan.nodes.find(({ name }) => lan.tables.hosts(name).includes(host))?.name ?? '';
  const echo = new URL('links/testing/echo.mjs', import.meta.url).pathname;
  const enter = (name: string): string =>
    `--net=${lan.nodes.find((one) => one.name === name)?.namespacePath}`;
  const server = spawn('nsenter', [enter(to), process.execPath, echo, 'serve', host], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  try {
    const [ready] = (await once(server.stdout, 'data')) as [Buffer];
    return execFileSync(
      'nsenter',
      [enter(from), process.execPath, echo, 'connect', host, ready.toString().trim()],
      {
        encoding: 'utf8',
      },
    ).trim();
  } finally {
    server.kill('SIGKILL');
  }
}

function inside(name: string, command: readonly string[]): string {
  const namespacePath = lan.nodes.find((one) => one.name === name)?.namespacePath;
  return execFileSync('nsenter', [`--net=${namespacePath}`, ...command], { encoding: 'utf8' });
}

/** Lists its own descendants while its child exits and its grandchild lives on, and prints how often it found none. */
const LIST_DURING_EXITS = `
my $commands = do $ARGV[0] or die $@;
$commands->{adopt}->($$);
my ($start, $missed) = (Node::start_of($$), 0);
for (1 .. 200) {
    pipe(my $from_child, my $to_parent);
    my $child = fork();
    if (!$child) {
        my $grandchild = fork() or sleep;
        syswrite($to_parent, "$grandchild\\n");
        select(undef, undef, undef, rand 0.001);
        kill(KILL => $$);
    }
    my ($grandchild, @found) = 0 + readline $from_child;
    do { @found = $commands->{'container-processes'}->($$, $$, $start) } while @found == 2;
    $missed++ unless @found;
    kill(KILL => $grandchild);
    waitpid($_, 0) for $child, $grandchild;
}
print $missed;`;

test.skipIf(!unlessInside.here)(
  `a node does not appear dead at the moment when one of its processes loses its parent${unlessInside.reason}`,
  () => {
    const perl = ['perl', '-e', LIST_DURING_EXITS, `${import.meta.dirname}/node.pl`];
    // The first process of a PID namespace adopts orphans, as that of a node's sandbox does.
    expect(execFileSync('unshare', ['--pid', '--fork', '--mount-proc', ...perl], { encoding: 'utf8' })).toBe(
      '0',
    );
  },
);

/** Sends random signals to three processes, and prints each summary of their states next to the states themselves. */
const SUMMARIZE_STATES = `
my $commands = do $ARGV[0] or die $@;
$commands->{adopt}->($$);
my @container = ($$, $$, Node::start_of($$));
my %state_after = (STOP => 'T', CONT => 'S', KILL => 'Z');
srand 1;
for (1 .. 20) {
    my %alive = map { (fork() or do { sleep while 1 }) => 1 } 1 .. 3;
    while (my @pids = sort keys %alive) {
        my ($pid, $signal) = ($pids[rand @pids], qw(STOP STOP CONT KILL)[rand 4]);
        kill($signal, $pid);
        select(undef, undef, undef, 0.001) until (Node::stat_of($pid))[0] eq $state_after{$signal};
        if ($signal eq 'KILL') { delete $alive{$pid}; waitpid($pid, 0) if rand() < 0.5 }
        syswrite STDOUT, join('', $commands->{'container-state'}->(@container), map({ (Node::stat_of($_))[0] } keys %alive), ' ');
    }
}`;

test.skipIf(!unlessInside.here)(
  `a node is running as long as any of its processes is${unlessInside.reason}`,
  () => {
    const output = execFileSync('perl', ['-e', SUMMARIZE_STATES, `${import.meta.dirname}/node.pl`]);
    for (const summary of String(output).trim().split(' '))
      expect(summary).toMatch(/^(dead$|pausedT+$|runningT*[RSD])/);
  },
);
