/**
 * Implements `npm run build [-- labrys | knossos-js]`, which compiles the packages for Node 26 and later into `dist`
 * and `checkers/dist`. Both `npm pack` and `npm publish` run it.
 *
 * Each export keeps the path of its source, so `harness/index.ts` becomes `dist/harness/index.js`. Code that several
 * exports share goes into `dist/chunks`, so that a command loads a few files instead of hundreds.
 */
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, relative } from 'node:path';
import { execaSync } from 'execa';
import { rolldown, RolldownMagicString, type CodeSplittingGroup, type Plugin } from 'rolldown';
import { dts } from 'rolldown-plugin-dts';
import { Visitor } from 'rolldown/utils';
import { explorerScript } from '../harness/report/explorer/script.ts';
import { binaryUrl } from '../harness/simulation/programs/thread/sqlite/binary.ts';

const root = join(import.meta.dirname, '..');

/**
 * Packages to exclude from the bundle. dockerode needs them only for its own BuildKit sessions, which Labrys does not use, and
 * they take 0.2 s to load. Labrys does not use undici's client for HTTP/2 either.
 */
const unused = {
  '@grpc/grpc-js': false,
  '@grpc/proto-loader': false,
  protobufjs: false,
  './client-h2.js': false,
} as const;

/** Matches the modules that are never bundled. ssh2 and the driver of MongoDB work without their optional modules. */
const ALWAYS_EXTERNAL =
  /^knossos-js|\.node$|^(cpu-features|kerberos|snappy|socks|gcp-metadata|mongodb-client-encryption|@mongodb-js\/zstd|@aws-sdk\/.*)$/;
/**
 * Users install the client library of a database that they test. The faults for an application's database must work
 * without any installation, so the files that match this pattern get a bundled copy.
 */
const BUNDLES_DRIVERS = /[/\\]nemesis[/\\]shared[/\\]databases[/\\]/;

interface Package {
  /** The directory that contains package.json. */
  readonly folder: string;
  /** The directory that contains the sources. `dist` mirrors its structure. */
  readonly sources: string;
  /** Glob patterns for the source files that are entry points, in addition to the package's exports. */
  readonly entries: readonly string[];
  /** Glob patterns for other files that the program reads at run time. */
  readonly assets: readonly string[];
  /** For each kind of process or thread, glob patterns for the source files that it loads. See {@link byPrograms}. */
  readonly programs?: readonly (readonly string[])[];
}

async function build({ folder, sources, entries, assets, programs = [] }: Package): Promise<void> {
  const dist = join(folder, 'dist');
  rmSync(dist, { recursive: true, force: true });
  const exported = sourcesOfExports(folder);
  const files = filesOf(folder, [...exported, ...entries]);
  const peers = Object.keys(manifestOf(folder).peerDependenciesMeta ?? {}).map(startingWith);
  const bundle = await rolldown({
    cwd: folder,
    input: Object.fromEntries(
      files.map((file) => [relative(sources, file.replace(/\.ts$/, '')), join(folder, file)]),
    ),
    platform: 'node',
    preserveEntrySignatures: 'allow-extension',
    resolve: { conditionNames: ['@labrys/source', 'node', 'import', 'default'], alias: unused },
    external: (id, importer = '') =>
      ALWAYS_EXTERNAL.test(id) || (peers.some((peer) => peer.test(id)) && !BUNDLES_DRIVERS.test(importer)),
    transform: { target: 'node26' },
    experimental: { onDemandWrapping: programs.length > 0 },
    plugins: [
      locations(join(folder, sources), new Set(files.map((file) => join(folder, file)))),
      explorer,
      faults,
      sqlite,
    ],
  });
  const { output } = await bundle.write({
    dir: dist,
    comments: false,
    // A merged chunk contains modules that some of its importers do not need, and that must not run for them.
    strictExecutionOrder: programs.length > 0,
    entryFileNames: '[name].js',
    chunkFileNames: 'chunks/[name]-[hash].js',
    codeSplitting: {
      includeDependenciesRecursively: false,
      groups: [byPrograms(programs.map((one) => filesOf(folder, one).map((file) => join(folder, file))))],
    },
  });
  const modules = output.flatMap((chunk) => (chunk.type === 'chunk' ? chunk.moduleIds : []));
  writeLicenses(modules, join(dist, 'LICENSES.txt'));
  for (const file of filesOf(folder, assets)) cpSync(join(folder, file), join(dist, file));
  await declare(folder, sources, filesOf(folder, exported));
}

/**
 * Puts the modules that the same programs load into one chunk. By default, each combination of entry points gets a chunk,
 * and with more than a hundred plug-ins, loading those small files would delay the start of every test. The lists affect
 * only the speed, because a module does not run until it is imported.
 *
 * @param programs The files that each program loads. Only the modules of the first program are grouped.
 */
function byPrograms(programs: readonly (readonly string[])[]): CodeSplittingGroup {
  let loaded: readonly ReadonlySet<string>[] | undefined;
  return {
    debugName: 'programs',
    name(id, graph) {
      loaded ??= programs.map((files) => {
        const modules = new Set(files);
        for (const one of modules)
          for (const next of graph.getModuleInfo(one)?.importedIds ?? []) modules.add(next);
        return modules;
      });
      const users = loaded.map((modules) => Number(modules.has(id)));
      // A file that starts a program must stay alone, because importing it would run the program.
      return users[0] && !id.endsWith('main.ts') ? `shared-${users.join('')}` : undefined;
    },
  };
}

const filesOf = (folder: string, patterns: readonly string[]): readonly string[] =>
  globSync([...patterns], {
    cwd: folder,
    exclude: ['**/node_modules/**', '**/dist/**', 'checkers/**', 'harness/cli/bin.js'],
  }).filter((file) => !/\.test\.ts$|\/testing\//.test(file));

interface Manifest {
  readonly exports: Readonly<Record<string, string | null | Readonly<Record<string, string>>>>;
  readonly peerDependenciesMeta?: Readonly<Record<string, unknown>>;
}
const manifestOf = (folder: string): Manifest =>
  JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Manifest;

/** Returns the source files of a package's exports, as glob patterns without a leading `./`. */
const sourcesOfExports = (folder: string): string[] =>
  Object.values(manifestOf(folder).exports).flatMap((target) =>
    typeof target === 'string' || target === null
      ? []
      : [posix.normalize(target['@labrys/source'] as string)],
  );

const startingWith = (name: string): RegExp => new RegExp(`^${name}(/|$)`);

/**
 * Writes the type declarations, with one file per export. Types that several exports use go into shared files, so that
 * each type is declared only once. The declarations are bundled because the compiler writes one file per source file,
 * and npm spends a few milliseconds on every file.
 */
async function declare(folder: string, sources: string, exported: readonly string[]): Promise<void> {
  const unbundled = join(folder, 'dist/unbundled');
  const config = join(folder, 'dist/tsconfig.json');
  const options = {
    noEmit: false,
    emitDeclarationOnly: true,
    declaration: true,
    // Skip type checking, which is the job of `npm run check:types`.
    noCheck: true,
    rootDir: join('..', sources),
    outDir: unbundled,
  };
  const files = exported.map((file) => `../${file}`);
  writeFileSync(
    config,
    JSON.stringify({ extends: join(root, 'tsconfig.json'), compilerOptions: options, files }),
  );
  execaSync(process.execPath, [join(root, 'node_modules/typescript/bin/tsc'), '-p', config], {
    stdio: 'inherit',
  });
  const names = exported.map((file) => relative(sources, file).replace(/ts$/, 'd'));
  const bundle = await rolldown({
    input: Object.fromEntries(names.map((name) => [name, join(unbundled, `${name}.ts`)])),
    external: [
      /^node:|^knossos-js/,
      ...Object.keys(manifestOf(folder).peerDependenciesMeta ?? {}).map(startingWith),
    ],
    plugins: [dts({ dtsOnly: true, generator: 'oxc', tsconfig: false })],
  });
  await bundle.write({ dir: join(folder, 'dist'), chunkFileNames: 'chunks/[name]-[hash].js' });
  for (const path of [config, unbundled]) rmSync(path, { recursive: true });
}

/**
 * A bundler plugin that makes `import.meta` behave as if each source file had been compiled to its own file in `dist`,
 * even if its code ends up in a shared chunk. It also turns a source file into an entry point if other code refers to
 * it, as in `new URL('./worker.ts', import.meta.url)`.
 */
const locations = (folder: string, entries: ReadonlySet<string>): Plugin => ({
  name: 'locations',
  intro: ({ fileName }) => `const __dist = '${relative(dirname(fileName), '.') || '.'}';`,
  transform: {
    filter: { code: 'import.meta.', id: { include: '/**/*.ts', exclude: '**/node_modules/**' } },
    handler(code, id) {
      const built = (source: string): string => relative(folder, source).replace(/\.ts$/, '.js');
      const placed: Readonly<Record<string, string>> = {
        url: `new URL(__dist + '/${built(id)}', import.meta.url).href`,
        dirname: `(import.meta.dirname + '/' + __dist + '/${dirname(built(id))}')`,
      };
      const edited = new RolldownMagicString(code);
      new Visitor({
        MemberExpression({ object, property, start, end }) {
          const value = object.type === 'MetaProperty' && placed[code.slice(property.start, property.end)];
          if (value) edited.overwrite(start, end, value);
        },
        NewExpression: ({ arguments: [path, base] }) => {
          if (path?.type !== 'Literal' || code.slice(base?.start, base?.end) !== 'import.meta.url') return;
          const source = join(dirname(id), String(path.value));
          if (!source.endsWith('.ts')) return;
          if (!entries.has(source)) this.emitFile({ type: 'chunk', id: source, fileName: built(source) });
          edited.overwrite(path.end - "ts'".length, path.end, "js'");
        },
      }).visit(this.parse(code, { lang: 'ts' }));
      return edited.toString();
    },
  },
});

/**
 * Embeds the prebuilt script of the report's interactive explorer in the package. In a clone of the repository, a
 * module builds that script on demand, and this plugin replaces that module.
 */
const explorer: Plugin = {
  name: 'explorer',
  load: {
    filter: { id: /\/report\/explorer\/script\.ts$/ },
    handler: () => `export const explorerScript = () => ${JSON.stringify(explorerScript())};`,
  },
};

/** Imports the built-in faults statically, so that they are loaded from one chunk. */
const faults: Plugin = {
  name: 'faults',
  load: {
    filter: { id: /\/plan\/built-in-faults\.ts$/ },
    handler() {
      const files = filesOf(root, ['nemesis/{,scenarios/}*.ts']).map((file) => join(root, file));
      const imports = files.map((file, i) => `import fault${i} from ${JSON.stringify(file)};`);
      return `${imports.join('')} export const builtInFaults = [${files.map((_, i) => `fault${i}`).join()}];`;
    },
  },
};

/** Adds SQLite to the package, for use by simulated programs. SQLite is in the public domain. */
const sqlite: Plugin = {
  name: 'sqlite',
  load: {
    filter: { id: /\/thread\/sqlite\/binary\.ts$/ },
    handler() {
      this.emitFile({ type: 'asset', fileName: 'sqlite3.wasm', source: readFileSync(binaryUrl()) });
      return "export const binaryUrl = () => new URL('../../../../../sqlite3.wasm', import.meta.url);";
    },
  },
};

/** Writes a file with the licenses of all packages whose code is in the bundle. */
function writeLicenses(modules: readonly string[], file: string): void {
  const folders = new Set(
    modules.flatMap((id) => /^\/.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? []),
  );
  const texts = [...folders].toSorted().map((folder) => {
    const { name, version, license } = JSON.parse(
      readFileSync(join(folder, 'package.json'), 'utf8'),
    ) as Record<string, string>;
    const [text] = globSync('{LICEN[SC]E,licen[sc]e}*', { cwd: folder });
    return `${name} ${version} (${license})\n\n${text === undefined ? '' : readFileSync(join(folder, text), 'utf8')}`;
  });
  if (texts.length > 0) writeFileSync(file, texts.join(`\n${'-'.repeat(80)}\n\n`));
}

const [selected] = process.argv.slice(2);
if (selected !== 'labrys')
  await build({ folder: join(root, 'checkers'), sources: 'src', entries: [], assets: [] });
if (selected !== 'knossos-js') {
  await build({
    folder: root,
    sources: '.',
    entries: [
      'harness/cli/main.ts',
      'docker/{products,protocols}/*/system.ts',
      'docker/clients/*.ts',
      'nemesis/scenarios/*.ts',
    ],
    programs: [
      [
        'harness/{run/child-main,plan/built-in-faults,provision/local/local,kit/system,index}.ts',
        'workloads/*.ts',
      ],
      // Every command loads these two sets of files, one after the other.
      ['harness/cli/main.ts'],
      ['harness/{cli/program,cli/failure,run/unhandled-errors,support/launchers}.ts'],
      ['harness/cli/commands/test.ts'],
      ['harness/cli/{completion,commands/check,commands/check-trace-file}.ts'],
      ['harness/judge/{worker,tasks}.ts', 'workloads/*.ts'],
      ['harness/kit/{main,index}.ts'],
      ['harness/simulation/programs/{clients,thread/main}.ts'],
      ['harness/{index,kit/system}.ts', 'workloads/*.ts'],
    ],
    assets: [
      '{harness,docker}/**/{*.{pl,sh,c,h,css,js},Dockerfile,.dockerignore}',
      // `labrys init` copies these templates into the user's project.
      '{harness/cli/templates/*,harness/kit/example}/*.{ts,mjs}',
    ],
  });
  execaSync(process.execPath, ['--conditions=@labrys/source', join(root, 'scripts/schemas.ts')], {
    stdio: 'inherit',
  });
}
