/** The container engines on which Labrys is tested, and the ways in which Labrys can be placed next to one. */
import { execa } from 'execa';
import { once, setMaxListeners } from 'node:events';
import { existsSync, realpathSync } from 'node:fs';
import { connect as connectSocket, createServer } from 'node:net';
import { delimiter, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { AGENT_IMAGE, BASE } from '../../harness/provision/docker/agent/agent.ts';
import { describeEngine } from '../../harness/provision/docker/engine/describe-engine.ts';
import { connect } from '../../harness/provision/docker/engine/engine.ts';

/** A place in which Labrys can be run. */
export interface Place extends AsyncDisposable {
  /** The engine's name and version, such as `Podman 5.8.6`. */
  readonly engine: string;
  /** The command that runs its arguments there, in the project's directory, with Node on the PATH. */
  readonly enter: readonly string[];
  /** The path of the results directory in that place. */
  readonly results: string;
}

export interface Platform {
  readonly about: string;
  /** How the platform is imitated, or nothing if it is the real thing. */
  readonly imitation?: string;
  /** Prepares the platform. `results` is a directory on this machine to which every user can write. */
  readonly open: (results: string) => Promise<Place>;
}

const project = join(import.meta.dirname, '../..');
const script = join(import.meta.dirname, 'machine.sh');
/** The directory in which the second system of machine.sh and its images are kept. Remove it to get newer engines. */
const STATE = '/var/tmp/labrys-platforms';
const PATH = '/opt/node/bin:/usr/local/bin:/usr/sbin:/usr/bin';
/** The directories that Labrys needs inside a container or the second system. The engine cannot see them at these paths. */
const sharesFor = (results: string): readonly string[] => [
  `${project}:/labrys`,
  `${dirname(dirname(realpathSync(process.execPath)))}:/opt/node`,
  `${results}:/results`,
];

export const platforms = {
  installed: { about: 'The engine that is installed on the machine', open: onThisMachine },
  docker: { about: 'Docker as root', open: (results) => onSecondSystem(results, 'docker', 'root') },
  'docker-rootless': {
    about: 'Rootless Docker',
    open: (results) => onSecondSystem(results, 'docker', 'dev'),
  },
  podman: { about: 'Podman as root', open: (results) => onSecondSystem(results, 'podman', 'root') },
  'podman-rootless': {
    about: 'Rootless Podman',
    open: (results) => onSecondSystem(results, 'podman', 'dev'),
  },
  container: {
    about: 'A CI container with the engine’s socket mounted',
    open: (results) => inContainer(results, false),
  },
  desktop: {
    about: 'Docker Desktop',
    imitation:
      'Labrys runs in a container without a network, and reaches the engine through a proxy that delays the body of each request.',
    open: (results) => inContainer(results, true),
  },
  vpn: {
    about: 'A VPN that routes all traffic',
    imitation:
      'Routes to a tunnel device cover all addresses, except for the local network and the package mirror.',
    open: (results) => onSecondSystem(results, 'docker', 'root', VPN),
  },
} as const satisfies Readonly<Record<string, Platform>>;

const VPN = `ip route add "$(getent ahostsv4 "$(sed -n 's,.*://\\([^/:]*\\).*,\\1,p' /etc/apt/sources.list)" | sed 's/ .*//;q')" via 10.0.77.2
ip tuntap add vpn0 mode tun && ip link set vpn0 up && ip route add 0.0.0.0/1 dev vpn0 && ip route add 128.0.0.0/1 dev vpn0`;

const onPath = (program: string): string | undefined =>
  (process.env['PATH'] ?? '')
    .split(delimiter)
    .map((folder) => join(folder, program))
    .find((path) => existsSync(path));

/** Returns the reason why the second system cannot run on this machine, or `undefined` if it can. */
export function whyNoSecondSystem(): string | undefined {
  if (process.getuid?.() !== 0) return 'starting other engines needs root privileges';
  const missing = ['mmdebstrap', 'slirp4netns', 'apt-get', 'docker'].find((program) => !onPath(program));
  return missing && `${missing} is not installed`;
}

async function onThisMachine(results: string): Promise<Place> {
  const { product, version } = await describeEngine((await connect()).docker);
  const enter = ['env', '--chdir', project, `PATH=${dirname(process.execPath)}:${process.env['PATH']}`];
  return { engine: `${product} ${version}`, enter, results, [Symbol.asyncDispose]: async () => {} };
}

/** Runs Labrys in a container of this machine's engine, with that engine's socket mounted. */
async function inContainer(results: string, isIsolated: boolean): Promise<Place> {
  await using resources = new AsyncDisposableStack();
  const engineSocket = (await connect()).url.replace('unix://', '');
  const socket = isIsolated ? join(results, 'proxy.sock') : engineSocket;
  if (isIsolated) resources.use(await startLateProxy(socket, engineSocket));
  const plugins = '{{range .ClientInfo.Plugins}}{{if eq .Name "compose"}}{{.Path}}{{end}}{{end}}';
  const compose = onPath('docker-compose') ?? (await execa('docker', ['info', '--format', plugins])).stdout;
  const mounts = [
    ...sharesFor(results),
    `${socket}:/run/docker.sock`,
    // The build of Node from nodejs.org needs this library, which the image lacks.
    ...((await execa('ldd', [process.execPath])).stdout.match(/\/\S*libatomic\S*/g) ?? []).map(
      (library) => `${realpathSync(library)}:/usr/lib/libatomic.so.1:ro`,
    ),
    `${realpathSync(compose)}:/usr/bin/docker-compose`,
  ];
  const options = `--rm --interactive --workdir /labrys --env PATH=${PATH} --network ${isIsolated ? 'none' : 'bridge'}`;
  const { engine } = await onThisMachine(results);
  const kept = resources.move();
  return {
    engine,
    enter: ['docker', 'run', ...options.split(' '), ...mounts.flatMap((one) => ['--volume', one]), BASE],
    results: '/results',
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/**
 * Starts a proxy at the Unix socket `path` that forwards the headers of each HTTP request to `target` at once, and its
 * body a little later.
 */
async function startLateProxy(path: string, target: string): Promise<Disposable> {
  const closed = new AbortController();
  const { signal } = closed;
  setMaxListeners(0, signal);
  const server = createServer({ allowHalfOpen: true }, (client) => {
    const engine = connectSocket({ path: target, allowHalfOpen: true, signal });
    engine.on('error', () => client.destroy()).pipe(client);
    let sent = Promise.resolve();
    client.on('data', (chunk: Buffer) => {
      const end = /^(POST|PUT) \//.test(chunk.toString('latin1', 0, 6)) ? chunk.indexOf('\r\n\r\n') + 4 : 0;
      sent = sent.then(async () => {
        engine.write(chunk.subarray(0, end));
        if (end > 0) await sleep(20);
        engine.write(chunk.subarray(end));
      });
    });
    client.on('end', () => void sent.then(() => engine.end()));
    client.on('error', () => {}).on('close', () => void sent.then(() => engine.destroy()));
  });
  await once(server.listen({ path, signal }), 'listening');
  return { [Symbol.dispose]: () => closed.abort() };
}

/**
 * Boots the second system of machine.sh, starts one of its engines, and then runs the shell script `prepare` in it as
 * root.
 */
async function onSecondSystem(
  results: string,
  product: 'docker' | 'podman',
  user: 'root' | 'dev',
  prepare = '',
): Promise<Place> {
  await using resources = new AsyncDisposableStack();
  await execa(script, ['install', STATE]);
  const system = execa(script, ['boot', STATE, ...sharesFor(results)]);
  resources.defer(async () => {
    system.stdin.end();
    await system.catch(() => {});
  });
  const [pid] = (await Promise.race([once(system.stdout, 'data'), system.then(() => [])])) as [Buffer];
  const folder = user === 'root' ? '/run' : '/run/user/1000';
  const variables = [
    `PATH=${PATH}`,
    `XDG_RUNTIME_DIR=${folder}`,
    `DOCKER_HOST=unix://${folder}/${product === 'docker' ? 'docker.sock' : 'podman/podman.sock'}`,
  ];
  // Commands run as units of the system's own systemd, so that they are in its control groups.
  const as = (uid: string): readonly string[] => [
    ...`nsenter --all --target ${String(pid).trim()} /usr/bin/systemd-run --quiet --pipe --wait --collect`.split(
      ' ',
    ),
    ...`--expand-environment=no --working-directory=/labrys --uid=${uid} -- /usr/bin/env`.split(' '),
    ...variables,
  ];
  const shell = (uid: string, commands: string, stdin: 'ignore' | 'pipe' = 'ignore') => {
    const [program = '', ...words] = as(uid);
    return execa(program, [...words, 'sh', '-ec', commands], { stdin });
  };
  const unit = product === 'docker' ? 'docker.service' : 'podman.socket';
  await shell(user, `systemctl ${user === 'root' ? '' : '--user'} start ${unit}`);
  await shell('root', prepare);
  // No registry is needed, because the images are copied from this machine's engine.
  const known = await shell(user, `docker image inspect ${BASE}`).then(Boolean, () => false);
  if (!known)
    await execa('docker', ['save', BASE, AGENT_IMAGE], { buffer: false }).pipe(
      shell(user, 'docker load', 'pipe'),
    );
  const { stdout } = await shell(user, `docker version --format '{{.Server.Version}}'`);
  const kept = resources.move();
  return {
    engine: `${product === 'docker' ? 'Docker' : 'Podman'} ${stdout}`,
    enter: as(user),
    results: '/results',
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
