import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { SshConfig, SshHost } from '../../config.ts';
import { EnvironmentError } from '../../errors.ts';
import type { Cluster, Member, Node } from '../../runtime.ts';
import type { Engine } from '../docker/engine/engine.ts';
import { findTestEnvironment } from '../docker/testing/test-environment.ts';
import { encode } from '../processes.ts';
import { sshRuntime } from './ssh.ts';
import { sshMaintenance } from './maintenance.ts';
import { hasIpv6, newKeyPair, startMachines, type SshTestMachines } from './testing/machines.ts';
import { hostsOf, type ResolvedHost } from './host/host.ts';
import { SshMachine } from './connection/machine.ts';
import { openSession } from './session.ts';
import { testFolder } from '../../support/testing/test-folder.ts';

const { engine, unless } = await findTestEnvironment();

describe.skipIf(!engine)(`ssh${unless}`, () => {
  const scratch = testFolder('ssh');
  let environment: SshTestMachines;
  beforeAll(async () => {
    environment = await startMachines(engine as Engine, 2);
  });
  afterAll(async () => {
    await environment?.[Symbol.asyncDispose]();
  });

  /**
   * Returns the first machine. The function `withSettings` below builds a configuration with only this machine, and
   * overrides some of its settings.
   */
  const first = (): SshHost => environment.config.hosts[0] as SshHost;
  const withSettings = (settings: Partial<SshConfig>, host: Partial<SshHost> = {}): SshConfig => ({
    ...environment.config,
    ...settings,
    hosts: [{ ...first(), ...host }],
  });
  const writeScratchFile = (name: string, text: string): string => {
    const path = join(scratch, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  };
  const machineState = (): Promise<string> =>
    environment.inside(0, [
      'sh',
      '-c',
      'ls -A /var/tmp; nft list ruleset; grep labrys /proc/mounts; pgrep -l "perl|sleep|labrys|labfs"',
    ]);

  test('an unreachable machine is an error', async () => {
    const failure = await refused(withSettings({}, { port: 1 }));
    expect(failure.message).toBe(`m1 (${first().host}:1) cannot be reached by ssh: connection refused`);
    expect(failure.hint).toMatch(/Check that it is running/);
  });

  test('if a machine refuses the key, the error names the keys that were tried', async () => {
    const key = writeScratchFile('key', newKeyPair().private);
    const failure = await refused(withSettings({ key }));
    expect(failure.message).toBe(`m1 (${first().host}:22) does not accept root: it rejected ${key}`);
    expect(failure.hint).toMatch(/ssh-add/);
  });

  test('an unreadable or unusable key is named', async () => {
    expect((await refused(withSettings({ key: join(scratch, 'none') }))).message).toMatch(
      /the key for m1 cannot be read/,
    );
    const key = writeScratchFile('garbage', 'not a key');
    expect((await refused(withSettings({ key }))).message).toContain(
      `${key} (not usable: it has a passphrase, or is not a key)`,
    );
  });

  test('an unknown or changed host key is rejected before the login', async () => {
    const unknown = await refused(withSettings({ knownHosts: writeScratchFile('unknown-hosts', '') }));
    expect(unknown.message).toMatch(/the host key of m1 .* is not known: it is SHA256:\S+ \(ssh-ed25519\)/);
    const otherLine = readFileSync(environment.knownHosts, 'utf8').trim().split('\n')[1] ?? '';
    const changed = writeScratchFile('changed', otherLine.replace(/^\S+/, first().host));
    const failure = await refused(withSettings({ knownHosts: changed, key: join(scratch, 'key') }));
    expect(failure.message).toMatch(
      /the host key of m1 .* has changed: it is SHA256:\S+ .*, and \S+:1 has SHA256:\S+/,
    );
    expect(failure.hint).toContain(`ssh-keygen -R '${first().host}' -f ${changed}`);
  });

  test('a fingerprint in the configuration is sufficient, and must match', async () => {
    const knownHosts = writeScratchFile('unknown-hosts', '');
    const fingerprint = /SHA256:\S+/.exec((await refused(withSettings({ knownHosts }))).message)?.[0] ?? '';
    await using machine = new SshMachine(only(withSettings({ knownHosts }, { fingerprint })));
    expect(await machine.read(['echo', 'here'])).toBe('here\n');
    const failure = await refused(withSettings({}, { fingerprint: fingerprint.replace(/.$/, '?') }));
    expect(failure.message).toMatch(/is not the one in the configuration/);
  });

  test('a user without root permission is an error, with a hint for sudoers', async () => {
    const failure = await refused(withSettings({ user: 'guest' }));
    expect(failure.message).toMatch(/^guest is not allowed to become root on m1: sudo: .+/);
    expect(failure.hint).toContain('guest ALL=(ALL) NOPASSWD: ALL');
    expect(await machineState()).toBe(await machineState());
  });

  test('with sudo the node runs as the ssh user and faults as root, and nothing remains afterwards', async () => {
    const before = await machineState();
    const cluster = await provision(withSettings({ user: 'operator1' }), ['sleep', '1000']);
    const [node] = cluster.nodes as [Node];
    expect(await node.exec?.(['id', '-un'])).toMatchObject({ stdout: 'operator1\n' });
    expect(await environment.inside(0, ['ps', '-o', 'user=', '-C', 'sleep'])).toMatch(/^operato/);
    await cluster.network.setCuts([{ from: 'clients', to: 'n1' }]);
    expect(await cluster.network.probe([{ from: 'clients', to: 'n1' }])).toEqual([false]);
    await node.clock?.set('wall', { offsetMs: 3_600_000 });
    expect((await node.clock?.read())?.[0]?.wall.offsetMs).toBeCloseTo(3_600_000, -1);
    await cluster[Symbol.asyncDispose]();
    expect(await machineState()).toBe(before);
  });

  test('a machine is used by one run at a time', async () => {
    await using _cluster = await provision(withSettings({}), ['sleep', '1000']);
    await expect(provision(withSettings({}), ['sleep', '1000'])).rejects.toThrow(
      /^m1 is in use by run failures-/,
    );
  });

  test('after a lost connection, requests are neither lost nor executed twice', async () => {
    await using cluster = await provision(withSettings({}), ['sh', '-c', 'echo started; exec sleep 1000']);
    const [node] = cluster.nodes as [Node];
    await node.kill();
    const sshdSession = (): Promise<string> => environment.inside(0, ['pgrep', '-f', '^sshd: root']);
    const before = await sshdSession();
    const starting = node.start();
    await environment.inside(0, ['pkill', '-f', '^sshd: root']);
    await starting;
    await cluster.network.setCuts([{ from: 'n1', to: 'clients' }]);
    await environment.inside(0, ['pkill', '-f', '^sshd: root']);
    expect(await node.state()).toBe('running');
    expect(await cluster.network.probe([{ from: 'n1', to: 'clients' }])).toEqual([false]);
    expect(await sshdSession()).not.toBe(before);
    await expect.poll(() => node.lastLines(), { timeout: 10_000 }).toEqual(['started', 'started']);
  });

  test('with a jump host, clients connect through it, and the recipe’s files are uploaded', async () => {
    const before = await machineState();
    const [, jump] = environment.config.hosts as SshHost[];
    const config = withSettings({}, { jump: jump as SshHost });
    const cluster = await provision(config, (self) => ['perl', `${self.uploadDir}/service.pl`], {
      service: 7300,
    });
    const [node] = cluster.nodes as [Node];
    expect(node.address('service')).toMatch(/^127\.0\.0\.1:/);
    const clientAddress = (): Promise<string> => readFrom(node.address('service'));
    await expect.poll(clientAddress).toBe((jump as SshHost).host);
    const links = [
      { from: 'clients', to: 'n1' },
      { from: 'n1', to: 'clients' },
    ];
    expect(await cluster.network.probe(links)).toEqual([true, true]);
    await cluster.network.setCuts(links.slice(0, 1));
    expect(await cluster.network.probe(links)).toEqual([false, true]);
    expect(await clientAddress()).toBe('nothing');
    await cluster[Symbol.asyncDispose]();
    expect(await machineState()).toBe(before);
    expect(await environment.inside(1, ['sh', '-c', 'ls -A /tmp; pgrep perl'])).not.toMatch(/labrys|\d/);
  });

  test('an agent without requests ends, and its machine is restored', async () => {
    const before = await machineState();
    const connection = new SshMachine(only(withSettings({})));
    const { agent, start } = await openSession(connection, 'left', () => {}, 1_000);
    await start(['sleep', '1000']);
    await agent.request('filter', 'own', encode('add table inet labrys'));
    // We poll, because the program is started by a wrapper that may not have executed it yet.
    await expect.poll(machineState).toMatch(/labrys[^]*table inet labrys[^]*sleep/);
    await connection[Symbol.asyncDispose]();
    await expect.poll(machineState, { timeout: 20_000 }).toBe(before);
  });

  test('leftovers of a killed harness and agent are found, block the next run, and can be removed', async () => {
    const before = await machineState();
    const harness = spawn(process.execPath, ['-e', harnessScript(withSettings({}), scratch)], {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, TMPDIR: scratch },
    });
    await once(harness.stdout, 'data');
    harness.kill('SIGKILL');
    await once(harness, 'exit');
    // Kill the processes that Labrys started on the machine. The order matters, because some of them would clean up if
    // they saw another one exit first.
    for (const one of ['mount-disk.pl', 'agent/labfs', '^sh -c', 'agent/agent.pl'])
      await environment.inside(0, ['pkill', '-KILL', '-f', one]);
    await expect.poll(machineState).toMatch(/labrys[^]*table inet labrys[^]*disk fuse[^]*sleep/);
    await expect(provision(withSettings({}), ['true'])).rejects.toThrow(
      /m1 still has leftovers of run killed in .var.tmp.labrys/,
    );
    const tmpdirBefore = process.env['TMPDIR'];
    process.env['TMPDIR'] = scratch;
    try {
      const leftovers = await sshMaintenance(undefined).leftovers();
      expect(leftovers).toMatchObject([{ what: 'run killed on m1', run: 'killed', inUse: false }]);
      for (const one of leftovers) await one.remove();
      for (const one of leftovers) await one.remove();
      expect(await sshMaintenance(undefined).leftovers()).toEqual([]);
    } finally {
      if (tmpdirBefore === undefined) delete process.env['TMPDIR'];
      else process.env['TMPDIR'] = tmpdirBefore;
    }
    expect(await machineState()).toBe(before);
  });

  test('diagnose tests the features of reachable machines, and reports unreachable ones', async () => {
    const [, second] = environment.config.hosts as SshHost[];
    const config = { ...environment.config, hosts: [first(), { ...second, port: 1 } as SshHost] };
    const diagnoses = await sshMaintenance(config).diagnose();
    expect(diagnoses.map(({ what, works }) => `${what}: ${works}`)).toEqual([
      'm1: true',
      'm1: cutting links: true',
      'm1: shaping links: true',
      'm1: skewing clocks: true',
      'm1: process limits: true',
      'm1: control groups: true',
      'm1: disk faults: true',
      'm2: false',
    ]);
    expect(diagnoses.at(-1)?.detail).toMatch(/cannot be reached by ssh/);
    expect((await sshMaintenance(undefined).diagnose())[0]).toMatchObject({ works: false });
  });

  test.skipIf(!hasIpv6)(
    `cuts apply to IPv6 as to IPv4${hasIpv6 ? '' : ' (skipped: this kernel has no IPv6)'}`,
    async () => {
      await using cluster = await provision(environment.config, ['sleep', '1000'], {}, ['n1', 'n2']);
      const host6 = cluster.nodes[1]?.member?.host6;
      expect(host6).toMatch(/^fd4c:/);
      const readBanner = (): Promise<string> =>
        environment.inside(0, ['timeout', '1', 'bash', '-c', `head -c 3 < /dev/tcp/${host6}/22`]);
      await expect.poll(readBanner, { timeout: 20_000 }).toBe('SSH');
      const [n1ToN2, n2ToN1] = [
        { from: 'n1', to: 'n2' },
        { from: 'n2', to: 'n1' },
      ];
      await cluster.network.setCuts([n1ToN2]);
      expect(await readBanner()).toBe('');
      expect(await cluster.network.probe([n1ToN2, n2ToN1])).toEqual([false, true]);
      await cluster.network.setCuts([]);
      await expect.poll(readBanner, { timeout: 20_000 }).toBe('SSH');
    },
  );

  test('links of clients can be shaped, without affecting the harness’s own connection', async () => {
    await using cluster = await provision(withSettings({}), ['sleep', '1000']);
    const links = [
      { from: 'clients', to: 'n1' },
      { from: 'n1', to: 'clients' },
    ];
    await cluster.network.setShaping?.(links.map((link) => ({ ...link, loss: 1 })));
    expect(await cluster.nodes[0]?.state()).toBe('running');
    expect(await cluster.network.probe(links)).toEqual([false, false]);
    await cluster.network.setShaping?.([]);
    expect(await cluster.network.probe(links)).toEqual([true, true]);
  });

  test('missing features of a machine are reported before a run that needs them', async () => {
    const { whyUnavailable } = sshRuntime(environment.config);
    await environment.inside(1, ['sh', '-c', 'rm /dev/fuse /usr/sbin/nft']);
    const [disk, cut, clock] = await Promise.all([
      whyUnavailable?.('disk'),
      whyUnavailable?.('cut'),
      whyUnavailable?.('clock'),
    ]);
    expect(disk).toMatch(
      /^m2: disk faults: cannot set up a fault-injecting disk for n1: .*fuse.*modprobe fuse/,
    );
    expect(cut).toMatch(/^m2: cutting links: links cannot be cut: .*apt-get install nftables/);
    expect(clock).toBeUndefined();
  });

  function provision(
    config: SshConfig,
    command: readonly string[] | ((self: Member) => readonly string[]),
    ports: Readonly<Record<string, number>> = {},
    nodes: readonly string[] = ['n1'],
  ): Promise<Cluster> {
    const run = `failures-${process.pid}`;
    return sshRuntime(config).provision(
      {
        run,
        folder: join(scratch, 'run'),
        nodes,
        ports,
        recipe: (self) =>
          typeof command === 'function'
            ? {
                command: command(self),
                upload: { 'service.pl': writeScratchFile('service.pl', serviceScript) },
              }
            : { command },
        log: () => {},
      },
      new AbortController().signal,
    );
  }

  async function refused(config: SshConfig): Promise<EnvironmentError> {
    const failure: unknown = await provision(config, ['true']).then(
      () => undefined,
      (error: unknown) => error,
    );
    expect(failure).toBeInstanceOf(EnvironmentError);
    return failure as EnvironmentError;
  }
});

/** A Perl service that sends each client its own address. */
const serviceScript = `
  use Socket; socket(my $it, PF_INET, SOCK_STREAM, 0); setsockopt($it, SOL_SOCKET, SO_REUSEADDR, 1);
  bind($it, pack_sockaddr_in(7300, INADDR_ANY)) && listen($it, 8) or die $!;
  while (my $who = accept(my $call, $it)) { syswrite $call, inet_ntoa((unpack_sockaddr_in($who))[1]); close $call }`;

/**
 * Returns the first data that a service sends within a second. Returns `nothing` after a timeout, and `closed` if the
 * connection fails.
 */
function readFrom(address: string): Promise<string> {
  const [host = '', port] = address.split(':');
  return new Promise((resolve) => {
    const socket = connect({ host, port: Number(port) });
    const end = (result: string): void => {
      socket.destroy();
      resolve(result);
    };
    socket.setTimeout(1000, () => end('nothing'));
    socket.once('data', (data) => end(String(data)));
    socket.once('error', () => end('closed'));
    socket.once('close', () => end('closed'));
  });
}

const only = (config: SshConfig): ResolvedHost => hostsOf(config)[0] as ResolvedHost;

/** Returns the source of a program that starts a node, isolates it, and then waits. */
function harnessScript(config: SshConfig, scratch: string): string {
  const runtime = JSON.stringify(new URL('./ssh.ts', import.meta.url).href);
  const plan = JSON.stringify({
    run: 'killed',
    folder: join(scratch, 'killed'),
    nodes: ['n1'],
    ports: {},
    failingDisks: true,
  });
  return `import(${runtime}).then(async ({ sshRuntime }) => {
    const plan = { ...${plan}, recipe: () => ({ command: ['sleep', '1000'] }), log() {} };
    const cluster = await sshRuntime(${JSON.stringify(config)}).provision(plan, new AbortController().signal);
    await cluster.network.setCuts([{ from: 'clients', to: 'n1' }]);
    console.log('up');
  });`;
}
