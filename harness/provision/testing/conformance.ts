import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { LabrysError, NodeError } from '../../errors.ts';
import {
  correctClock,
  CLIENTS,
  type ClusterSpec,
  type Cluster,
  type Link,
  type Member,
  type Node,
  type Recipe,
  type Runtime,
} from '../../runtime.ts';
import { testFolder } from '../../support/testing/test-folder.ts';

/** The differences between runtimes that the conformance suite needs to know about. */
export interface ConformanceOptions {
  /** Any recipe fields that the runtime needs besides the command, such as an image that contains perl-base. */
  readonly recipe?: Omit<Recipe, 'command'>;
  /**
   * Lists everything on this machine that a run may have created, one item per line. After a cluster is disposed, the
   * list must be the same as before the cluster started.
   */
  inventory(): Promise<readonly string[]>;
}

const script = readFileSync(new URL('conformance-node.pl', import.meta.url), 'utf8');
const ports = { service: 7100, child: 7101 };
const names = ['n1', 'n2', 'n3'] as const;
type Name = (typeof names)[number];

/**
 * Defines the tests that every runtime must pass. Each runtime's test file calls this function, and may add tests of
 * its own.
 */
export function runtimeConformance(
  name: string,
  makeRuntime: () => Runtime,
  options: ConformanceOptions,
): void {
  const runtime = makeRuntime();
  const scratch = testFolder('conformance');
  let runs = 0;

  function spec(recipe: ClusterSpec['recipe'] = recipeOf, nodes: readonly string[] = names): ClusterSpec {
    const run = `conformance-${process.pid}-${++runs}`;
    return { run, folder: join(scratch, run), nodes, ports, recipe, log: () => undefined };
  }

  function recipeOf(self: Member, members: readonly Member[], command?: readonly string[]): Recipe {
    const peers = members.map((member) => `${member.name}=${member.address('service')}`);
    const argv = [self.data, String(ports.service), String(ports.child), ...peers];
    return {
      ...options.recipe,
      command: command ?? ['perl', `${self.data}/node.pl`, ...argv],
      env: { ...options.recipe?.env, LABRYS_GREETING: `hello-${self.name}` },
      files: { ...options.recipe?.files, 'node.pl': script, 'config/name': self.name },
      logs: [`${self.data}/boots`],
    };
  }

  const provision = (plan = spec(), signal = new AbortController().signal): Promise<Cluster> =>
    runtime.provision(plan, signal);

  describe(`runtime ${name}: a cluster`, () => {
    let cluster: Cluster;
    const plan = spec();
    const node = (name: Name): Node => cluster.nodes.find((one) => one.name === name) as Node;
    const output = (by: Name, file: string): string =>
      readFileSync(join(plan.folder, 'nodes', by, file), 'utf8');

    beforeAll(async () => {
      cluster = await provision(plan);
    });
    beforeEach(async () => {
      await cluster.network.setCuts([]);
      for (const one of cluster.nodes) {
        if ((await one.state()) === 'paused') await one.resume();
        await one.start();
        await one.clock?.set('wall', correctClock);
      }
      for (const one of cluster.nodes) await waitUntilReady(one);
    });
    afterAll(() => cluster?.[Symbol.asyncDispose]());

    test('every node runs, and has its own address', async () => {
      expect(cluster.nodes.map((one) => one.name)).toEqual(names);
      expect(new Set(cluster.nodes.map((one) => one.address('service'))).size).toBe(3);
      expect(await Promise.all(cluster.nodes.map((one) => one.state()))).toEqual(names.map(() => 'running'));
    });

    test('a node has the environment and the files of its recipe', async () => {
      expect(await ask(node('n2'), 'env LABRYS_GREETING')).toBe('hello-n2');
      const { stdout } = (await node('n2').exec?.(['cat', 'config/name'])) ?? { stdout: 'n2' };
      expect(stdout.trim()).toBe('n2');
    });

    test('files can be written to a running and to a dead node, and remain', async () => {
      const one = node('n3');
      const text = 'with “quotes”, and no end of line';
      await one.write?.({ 'config/more': text });
      await one.kill();
      await one.write?.({ 'config/name': 'n3 renamed', 'deep/er/file': text });
      await one.start();
      await waitUntilReady(one);
      const read = async (file: string): Promise<string> => (await one.exec?.(['cat', file]))?.stdout ?? '';
      expect(await read('config/more')).toBe(text);
      expect(await read('config/name')).toBe('n3 renamed');
      expect(await read('deep/er/file')).toBe(text);
      expect(one.member?.name).toBe('n3');
    });

    test('a dead node can be wiped, and then starts as it did the first time', async () => {
      const one = node('n3');
      await one.write?.({ 'old/er/.file': 'x' });
      await one.exec?.(['ln', '-s', '..', 'old/link']);
      await expect(one.wipe?.()).rejects.toThrow('n3 must be killed before it is wiped');
      await one.kill();
      await one.wipe?.();
      await one.start();
      await waitUntilReady(one);
      expect(await ask(one, 'boots')).toBe('1');
      expect((await one.exec?.(['ls', '-A']))?.stdout.split('\n')).not.toContain('old');
      expect((await one.exec?.(['cat', 'config/name']))?.stdout.trim()).toBe('n3');
    });

    test('the size of a node includes its memory and its files', async () => {
      const size = () => node('n2').size?.();
      const before = await size();
      expect(before?.memory).toBeGreaterThan(100_000);
      await node('n2').write?.({ large: 'x'.repeat(100_000) });
      expect((await size())?.disk).toBeGreaterThanOrEqual((before?.disk ?? 0) + 100_000);
    });

    test('a node’s output is in the run’s directory, and lastLines returns its end', async () => {
      await until(() => output('n1', 'stdout.log').startsWith('boot 1\n'));
      await until(() => output('n1', 'stderr.log').startsWith(`listening on ${ports.service}\n`));
      await until(() => node('n1').lastLines().includes('boot 1'));
      expect(node('n1').lastLines(1)).toHaveLength(1);
    });

    test('killing a node also kills the processes that it has started', async () => {
      await node('n1').kill();
      expect(await node('n1').state()).toBe('dead');
      // Silence is acceptable too, because the address of a dead container does not respond at all.
      expect(await ask(node('n1'), 'boots', shortWait)).toMatch(/^(refused|silence)$/);
      expect(await ask(node('n1'), 'boots', { ...shortWait, port: 'child' })).toMatch(/^(refused|silence)$/);
      expect(await ask(node('n2'), 'connect n1')).not.toBe('connected');
      await node('n1').kill();
    });

    test('a killed node restarts with its data, and its output is appended to the logs', async () => {
      const boots = Number(await ask(node('n1'), 'boots'));
      await node('n1').kill();
      await node('n1').start();
      await waitUntilReady(node('n1'));
      expect(await ask(node('n1'), 'boots')).toBe(String(boots + 1));
      expect(await node('n1').state()).toBe('running');
      await until(() => output('n1', 'stdout.log').includes(`boot ${boots + 1}\n`));
      expect(output('n1', 'stdout.log')).toContain('boot 1\n');
    });

    test('when the first process of a node ends, so do the others, and the node can be restarted', async () => {
      const boots = Number(await ask(node('n3'), 'boots'));
      await ask(node('n3'), 'exit', shortWait);
      await until(async () => (await node('n3').state()) === 'dead');
      await node('n3').start();
      await waitUntilReady(node('n3'));
      expect(await ask(node('n3'), 'boots')).toBe(String(boots + 1));
    });

    test('starting a running node has no effect', async () => {
      const boots = await ask(node('n1'), 'boots');
      await node('n1').start();
      expect(await ask(node('n1'), 'boots')).toBe(boots);
    });

    test('a paused node and the processes that it has started do not run until it is resumed', async () => {
      await node('n1').pause();
      expect(await node('n1').state()).toBe('paused');
      const response = ask(node('n1'), 'echo late', { waitMs: 60_000 });
      expect(await ask(node('n1'), 'boots', shortWait)).toBe('silence');
      expect(await ask(node('n1'), 'boots', { ...shortWait, port: 'child' })).toBe('silence');
      await node('n1').pause();
      await node('n1').resume();
      expect(await response).toBe('late');
      expect(await node('n1').state()).toBe('running');
      await waitUntilReady(node('n1'));
      await node('n1').resume();
    });

    test('a paused node can be killed', async () => {
      await node('n3').pause();
      await node('n3').kill();
      expect(await node('n3').state()).toBe('dead');
      await node('n3').start();
      await waitUntilReady(node('n3'));
      expect(await node('n3').state()).toBe('running');
    });

    test('without cuts, all links carry data', async () => {
      expect(await cluster.network.probe(everyLink)).toEqual(everyLink.map(() => true));
      await expectResponse(node('n1'), 'connect n2', 'connected');
    });

    test('a link cut in both directions carries nothing, without errors; other links and clients are not affected', async () => {
      await cluster.network.setCuts(both('n1', 'n2'));
      expect(await cut()).toEqual(['n1→n2', 'n2→n1']);
      expect(await ask(node('n1'), 'connect n2')).toBe('silence');
      expect(await ask(node('n2'), 'connect n1')).toBe('silence');
      await expectResponse(node('n1'), 'connect n3', 'connected');
      await expectResponse(node('n3'), 'connect n2', 'connected');
    });

    test('a link cut in one direction carries datagrams in the other', async () => {
      await cluster.network.setCuts([{ from: 'n1', to: 'n2' }]);
      expect(await cut()).toEqual(['n1→n2']);
      expect(await ask(node('n1'), 'send n2 lost')).toBe('sent');
      expect(await ask(node('n2'), 'send n1 kept')).toBe('sent');
      await until(async () => (await ask(node('n1'), 'received')).includes('kept'));
      expect(await ask(node('n2'), 'received')).not.toContain('lost');
    });

    const toNode: Link = { from: CLIENTS, to: 'n1' };
    const toClients: Link = { from: 'n1', to: CLIENTS };

    test('clients can be cut off from one node, in each direction, without affecting other links', async () => {
      for (const one of [toNode, toClients]) {
        await cluster.network.setCuts([one]);
        expect(await ask(node('n1'), 'echo here', shortWait)).toBe('silence');
        expect(await ask(node('n2'), 'connect n1')).toBe('connected');
        expect(await ask(node('n3'), 'echo here')).toBe('here');
        expect(await cluster.network.probe([toNode, toClients])).toEqual([one !== toNode, one !== toClients]);
      }
      await cluster.network.setCuts([]);
      await waitUntilReady(node('n1'));
    });

    test('an open connection stalls during a cut without an error, and continues afterwards', async () => {
      await expectResponse(node('n1'), 'keep n3', 'connected');
      await expectResponse(node('n1'), 'over before', 'before');
      await cluster.network.setCuts(both('n1', 'n3'));
      expect(await ask(node('n1'), 'over during')).toBe('silence');
      await cluster.network.setCuts([]);
      await until(async () => (await ask(node('n1'), 'over after')).includes('after'));
    });

    test('new cuts replace the old ones, and repeating them has no effect', async () => {
      await cluster.network.setCuts([...both('n1', 'n2'), { from: 'n3', to: 'n1' }]);
      expect(await cut()).toEqual(['n1→n2', 'n2→n1', 'n3→n1']);
      const next: readonly Link[] = [
        { from: 'n2', to: 'n1' },
        { from: 'n2', to: 'n3' },
      ];
      await cluster.network.setCuts(next);
      await cluster.network.setCuts([...next, ...next]);
      expect(await cut()).toEqual(['n2→n1', 'n2→n3']);
      await cluster.network.setCuts([]);
      expect(await cut()).toEqual([]);
    });

    test('cuts still apply after a node has restarted', async () => {
      await cluster.network.setCuts([...both('n1', 'n2'), ...both('n1', 'n3')]);
      await node('n1').kill();
      await node('n1').start();
      await waitUntilReady(node('n1'));
      expect(await cut()).toEqual(['n1→n2', 'n1→n3', 'n2→n1', 'n3→n1']);
      expect(await ask(node('n1'), 'connect n2')).toBe('silence');
      expect(await ask(node('n2'), 'connect n1')).toBe('silence');
    });

    test('cuts and heals while a node is dead apply after its restart', async () => {
      await node('n2').kill();
      await cluster.network.setCuts([{ from: 'n2', to: 'n3' }]);
      await node('n2').start();
      await waitUntilReady(node('n2'));
      expect(await cut()).toEqual(['n2→n3']);
      await node('n2').kill();
      await cluster.network.setCuts([]);
      await node('n2').start();
      await waitUntilReady(node('n2'));
      expect(await cut()).toEqual([]);
    });

    const hour = 3600;
    /** Measures how many seconds the clock of one of the node's processes is ahead of our clock. */
    const ahead = async (by: Name, request = 'time', port: keyof typeof ports = 'service'): Promise<number> =>
      Number(await ask(node(by), request, { port })) - Date.now() / 1000;
    const about = (seconds: number): [number, number] => [seconds, -1.5];

    test('a skewed clock applies to all processes of one node, including new ones, and to no other node', async () => {
      await node('n1').clock?.set('wall', { offsetMs: hour * 1000 });
      expect(await ahead('n1')).toBeCloseTo(...about(hour));
      expect(await ahead('n1', 'time', 'child')).toBeCloseTo(...about(hour));
      expect(await ahead('n1', 'time-of-child')).toBeCloseTo(...about(hour));
      expect(await ahead('n2')).toBeCloseTo(...about(0));
      const readings = (await node('n1').clock?.read()) ?? [];
      expect(readings.length).toBe(2);
      for (const { wall, monotonic } of readings) {
        expect(wall.offsetMs).toBeCloseTo(hour * 1000, 0);
        expect(monotonic.offsetMs).toBeCloseTo(0, 0);
      }
    });

    test('a skewed clock still applies after a restart, until it is corrected', async () => {
      await node('n1').clock?.set('wall', { offsetMs: -hour * 1000 });
      await node('n1').kill();
      expect(await node('n1').clock?.read()).toEqual([]);
      await node('n1').start();
      await waitUntilReady(node('n1'));
      await until(
        async () => (await ahead('n1')) < -hour / 2 && (await ahead('n1', 'time', 'child')) < -hour / 2,
      );
      await node('n1').clock?.set('wall', correctClock);
      expect(await ahead('n1')).toBeCloseTo(...about(0));
    });

    test('the clock of a paused node can be changed, and the node stays paused', async () => {
      await node('n3').pause();
      await node('n3').clock?.set('wall', { offsetMs: hour * 1000 });
      expect(await node('n3').state()).toBe('paused');
      await node('n3').resume();
      expect(await ahead('n3')).toBeCloseTo(...about(hour));
    });

    test('two clusters at the same time are independent', async () => {
      await using other = await provision();
      await cluster.network.setCuts(both('n1', 'n2'));
      const [first] = other.nodes;
      await waitUntilReady(first as Node);
      expect(await other.network.probe(everyLink)).toEqual(everyLink.map(() => true));
      expect(await cut()).toEqual(['n1→n2', 'n2→n1']);
      const all = [...cluster.nodes, ...other.nodes].map((one) => one.address('service'));
      expect(new Set(all).size).toBe(6);
    });

    async function cut(): Promise<readonly string[]> {
      const whole = await cluster.network.probe(everyLink);
      return everyLink.filter((_, index) => !whole[index]).map(({ from, to }) => `${from}→${to}`);
    }
  });

  describe(`runtime ${name}: clean-up`, () => {
    let before: readonly string[];
    beforeEach(async () => {
      before = await options.inventory();
    });

    test('a disposed cluster leaves only its record', async () => {
      const plan = spec();
      await using cluster = await provision(plan);
      const [n1, n2, n3] = cluster.nodes as [Node, Node, Node];
      for (const node of cluster.nodes) await waitUntilReady(node);
      expect(await options.inventory()).not.toEqual(before);
      await cluster.network.setCuts(both('n1', 'n2'));
      await n1.kill();
      await n2.pause();
      await cluster[Symbol.asyncDispose]();
      expect(await options.inventory()).toEqual(before);
      expect(readFileSync(join(plan.folder, 'nodes', n3.name, 'stdout.log'), 'utf8')).toBe('boot 1\n');
      expect(readFileSync(join(plan.folder, 'nodes', n3.name, 'boots'), 'utf8')).toBe('boot\n');
      expect(existsSync(join(plan.folder, 'nodes', n3.name, 'data'))).toBe(false);
    });

    test('keepData keeps the nodes’ regular files and directories after the cluster is disposed', async () => {
      const plan = spec();
      await using cluster = await provision(plan);
      for (const node of cluster.nodes) await waitUntilReady(node);
      const n2 = cluster.nodes[1] as Node;
      await n2.exec?.([
        'sh',
        '-c',
        'mkdir deep && echo one > deep/f && ln deep/f second && ln -s / link && mkfifo pipe && chmod 0 deep/f',
      ]);
      await Promise.all(cluster.nodes.map((node) => node.kill()));
      const missing = await cluster.keepData?.();
      await cluster[Symbol.asyncDispose]();
      expect(missing).toEqual(['n2: skipped links, devices and pipes: link, pipe']);
      const kept = join(plan.folder, 'nodes/n2/data');
      expect(readdirSync(kept).toSorted()).toEqual(['boots', 'config', 'deep', 'node.pl', 'second']);
      for (const file of ['deep/f', 'second']) expect(readFileSync(join(kept, file), 'utf8')).toBe('one\n');
      expect(readFileSync(join(plan.folder, 'nodes/n3/data/boots'), 'utf8')).toBe('boot\n');
      expect(await options.inventory()).toEqual(before);
    });

    test('disposing twice has no further effect', async () => {
      const cluster = await provision(spec(recipeOf, ['n1']));
      await cluster[Symbol.asyncDispose]();
      await cluster[Symbol.asyncDispose]();
      expect(await options.inventory()).toEqual(before);
    });

    test('a missing command is named, and nothing remains', async () => {
      const recipe: ClusterSpec['recipe'] = (self, all) =>
        recipeOf(self, all, self.name === 'n2' ? ['labrys-no-such-command', '-x'] : undefined);
      const failure = await provision(spec(recipe)).catch((error: unknown) => error);
      expect(failure).toBeInstanceOf(LabrysError);
      expect(String(failure)).toContain('labrys-no-such-command');
      expect(await options.inventory()).toEqual(before);
    });

    test('a node that ends at once is named with its last output, and nothing remains', async () => {
      const recipe: ClusterSpec['recipe'] = (self, all) =>
        recipeOf(self, all, self.name === 'n3' ? ['sh', '-c', 'echo no good >&2; exit 3'] : undefined);
      const failure = await provision(spec(recipe)).then(errorOfLastNode, (error: unknown) => error);
      expect(failure).toBeInstanceOf(NodeError);
      expect(failure).toMatchObject({ node: 'n3', lastLines: ['no good'] });
      expect(String(failure)).toContain('3');
      expect(await options.inventory()).toEqual(before);
    });

    test('an error in a recipe is passed on, and nothing remains', async () => {
      const recipe: ClusterSpec['recipe'] = (self, all) => {
        if (self.name === 'n2') throw new Error('no recipe for n2');
        return recipeOf(self, all);
      };
      await expect(provision(spec(recipe))).rejects.toThrow('no recipe for n2');
      expect(await options.inventory()).toEqual(before);
    });

    test('an aborted start rejects with the reason, and nothing remains', async () => {
      const stop = new AbortController();
      const recipe: ClusterSpec['recipe'] = (self, all) => {
        stop.abort(new Error('interrupted'));
        return recipeOf(self, all);
      };
      await expect(provision(spec(recipe), stop.signal)).rejects.toThrow('interrupted');
      expect(await options.inventory()).toEqual(before);
    });
  });
}

/**
 * Waits for the last node to exit, and returns the error that a real run would report. On a slow machine, provisioning
 * may succeed before that node has exited. A real run would then notice the exit while waiting for the node to become
 * ready.
 */
async function errorOfLastNode(cluster: Cluster): Promise<NodeError> {
  await using started = cluster;
  const last = started.nodes.at(-1) as Node;
  await until(async () => (await last.state()) === 'dead');
  await until(() => last.lastLines().length > 0);
  return new NodeError(last.name, 'its process terminated', { lastLines: last.lastLines() });
}

const everyLink: readonly Link[] = names.flatMap((from) =>
  names.filter((to) => to !== from).map((to) => ({ from, to })),
);

const both = (one: Name, other: Name): readonly Link[] => [
  { from: one, to: other },
  { from: other, to: one },
];

/** A short timeout for requests that are not expected to get a response. */
const shortWait = { waitMs: 1_000 };

/**
 * Sends a request to a node and returns its response. Returns `refused` if the connection fails, and `silence` if the
 * request times out.
 */
function ask(
  node: Node,
  line: string,
  { port = 'service', waitMs = 10_000 }: { port?: keyof typeof ports; waitMs?: number } = {},
): Promise<string> {
  const [host = '', number] = node.address(port).split(':');
  return new Promise((resolve) => {
    const socket = connect({ host, port: Number(number) }, () => socket.write(`${line}\n`));
    const end = (response: string): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(response);
    };
    const timer = setTimeout(() => end('silence'), waitMs);
    socket.on('data', (chunk) => end(chunk.toString().trim()));
    socket.on('error', () => end('refused'));
    socket.on('close', () => end('refused'));
  });
}

/** Repeats a request until the response contains `expected`, because connections can be slow on a busy machine. */
async function expectResponse(node: Node, line: string, expected: string): Promise<void> {
  let response = '';
  await until(async () => (response = await ask(node, line)).includes(expected)).catch(() => {
    throw new Error(`${node.name}: ${line}: expected ${expected}, got ${response}`);
  });
}

async function waitUntilReady(node: Node): Promise<void> {
  for (const port of ['service', 'child'] as const) {
    await until(async () => (await ask(node, 'echo here', { port, waitMs: 1_000 })) === 'here');
  }
}

async function until(done: () => boolean | Promise<boolean>): Promise<void> {
  for (let tries = 0; tries < 1000; tries++) {
    if (await done()) return;
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  throw new Error('timed out');
}
