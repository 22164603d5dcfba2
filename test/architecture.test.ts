import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '..');

/**
 * The directories that every part of the harness and every plug-in may import. The entry `harness` covers only the
 * files at the top level of that directory, which define the shared interfaces.
 */
const COMMON = ['checkers', 'harness', 'harness/support'];
const harness = (...folders: readonly string[]): readonly string[] => [
  ...COMMON,
  ...folders.map((folder) => `harness/${folder}`),
];

/** For each directory, the other directories that it may import. ARCHITECTURE.md explains the rules. */
const mayImport: Record<string, readonly string[]> = {
  checkers: [],
  harness: COMMON,
  'harness/support': [...COMMON, 'package.json'],
  workloads: COMMON,
  nemesis: COMMON,
  'harness/record': COMMON,
  'harness/agent': COMMON,
  'harness/adapters': [...harness('provision', 'simulation'), 'workloads'],
  'harness/provision': harness('agent'),
  'harness/drive': harness('record'),
  'harness/judge': [...harness('record'), 'workloads'],
  'harness/report': harness('record'),
  'harness/simulation': harness('drive'),
  'harness/kit': harness('simulation'),
  'harness/plan': harness('record', 'provision', 'simulation', 'adapters'),
  'harness/run': harness('plan', 'provision', 'drive', 'record', 'judge', 'report'),
  'harness/nightly': harness('run', 'plan', 'provision', 'record', 'report'),
  'harness/in-tests': harness('run', 'plan', 'drive', 'record'),
  'harness/cli': harness('nightly', 'run', 'plan', 'provision', 'record', 'judge', 'report'),
  docker: [...harness('kit'), 'workloads'],
};

/** Each third-party package may be imported in one place only. */
const importers: Record<string, RegExp> = {
  dockerode: /^harness\/provision\/docker/,
  'tar-stream': /^harness\/provision\/archive\/tar\.ts/,
  '@kubernetes/client-node': /^harness\/provision\/kubernetes/,
  ssh2: /^harness\/provision\/ssh/,
  execa: /^harness\/(provision|agent|nightly\/notify)\//,
  '@msgpack/msgpack': /^docker\/products\/serf\/rpc/,
  '@nats-io/jetstream': /^docker\/products\/nats\/connection/,
  '@nats-io/transport-node': /^docker\/products\/nats\/connection/,
  '@redis/client': /^docker\/products\/redis\/connection/,
  amqplib: /^docker\/products\/rabbitmq\/connection/,
  mongodb: /^docker\/products\/mongodb\/connection|^nemesis\/shared\/databases\/mongodb/,
  mysql2: /^docker\/shared\/mysql\/mysql-session|^nemesis\/shared\/databases\/mysql/,
  pg: /^docker\/products\/postgresql\/connection|^nemesis\/shared\/databases\/postgresql/,
  bullmq: /^docker\/products\/bullmq\//,
  'pg-boss': /^docker\/products\/pg-boss\//,
  'graphile-worker': /^docker\/products\/graphile-worker\//,
  yjs: /^docker\/products\/yjs\//,
  '@automerge/automerge': /^docker\/products\/automerge\//,
  'loro-crdt': /^docker\/products\/loro\//,
  commander: /^harness\/(cli\/|plan\/command-line)/,
  birpc: /^harness\/run\/child/,
  'log-update': /^harness\/cli\//,
};

const isShipped = (path: string): boolean => !/node_modules|\/dist\/|\.test\.ts$|\/testing\//.test(path);
const sources = globSync('{checkers,harness,workloads,nemesis,docker}/**/*.ts', { cwd: root }).filter(
  isShipped,
);

interface Import {
  readonly file: string;
  readonly specifier: string;
  readonly target: string | undefined;
}

const imports: readonly Import[] = sources.flatMap((file) =>
  [
    ...readFileSync(join(root, file), 'utf8').matchAll(
      /^\s*(?:import|export)\b[^'"`;]*?\bfrom\s+['"]([^'"]+)['"]|\bimport\(\s*['"]([^'"]+)['"]/gm,
    ),
  ].map(([, static_, dynamic]) => {
    const specifier = (static_ ?? dynamic) as string;
    return { file, specifier, target: targetOf(file, specifier) };
  }),
);

test('directories import only what their row allows', () => {
  expect(sources.length).toBeGreaterThan(10);
  const broken = imports.filter(({ file, target }) => {
    if (target === undefined) return false;
    const [from, to] = [home(file), home(target)];
    return from !== to && !mayImport[from]?.includes(to);
  });
  expect(broken.map(({ file, specifier }) => `${file} imports ${specifier}`)).toEqual([]);
});

test('each directory of the harness has a row, and is named in ARCHITECTURE.md', () => {
  const folders = globSync('harness/*/', { cwd: root }).filter((path) => !path.endsWith('.ts'));
  const rows = Object.keys(mayImport).filter((row) => row.startsWith('harness/'));
  expect(folders.toSorted()).toEqual(rows.toSorted());
  const map = readFileSync(join(root, 'ARCHITECTURE.md'), 'utf8');
  expect(folders.filter((folder) => !map.includes(`  ${basename(folder)}/ `))).toEqual([]);
});

test('the engine is the only caller of `drive`, and only it and `labrys check` ask the judge', () => {
  const importersOf = (path: string): string[] =>
    imports.flatMap(({ file, target }) => (target === path ? file : [])).toSorted();
  expect(importersOf('harness/drive/drive.ts')).toEqual(['harness/run/record-history.ts']);
  expect(importersOf('harness/judge/judge.ts')).toEqual([
    'harness/run/check-run.ts',
    'harness/run/run-test.ts',
    'harness/run/watch-history.ts',
  ]);
});

test('in the harness, only `judge/` calls a checker', () => {
  const callers = sources.filter(
    (file) =>
      file.startsWith('harness/') &&
      /\.check\(history|\b(checkTrace|checkFile|registerMap)\(/.test(readFileSync(join(root, file), 'utf8')),
  );
  expect(new Set(callers.map(home))).toEqual(new Set(['harness/judge']));
});

test('the driver and the judge ask for the traits of a runtime, and never which one it is', () => {
  const asking = sources
    .filter((file) => ['harness/drive', 'harness/judge'].includes(home(file)))
    .filter((file) =>
      /['"`](sim|vm)['"`]|\bruntime [=!]==|\.simulation\b|[{,] simulation[ ,]*[,}]|isSimulated|traitsOf/.test(
        codeOf(file),
      ),
    );
  expect(asking).toEqual([]);
});

test('the engine names no fault', () => {
  // We cannot search the source for these fault names, because they have other meanings too. They are also
  // capabilities, system features, or terms that other programs use.
  const ambiguous = [
    'kill',
    'pause',
    'clock',
    'upgrade',
    'membership',
    'admin',
    'reset',
    'restart',
    'duplicate',
  ];
  const names = globSync('nemesis/{,scenarios/}*.ts', { cwd: root })
    .filter(isShipped)
    .map((file) => basename(file, '.ts'))
    .filter((name) => !ambiguous.includes(name));
  const engine = /^harness\/(drive|judge|plan|run|report|nightly|simulation)\//;
  const found = sources
    .filter((file) => engine.test(file))
    .flatMap((file) => {
      const code = codeOf(file);
      return names.filter((name) => code.includes(`'${name}'`)).map((name) => `${file}: ${name}`);
    });
  expect(names).toContain('power-failure');
  // In the report, `partition` is the name of a color.
  expect(found.filter((line) => !/^harness\/report\/.*: partition$/.test(line))).toEqual([]);
});

test('the systems under test import `labrys` by name, as a user’s file does', () => {
  // We exclude the bug catalogs, which are tables for the tests rather than part of their systems.
  const own = imports.filter(({ file }) => file.startsWith('docker/') && !file.endsWith('/seeded-bugs.ts'));
  expect(own.map(({ specifier }) => specifier)).toContain('labrys/workloads/register');
  const broken = own.filter(
    ({ specifier, target }) => specifier.startsWith('.') && !target?.startsWith('docker/'),
  );
  expect(broken.map(({ file, specifier }) => `${file} imports ${specifier}`)).toEqual([]);
});

test('docker/products contains only products', () => {
  const entries = globSync('docker/products/*', { cwd: root });
  expect(entries).toContain('docker/products/etcd');
  expect(entries.filter((entry) => !existsSync(join(root, entry, 'system.ts')))).toEqual([]);
});

test('the harness imports no system under test, not even in its tests', () => {
  const importing = globSync('harness/**/*.ts', { cwd: root }).filter((file) =>
    [...readFileSync(join(root, file), 'utf8').matchAll(/(?:from |import\()'(\.[^']+)'/g)].some(
      ([, specifier = '']) => targetOf(file, specifier)?.startsWith('docker/'),
    ),
  );
  expect(importing).toEqual([]);
});

test('there are no import cycles', () => {
  const next = new Map<string, string[]>();
  for (const { file, target } of imports)
    if (target !== undefined) next.set(file, [...(next.get(file) ?? []), target]);
  const done = new Set<string>();
  const cycles: string[] = [];
  for (const start of sources) walk(start, []);
  expect(cycles).toEqual([]);

  function walk(file: string, path: readonly string[]): void {
    const at = path.indexOf(file);
    if (at >= 0) {
      cycles.push([...path.slice(at), file].join(' → '));
      return;
    }
    if (done.has(file)) return;
    for (const target of next.get(file) ?? []) walk(target, [...path, file]);
    done.add(file);
  }
});

test('each third-party package is imported in one place only', () => {
  const broken = imports.filter(({ file, specifier }) => {
    const allowed = importers[specifier];
    return allowed !== undefined && !allowed.test(file);
  });
  expect(broken.map(({ file, specifier }) => `${file} imports ${specifier}`)).toEqual([]);
});

test('the core of knossos-js does not import Node modules, so it runs in browsers', () => {
  const broken = imports.filter(
    ({ file, specifier }) =>
      file.startsWith('checkers/src/') && !file.includes('/cli/') && !specifier.startsWith('.'),
  );
  expect(broken.map(({ file, specifier }) => `${file} imports ${specifier}`)).toEqual([]);
});

/** Returns the text of a source file without its comment lines. */
function codeOf(file: string): string {
  return readFileSync(join(root, file), 'utf8').replaceAll(/^\s*(\/\/|\/?\*).*$/gm, '');
}

function home(path: string): string {
  return (
    Object.keys(mayImport)
      .toSorted((a, b) => b.length - a.length)
      .find((folder) => path.startsWith(`${folder}/`)) ?? path
  );
}

function targetOf(file: string, specifier: string): string | undefined {
  if (specifier.startsWith('knossos-js')) return 'checkers/src/index.ts';
  if (!specifier.startsWith('.')) return undefined;
  return relative(root, join(root, dirname(file), specifier));
}

test('only the registry of runs creates temporary directories, so that `labrys clean` finds all that a killed run has left', () => {
  const shipped = globSync('{harness,workloads,nemesis,docker}/**/*.{ts,pl,sh}', { cwd: root }).filter(
    isShipped,
  );
  const creators = shipped.filter((path) =>
    /\b(mkdtemp(Sync)?\(|mktemp -d)/.test(readFileSync(join(root, path), 'utf8')),
  );
  expect(creators.toSorted()).toEqual([
    // This script works inside the run registry's directory, which it receives as TMPDIR.
    'docker/base/rootfs.sh',
    // Only developers run this program.
    'harness/agent/clocks/vdso/stub/build.ts',
    'harness/provision/run-registry.ts',
  ]);
});

test('outcomes are compared with OK, FAIL and INFO, never with bare numbers', () => {
  const files = globSync('{checkers/src,harness,workloads}/**/*.ts', { cwd: root });
  expect(
    files.filter((path) => /\boutcome(\[[^=\n]*\])? [=!]== \d/.test(readFileSync(join(root, path), 'utf8'))),
  ).toEqual([]);
});

test('no two exported types in the harness share a name', () => {
  const declarations = globSync('harness/**/*.ts', { cwd: root }).flatMap((file) =>
    [...codeOf(file).matchAll(/^export (?:interface|type|(?:abstract )?class) (\w+)/gm)].map(
      ([, name = '']) => ({ file, name }),
    ),
  );
  expect(declarations).toContainEqual({ file: 'harness/runtime.ts', name: 'Node' });
  const shared = [...Map.groupBy(declarations, ({ name }) => name).values()].filter((all) => all.length > 1);
  expect(shared.flat().map(({ file, name }) => `${name} in ${file}`)).toEqual([]);
});
