import { execFile } from 'node:child_process';
import { globSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { compose } from '../../harness/provision/docker/compose/program.ts';
import { containersOf } from '../../harness/provision/docker/compose/project.ts';
import type { Engine } from '../../harness/provision/docker/engine/engine.ts';
import { dockerMaintenance } from '../../harness/provision/docker/maintenance.ts';
import {
  findTestEnvironment,
  whyNoCompose,
} from '../../harness/provision/docker/testing/test-environment.ts';
import {
  bin,
  labrys,
  labrysInProcess,
  noNamespaces,
  scratch,
  start,
  unless,
  type Finished,
} from './labrys.ts';

const root = join(import.meta.dirname, '../..');
const { engine } = await findTestEnvironment();
const missing = await whyNoCompose(engine);
const IMAGE = 'debian:bookworm-slim';

/** An HTTP server that stores registers in a directory. A separate Compose job must prepare that directory first. */
const SERVER = `use IO::Socket::INET;
-e '/data/prepared' or die "the job has not run\\n";
my $listener = IO::Socket::INET->new(LocalPort => 8000, Listen => 64, ReuseAddr => 1) or die $!;
$SIG{PIPE} = 'IGNORE';
while (my $client = $listener->accept) {
  my ($method, $key) = split ' ', <$client> // next;
  my $length = 0;
  while (<$client>) { $length = $1 if /^content-length: (\\d+)/i; last if /^\\r$/ }
  read($client, my $body, $length) == $length or next;
  if ($method eq 'PUT') { open my $file, '>', "/data/$ENV{HOSTNAME}"; print $file $body; close $file; rename "/data/$ENV{HOSTNAME}", "/data$key.json" }
  if ($method eq 'PUT' && $ENV{CRASH} && mkdir '/tmp/crashed') { die "the first write\\n" }
  my $file;
  print $client "HTTP/1.1 200 OK\\r\\nconnection: close\\r\\n\\r\\n", open($file, '<', "/data$key.json") ? <$file> : '{"value":null}';
}`;

describe.skipIf(missing)(unless(missing, 'a compose file'), () => {
  const isSkipped = noNamespaces !== undefined;
  test.skipIf(isSkipped)(
    unless(
      noNamespaces,
      'two tests, one without a route to the containers, run beside the user’s project and leave it alone',
    ),
    { timeout: 600_000 },
    async () => {
      using folder = scratch();
      const at = (path: string): string => join(folder.path, path);
      const name = basename(folder.path).toLowerCase();
      const example = readFileSync(join(root, 'examples/compose/compose.yml'), 'utf8');
      mkdirSync(at('disk'));
      symlinkSync(at('disk'), at('link'));
      const file = write(folder.path, {
        'compose.yml': example.replace('../..', root),
        '.env': 'PASSWORD=from-env\n',
        'compose.override.yml': JSON.stringify({
          services: {
            primary: { container_name: name },
            replica: { working_dir: '/w', volumes: ['.:/all', './link:/w'] },
            log: {
              image: IMAGE,
              command: 'sh -c "echo started >> /w/log; sleep 600"',
              volumes: ['./link:/w'],
            },
          },
          volumes: { data: { name } },
        }),
      });
      const own = (...words: readonly string[]) => compose(['--project-directory', folder.path, ...words]);
      const redis = (...words: readonly string[]) =>
        own('exec', '-T', 'primary', 'redis-cli', '-a', 'from-env', ...words);
      const container = (engine as Engine).docker.getContainer(name);
      try {
        await own('up', '--detach');
        await expect.poll(() => redis('set', 'mine', '1').catch(String)).toBe('OK\n');
        const { StartedAt } = (await container.inspect()).State;
        const common = ['test', file, '--client', 'redis', '--json', '--time', '12s', '--rate', '100'];
        const [correct, stale] = await Promise.all([
          withoutRoute(...common, '--nemesis', 'kill,pause,clock', '--seed', '1', '--results', at('a')),
          labrys(
            ...common,
            '--nemesis',
            'partition',
            '--option',
            'reads=own',
            '--seed',
            '2',
            '--results',
            at('b'),
          ),
        ]);
        expect(correct.code, correct.stdout + correct.stderr).toBe(0);
        expect(correct.stderr).toContain('starting the nodes primary, replica and the other services log');
        expect(stale.code, stale.stdout + stale.stderr).toBe(1);
        expect(await redis('keys', '*')).toBe('mine\n');
        expect((await container.inspect()).State).toMatchObject({ Running: true, StartedAt });
        expect(readFileSync(at('disk/log'), 'utf8')).toBe('started\n');
        expect([await leftoversIn(at('a')), await leftoversIn(at('b'))]).toEqual([[], []]);
      } finally {
        await own('down', '--volumes', '--timeout', '0', '--rmi', 'local');
      }
    },
  );

  test(
    'the system of `labrys init` runs: replicas, a restart policy, a job, a profile, and an inline Dockerfile',
    { tags: 'exhaustive', timeout: 300_000 },
    async () => {
      using folder = scratch();
      const volumes = ['data:/data', './server.pl:/server.pl:ro'];
      const services = {
        app: {
          build: { dockerfile_inline: `FROM ${IMAGE}\nCMD ["perl", "/server.pl"]` },
          init: true,
          restart: 'always',
          environment: ['CRASH'],
          expose: ['8000'],
          deploy: { replicas: 2 },
          depends_on: { prepare: { condition: 'service_completed_successfully' } },
          volumes,
        },
        prepare: { image: IMAGE, command: 'mkdir /data/prepared', volumes },
        debug: { image: 'labrys-no-such-image', profiles: ['tools'] },
      };
      const file = write(folder.path, {
        'compose.yml': JSON.stringify({ services, volumes: { data: {} } }),
        'server.pl': SERVER,
      });
      const { stdout } = await labrysInProcess('init', file, '--to', join(folder.path, 'labrys'), '--json');
      const [, , ...words] = (JSON.parse(stdout) as { test: string }).test.split(' ');
      const results = join(folder.path, 'results');
      const run = await labrys(
        ...words,
        '--nemesis',
        'restart,kill',
        '--time',
        '10s',
        '--rate',
        '100',
        '--seed',
        '1',
        '--results',
        results,
      );
      expect(run.code, run.stdout + run.stderr).toBe(0);
      expect(run.stderr).toContain('starting the nodes app-1, app-2 and the other services prepare\n');
      expect(await leftoversIn(results)).toEqual([]);
      // Each node exits once. Labrys reports the exit, and the node's restart policy brings it back.
      const options = [
        '--nemesis',
        'none',
        '--allow-crashes',
        '--evidence',
        'basic',
        '--time',
        '5s',
        '--rate',
        '100',
        '--results',
        results,
      ];
      const crashing = await start([...words, ...options], { CRASH: '1' }).finished;
      expect(crashing.code, crashing.stdout + crashing.stderr).toBe(0);
      expect(crashing.stdout).toMatch(/app-\d\s+crashed\s+with\s+exit\s+code\s+[1-9]/);
    },
  );

  test(
    'a service is upgraded by a variable, and keeps its anonymous volume and its restart policy',
    { tags: 'exhaustive', timeout: 300_000 },
    async () => {
      using folder = scratch();
      const db = {
        build: join(root, 'docker/products/redis'),
        command:
          'redis-server --dir /data --appendonly yes --protected-mode no --logfile /data/${LOG:-old}.log',
        expose: ['6379'],
        restart: 'always',
        volumes: ['/data'],
      };
      const file = write(folder.path, { 'compose.yml': JSON.stringify({ services: { db } }) });
      const results = join(folder.path, 'results');
      const common = ['test', file, '--client', 'redis', '--results', results];
      const words = '--upgrade LOG=new --quorum always --time 4s --rate 100 --evidence basic --json'.split(
        ' ',
      );
      const { finished } = start([...common, ...words]);
      const policies = await newPoliciesUntil(finished);
      const { code, stdout, stderr } = await finished;
      expect(code, stdout + stderr).toBe(0);
      expect(JSON.parse(stdout)).toHaveProperty('versions.1.release', 'new');
      expect(policies).toContain('always');
      expect(await leftoversIn(results)).toEqual([]);
      expect((await labrysInProcess(...common, '--upgrade', 'LGO=new')).stderr).toMatch(
        /LGO=new does not change .* any node/,
      );
    },
  );

  test('after kill -9, `labrys clean` removes the containers, the network and the volumes', async () => {
    using folder = scratch();
    const db = {
      image: IMAGE,
      command: 'sleep 600',
      restart: 'always',
      volumes: ['data:/data', './new:/new'],
    };
    const file = write(folder.path, {
      'killed.yml': JSON.stringify({ services: { db }, volumes: { data: {} } }),
    });
    const results = join(folder.path, 'results');
    const run = start(['test', file, '--client', 'redis', '--results', results]);
    try {
      await run.printed(/starting the nodes/);
      await expect.poll(() => globSync('*/nodes/db', { cwd: results }), { timeout: 90_000 }).not.toEqual([]);
    } finally {
      run.process.kill('SIGKILL');
    }
    await run.finished;
    const kinds = (await leftoversIn(results)).map((what) => what.split(' ')[0]);
    expect(new Set(kinds)).toEqual(new Set(['container', 'network', 'volume']));
    expect((await labrys('clean', runIn(results), '--results', results)).code).toBe(0);
    expect(await leftoversIn(results)).toEqual([]);
    expect(readdirSync(folder.path).toSorted()).toEqual(['killed.yml', 'results']);
  });

  test('a container that the engine is still creating is not watched', async () => {
    const { docker } = engine as Engine;
    const project = `labrys-creating-${process.pid}`;
    const Labels = { 'com.docker.compose.project': project };
    // Docker lists the container while it is copying the image's files into the volume.
    const created = docker.createContainer({
      Image: IMAGE,
      Cmd: ['true'],
      Labels,
      Volumes: { '/usr/share': {} },
    });
    const ended = created.then(() => true);
    try {
      while (!(await Promise.race([ended, sleep(5, false)])))
        for (const { Id } of (await containersOf(docker, project, true)).values())
          await docker.getContainer(Id).inspect();
      expect((await containersOf(docker, project)).size).toBe(1);
    } finally {
      await (await created).remove({ v: true });
    }
  });

  test('without an engine, the hint does not name a runtime that cannot run it', async () => {
    using folder = scratch();
    const words = ['test', 'examples/compose/compose.yml', '--client', 'redis', '--nemesis', 'partition'];
    const run = await start([...words, '--results', folder.path], { DOCKER_HOST: 'unix:///no/engine' })
      .finished;
    expect([run.code, run.stdout + run.stderr]).toEqual([3, expect.stringMatching(/docker\s+info/)]);
  });

  const db = (service: object): string => JSON.stringify({ services: { db: { image: IMAGE, ...service } } });
  test.each<[string, string, readonly string[], number, RegExp]>([
    ['another kind of file', 'kind: Pod', [], 64, /Compose cannot read .*kind/],
    [
      'an unknown service',
      db({}),
      ['--option', 'nodes=bd'],
      64,
      /does not start a service called "bd"[^]*db/,
    ],
    ['an unknown client', db({}), ['--client', 'reddis'], 64, /no built-in client[^]*redis/],
    [
      'a client by the name of its server',
      db({ expose: [6379] }),
      ['--client', 'postgres'],
      64,
      /has the port 5432/,
    ],
    [
      'a published port',
      JSON.stringify({ services: { db: { image: IMAGE, ports: ['7000:6379'] }, worker: { image: IMAGE } } }),
      ['--client', 'redis:7000'],
      64,
      /inside the containers.*db:6379/,
    ],
    [
      'a fault that needs a control group',
      db({}),
      ['--nemesis', 'slow-cpu'],
      64,
      /not supported by the services of a compose file/,
    ],
    [
      'a missing image',
      db({ image: '127.0.0.1:1/none' }),
      [],
      3,
      /image 127.0.0.1:1\/none of the service db/,
    ],
    ['a secret that is not set', db({}), ['--option', 'secrets=NO_SUCH'], 64, /secret NO_SUCH is not set/],
    [
      'a variable that is given as an option',
      db({ command: 'sh -c "echo mode ${MODE:-usual}; exit 7"' }),
      ['--option', 'MODE=strict'],
      3,
      /mode strict[^]*--option MODE=strict/,
    ],
    [
      'a health check that keeps failing',
      JSON.stringify({
        services: {
          db: {
            image: IMAGE,
            command: 'sh -c "echo no licence; sleep 600"',
            init: true,
            networks: { outer: { ipv4_address: '10.231.77.2' } },
            healthcheck: { test: 'hostname -I; false', interval: '1s', retries: 600 },
          },
          app: { image: IMAGE, expose: [80], depends_on: { db: { condition: 'service_healthy' } } },
        },
        networks: { outer: { external: true } },
      }),
      ['--option', 'readySeconds=2'],
      3,
      /health check still fails after \d+ s: [\d. ]*10\.231\.77\.2[^]*no licence[^]*--option readySeconds/,
    ],
    [
      'a missing config file',
      JSON.stringify({
        services: { db: { image: IMAGE, configs: ['a'] } },
        configs: { a: { file: './a.conf' } },
      }),
      [],
      3,
      /mounts \S*a\.conf, which does not exist/,
    ],
    [
      'a service that ends',
      db({ command: 'sh -c "echo bad config; exit 7"' }),
      [],
      3,
      /exit code 7[^]*bad config/,
    ],
  ])('%s gets one error, and leaves nothing', async (title, text, words, code, message) => {
    using folder = scratch();
    const file = write(folder.path, { [`${title}.yml`]: text });
    const results = join(folder.path, 'results');
    const run = await labrysInProcess('test', file, '--client', 'redis', '--results', results, ...words);
    expect([run.code, (run.stdout + run.stderr).replaceAll(/\s+/g, ' ')]).toEqual([
      code,
      expect.stringMatching(message),
    ]);
    if (code === 3) expect(await leftoversIn(results)).toEqual([]);
  });
});

/** Writes files into a directory, and returns the path of the first file. */
function write(folder: string, files: Readonly<Record<string, string>>): string {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return join(folder, Object.keys(files)[0] as string);
}

/** Polls Docker until a run has finished, and returns the restart policies of the containers that write `new.log`. */
async function newPoliciesUntil(finished: Promise<unknown>): Promise<ReadonlySet<string | undefined>> {
  const { docker } = engine as Engine;
  const policies = new Set<string | undefined>();
  const ended = finished.then(() => true);
  while (!(await Promise.race([ended, sleep(50, false)])))
    for (const { Id, Command } of await docker.listContainers()) {
      if (!Command.endsWith('/data/new.log')) continue;
      // The container may have been removed since we listed it.
      const info = await docker
        .getContainer(Id)
        .inspect()
        .catch(() => undefined);
      policies.add(info?.HostConfig.RestartPolicy?.Name);
    }
  return policies;
}

const runIn = (results: string): string => globSync('2*', { cwd: results })[0] as string;

async function leftoversIn(results: string): Promise<readonly string[]> {
  return (await dockerMaintenance.leftovers()).flatMap(({ run, what }) =>
    run === runIn(results) ? what : [],
  );
}

/**
 * Runs Labrys in its own network namespace. As with Docker Desktop, it can reach the engine's socket but none of the
 * containers.
 */
function withoutRoute(...words: readonly string[]): Promise<Finished> {
  const inside = join(root, 'harness/provision/local/inside.ts');
  return promisify(execFile)(process.execPath, [inside, '--', process.execPath, bin, ...words]).then(
    (output) => ({ code: 0, ...output }),
    (failure: Finished) => failure,
  );
}
