import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { connect as dial, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { EnvironmentError, type LabrysError } from '../../errors.ts';
import type { ClusterSpec, Cluster, Recipe } from '../../runtime.ts';
import { dockerRuntime } from './docker.ts';
import { dockerMaintenance } from './maintenance.ts';
import { connect, type Engine } from './engine/engine.ts';
import { ensureImage, imageOf } from './image/image.ts';
import { startRegistry } from './testing/registry.ts';
import { findTestEnvironment } from './testing/test-environment.ts';
import { RUN } from './engine/labels.ts';

const { engine, unless } = await findTestEnvironment();
const base = 'debian:bookworm-slim';

describe.skipIf(!engine)(`errors of an engine${unless}`, () => {
  const { docker, url } = engine ?? ({} as Engine); // Without an engine, all tests are skipped.
  let folder: string;
  let run: string;
  let runs = 0;
  let logged: Record<string, unknown>[];

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'labrys-failures-'));
    run = `failures-${process.pid}-${++runs}`;
    logged = [];
  });
  afterEach(async () => {
    for (const one of await dockerMaintenance.leftovers()) if (one.run === run) await one.remove();
    await docker
      .getImage(`labrys-${run}`)
      .remove()
      .catch(() => undefined);
    rmSync(folder, { recursive: true });
  });

  test('a missing image is named, with a hint', async () => {
    const failure = await refused({ command: ['true'], image: 'labrys.invalid/no-such-image:1' });
    expect(failure.message).toMatch(
      /^the image labrys.invalid\/no-such-image:1 does not exist here; it cannot be pulled \(/,
    );
    expect(failure.hint).toContain('check its name');
    expect(await remaining()).toEqual([]);
  });

  test('a recipe without an image is an error', async () => {
    const failure = await refused({ command: ['true'] });
    expect(failure.message).toBe('the recipe does not name an image, but nodes in containers need one');
    expect(failure.exitCode).toBe(64);
  });

  test('the exit code of a dead node is known', async () => {
    await using cluster = await provision({ command: ['sh', '-c', 'sleep 1; exit 7'], image: base });
    const [n1] = cluster.nodes;
    await expect.poll(() => n1?.exitStatus?.(), { timeout: 20_000 }).toEqual({ code: 7, signal: undefined });
  });

  test('a long log takes little room, in the run’s directory and in the engine', async () => {
    vi.stubEnv('LABRYS_MAX_LOG', '100kB');
    await using _ = await provision({ command: ['sh', '-c', 'seq 1000000; sleep 100'], image: base }).finally(
      () => vi.unstubAllEnvs(),
    );
    const about = () => statSync(join(folder, 'run/nodes/n1/stdout.log'));
    await expect.poll(() => about().size, { timeout: 60_000 }).toBe(6_888_896);
    expect(about().blocks * 512).toBeLessThan(400_000);
    const node = (await remaining()).find((name) => name.endsWith('n1')) ?? '';
    expect((await docker.getContainer(node.slice(1)).inspect()).LogPath).toBe('');
  });

  test.each(['RUN', 'RUN --mount=type=tmpfs,target=/tmp'])(
    'a failed %s shows the end of the build’s output',
    async (step) => {
      writeFileSync(
        join(folder, 'Dockerfile'),
        `FROM ${base}\n${step} echo the flux is $((1 + 1)) low && exit 4\n`,
      );
      const failure = await refused(built());
      expect(failure.message).toContain(`image labrys-${run} cannot be built`);
      expect(failure.message).toMatch(/(non-zero code|exit code): 4/);
      expect(failure.message).toContain('the flux is 2 low');
      expect(await remaining()).toEqual([]);
    },
  );

  test('BuildKit pulls a base image from a registry that requires a token', async () => {
    await using registry = await startRegistry();
    writeFileSync(join(folder, 'Dockerfile'), `FROM ${registry.image}\nCOPY --chmod=600 Dockerfile /\n`);
    await ensureImage(docker, imageOf(built()), () => {}, new AbortController().signal);
    const { Config } = await docker.getImage(`labrys-${run}`).inspect();
    expect(Config.Env).toContain('PULLED=yes');
  });

  test('an image is rebuilt only when its inputs have changed', async () => {
    writeFileSync(join(folder, 'Dockerfile'), `FROM ${base}\nCOPY word /word\n`);
    // The run's files are in the same directory, but must not count as input to the build.
    writeFileSync(join(folder, '.dockerignore'), 'run');
    const word = async (): Promise<string> => {
      await using cluster = await provision(built());
      return (await cluster.nodes[0]?.exec?.(['cat', '/word']))?.stdout ?? '';
    };
    const builds = (): number =>
      logged.filter(({ message }) => String(message).startsWith('building image')).length;
    writeFileSync(join(folder, 'word'), 'one');
    expect(await word()).toBe('one');
    const before = builds();
    expect(await word()).toBe('one');
    expect(builds()).toBe(before);
    writeFileSync(join(folder, 'word'), 'two');
    expect(await word()).toBe('two');
    expect(builds()).toBe(before + 1);
  });

  test('tests that need the same image at the same time build it once', async () => {
    writeFileSync(join(folder, 'Dockerfile'), `FROM ${base}\nLABEL run=${run}\n`);
    const ensure = (): Promise<void> =>
      ensureImage(docker, imageOf(built()), (line) => void logged.push(line), new AbortController().signal);
    await Promise.all([ensure(), ensure(), ensure()]);
    expect(logged.filter(({ message }) => message === 'building image')).toHaveLength(1);
  });

  test('an aborted build ends at once, and leaves no container', async () => {
    writeFileSync(join(folder, 'Dockerfile'), `FROM ${base}\nRUN echo ${run} && sleep 300\n`);
    const stop = new AbortController();
    const failure = provision(built(), {
      signal: stop.signal,
      onLog: (line) => {
        if (String(line['progress']).includes('sleep 300'))
          setTimeout(() => stop.abort(new Error('interrupted')), 500);
      },
    });
    await expect(failure).rejects.toThrow('interrupted');
    expect(await remaining()).toEqual([]);
    await until(async () => {
      const all = await docker.listContainers({ all: true });
      return !all.some(({ Command }) => Command.includes(run));
    });
  });

  test('requests time out if the engine hangs', { tags: 'exhaustive' }, async (context) => {
    context.skip(!url.startsWith('unix://'), 'the engine does not use a Unix socket');
    const proxy = await startProxy(url.slice('unix://'.length), join(folder, 'docker.sock'));
    const socket = `unix://${join(folder, 'docker.sock')}`;
    const cluster = await withDockerHost(socket, () =>
      provision({ image: base, command: ['sleep', '600'] }, { find: () => connect(10_000) }),
    );
    proxy.hang();
    const failure = (await cluster.nodes[0]?.state().catch((error: unknown) => error)) as LabrysError;
    expect(failure).toBeInstanceOf(EnvironmentError);
    expect(failure.message).toMatch(
      /^the agent on the engine’s machine is gone: no response to .* within 30000 ms$/,
    );
    await expect(cluster[Symbol.asyncDispose]()).rejects.toThrow(
      `cannot remove the containers and networks of run ${run}`,
    );
    proxy.close();
    expect(await remaining()).toContain(`/labrys-${run}-n1`);
  });

  test('an engine that stops is reported, and its containers are found later', async (context) => {
    context.skip(!url.startsWith('unix://'), 'the engine does not use a Unix socket');
    const proxy = await startProxy(url.slice('unix://'.length), join(folder, 'docker.sock'));
    const cluster = await withDockerHost(`unix://${join(folder, 'docker.sock')}`, () =>
      provision({ image: base, command: ['sleep', '600'] }),
    );
    proxy.close();
    const failure = (await cluster.nodes[0]?.kill().catch((error: unknown) => error)) as LabrysError;
    expect(failure).toBeInstanceOf(EnvironmentError);
    expect(failure.message).toMatch(/^the agent on the engine’s machine is gone: /);
    await expect(cluster.network.setCuts([{ from: 'n1', to: 'n1' }])).rejects.toThrow('is gone');
    await expect(cluster[Symbol.asyncDispose]()).rejects.toThrow(
      `cannot remove the containers and networks of run ${run}`,
    );
    expect(await remaining()).toContain(`/labrys-${run}-n1`);
  });

  test('an unreachable engine is named, with an alternative', async () => {
    const failure = await withDockerHost(`unix://${join(folder, 'missing.sock')}`, () =>
      refused({ image: base, command: ['true'] }),
    );
    expect(failure.message).toContain(`no Docker engine is responding (unix://${folder}/missing.sock: `);
    expect(failure.hint).toContain('--runtime local');
  });

  const built = (): Recipe => ({
    image: `labrys-${run}`,
    build: { context: folder, bases: [base] },
    command: ['sleep', '600'],
  });

  function provision(
    recipe: Recipe,
    { signal = new AbortController().signal, onLog = () => undefined, find }: ProvisionOptions = {},
  ): Promise<Cluster> {
    return dockerRuntime(find).provision(
      {
        run,
        folder: join(folder, 'run'),
        nodes: ['n1'],
        ports: { service: 7000 },
        recipe: () => recipe,
        log: (line) => (logged.push({ ...line }), onLog(line)),
      },
      signal,
    );
  }

  async function refused(recipe: Recipe, options?: ProvisionOptions): Promise<LabrysError> {
    return (await provision(recipe, options).then(
      () => expect.unreachable('provision succeeded'),
      (error: unknown) => error,
    )) as LabrysError;
  }

  async function remaining(): Promise<string[]> {
    const filters = { label: [`${RUN}=${run}`] };
    const containers = await docker.listContainers({ all: true, filters });
    const networks = await docker.listNetworks({ filters });
    return [...containers.flatMap(({ Names }) => Names), ...networks.map(({ Name }) => Name)];
  }
});

interface ProvisionOptions {
  readonly signal?: AbortSignal;
  readonly onLog?: ClusterSpec['log'];
  readonly find?: () => Promise<Engine>;
}

/** Calls `act` with DOCKER_HOST temporarily set to `url`. */
async function withDockerHost<T>(url: string, act: () => Promise<T>): Promise<T> {
  const before = process.env['DOCKER_HOST'];
  try {
    process.env['DOCKER_HOST'] = url;
    return await act();
  } finally {
    if (before === undefined) delete process.env['DOCKER_HOST'];
    else process.env['DOCKER_HOST'] = before;
  }
}

interface EngineProxy {
  hang(): void;
  close(): void;
}

/** Starts a proxy that forwards connections to the Docker engine. */
async function startProxy(socketPath: string, path: string): Promise<EngineProxy> {
  const open = new Set<Socket>();
  let hangs = false;
  const server = createServer({ allowHalfOpen: true }, (client) => {
    if (hangs) return void open.add(client.on('error', () => undefined));
    const engineSocket = dial({ path: socketPath, allowHalfOpen: true });
    for (const socket of [client, engineSocket]) open.add(socket.on('error', () => undefined));
    engineSocket.pipe(client);
    client.pipe(engineSocket);
  });
  await new Promise<void>((resolve) => server.listen(path, resolve));
  return {
    hang: () => {
      hangs = true;
      for (const socket of open) socket.unpipe().pause();
    },
    close: () => {
      server.close();
      for (const socket of open) socket.destroy();
    },
  };
}

async function until(done: () => Promise<boolean>): Promise<void> {
  for (let tries = 0; tries < 300; tries++) {
    if (await done()) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  throw new Error('timed out');
}
