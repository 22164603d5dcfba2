import { existsSync, mkdirSync, mkdtempDisposableSync, realpathSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Model, Mount, ComposeService } from './model.ts';
import { bindSources, pathsToCopy } from './mounts.ts';
import { buildsOf, privateCopy, requireLimits, requireSeparable } from './private-copy.ts';

const project = (services: Model['services'], rest: Partial<Model> = {}): Model => ({
  name: 'shop',
  services,
  ...rest,
});
const labels = { 'labrys.run': 'r' };
const copyOf = (model: Model, nodes: readonly string[] = []): Model => {
  const shared = new Set(bindSources(model).filter((path) => existsSync(path)));
  const copies = new Map(pathsToCopy(model, shared).map((path, i) => [path, `/copy/${i}`]));
  return privateCopy(model, { project: 'test', nodes, labels, copies, product: 'Docker' });
};
const mounted = (...volumes: readonly Mount[]) =>
  copyOf(project({ db: { image: 'db', volumes } })).services['db']?.volumes;
const bind = (source: string, read_only?: boolean): Mount => ({
  type: 'bind',
  source,
  target: '/t',
  read_only,
});

test('a node whose health another one waits for is connected to the network first', () => {
  const api = { image: 'api', depends_on: { db: { condition: 'service_healthy' } } };
  const { services } = copyOf(project({ api, db: { image: 'db' } }), ['api', 'db']);
  expect(services['api-labrys-net']?.depends_on).toEqual({
    'db-labrys-net': { condition: 'service_started' },
  });
  expect(services['db-labrys-net']).not.toHaveProperty('depends_on');
});

test('no volume or network of the copy can be the user’s', () => {
  const volumes = {
    named: { name: 'precious' },
    outer: { name: 'outer', external: true },
    folder: { name: 'shop_folder', driver_opts: { o: 'bind', type: 'none', device: '/srv/data' } },
  };
  const copy = copyOf(project({}, { volumes, networks: { default: { name: 'proxy', external: true } } }));
  expect(copy.volumes).toEqual({ named: { labels }, outer: { labels }, folder: { labels } });
  expect(copy.networks).toEqual({ default: { labels } });
});

test('writable directories are copied, also those behind symbolic links and those that do not exist', () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'labrys-mounts-'));
  const at = (path: string): string => join(realpathSync(temporary.path), path);
  for (const folder of ['app/conf', 'disk', 'docs']) mkdirSync(at(folder), { recursive: true });
  symlinkSync(at('disk'), at('app/data'));
  symlinkSync(at('later'), at('app/dangling'));
  const mounts = [
    ...['app', 'app/conf', 'app/data', 'app/data/new', 'app/dangling'].map((path) => bind(at(path))),
    bind(at('docs'), true),
  ];
  expect(mounted(...mounts)?.map(({ source, read_only }) => [source, read_only])).toEqual([
    ['/copy/0', undefined],
    ['/copy/0/conf', undefined],
    ['/copy/1', undefined],
    ['/copy/1/new', undefined],
    ['/copy/2', undefined],
    [at('docs'), true],
  ]);
});

test('read-only mounts, configs and secrets are copied only if the engine cannot see them', () => {
  const db = { volumes: [bind('/no/conf', true)], configs: [{ source: 'a' }], secrets: [{ source: 'b' }] };
  const model = project(
    { db },
    { configs: { a: { file: '/no/a' } }, secrets: { b: { file: '/no/conf/b' }, unused: { file: '/no/c' } } },
  );
  expect(pathsToCopy(model, new Set(bindSources(model)))).toEqual([]);
  expect(pathsToCopy(model, new Set())).toEqual(['/no/conf', '/no/a']);
  expect(copyOf(model)).toMatchObject({
    services: { db: { volumes: [bind('/copy/0', true)] } },
    configs: { a: { file: '/copy/1' } },
    secrets: { b: { file: '/copy/0/b' } },
  });
});

test.each<ComposeService>([{ mem_limit: '100' }, { deploy: { resources: { limits: { memory: '100' } } } }])(
  'the limit in %j is rejected only if the engine would ignore it',
  (db) => {
    const check = (info: Record<string, boolean>) => () =>
      requireLimits(project({ db }), { product: 'Docker', version: '28', isRootless: true, info });
    expect(check({ MemoryLimit: false })).toThrow(/db has the limit `mem/);
    expect(check({ MemoryLimit: true, CpuCfsQuota: false })).not.toThrow();
  },
);

test('containers get no socket of the machine, and its directories only read-only', () => {
  expect(
    mounted(bind('/var/run/docker.sock', true), bind('/var/run'), bind('/run/labrys-db', true), bind('/sys')),
  ).toEqual([
    { type: 'bind', source: '/dev/null', target: '/t', read_only: true },
    { type: 'tmpfs', target: '/t' },
    bind('/copy/0', true),
    bind('/sys', true),
  ]);
});

test.each<[ComposeService, string]>([
  [{ network_mode: 'host' }, 'network_mode: host'],
  [{ network_mode: 'container:mine' }, 'container:mine'],
  [{ pid: 'host' }, 'pid: host'],
  [{ volumes_from: ['container:mine'] }, 'volumes_from: container:mine'],
  [{ devices: [{ source: '/dev/sdb' }] }, '/dev/sdb'],
  [
    { ports: [{ target: 80, published: '81' }], environment: { PEER: 'host.docker.internal:81' } },
    'internal:81',
  ],
])('%j is rejected', (service, words) => {
  expect(() => requireSeparable(project({ db: service }))).toThrow(words);
});

test('a build does not replace the user’s image, also for a service that only uses it', () => {
  const model = project({
    db: { image: 'shop/db', build: { context: '/db', tags: ['db:1'] } },
    job: { image: 'shop/db:latest' },
  });
  const { image, build } = buildsOf(model)['db'] as ComposeService;
  expect([image, build]).toEqual([expect.stringMatching(/^labrys-compose:/), { context: '/db' }]);
  expect(Object.values(copyOf(model).services).map((service) => service.image)).toEqual([image, image]);
});

test('replicas become nodes that keep the names of their service, and publish no port', () => {
  const app = { image: 'app', deploy: { replicas: 2 }, ports: [{ target: 80, published: '80' }] };
  const { services } = copyOf(
    project({ app, proxy: { image: 'proxy', depends_on: { app: { condition: 'service_healthy' } } } }),
    ['app'],
  );
  expect(services['app-2-labrys-net']?.networks).toEqual({
    default: { aliases: ['app', 'app-2', 'shop-app-2'] },
  });
  expect(services['app-2']).toMatchObject({ network_mode: 'service:app-2-labrys-net', deploy: {} });
  expect(Object.keys(services['proxy']?.depends_on ?? {})).toEqual(['app-1', 'app-2']);
  expect(Object.values(services).flatMap(({ ports = [] }) => ports)).toEqual([]);
});
