/** Finds the files of this machine that a recipe needs. */
import { existsSync, globSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, extname, join, resolve } from 'node:path';
import { execaSync } from 'execa';
import type { Recipe } from '../../runtime.ts';
import { commandPath } from '../../support/command-path.ts';
import { attempt, FILE, LINK, type GuestFiles } from './guest-files.ts';
import { isModule, type Modules } from './modules.ts';

/** The `PATH` of the guest. */
export const GUEST_PATH = '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** For the agent, the scripts of recipes, and the shell of `labrys replay`. Those that this machine lacks are left out. */
const TOOLS =
  `sh bash perl env insmod setsid unshare nsenter setpriv mount umount stty getent ps kill curl less grep sed awk find xargs
  tar gzip which hostname basename cat chmod chown cp cut date dd df dirname du echo expr false head id ln ls mkdir mktemp mv nice nohup od
  printf pwd readlink realpath rm rmdir seq sleep sort stat sync tail tee test timeout touch tr true uname uniq wc`.split(
    /\s+/,
  );

/** A path in a command or a configuration file, with two names at least. It may be a pattern. */
const PATH = /(?<![\w.$}/*-])(?:\/[\w.+@*-]+){2,}/g;
/** The guest has its own. */
const NOT_OF_HOST =
  /^\/(dev|proc|sys|run|var\/(run|tmp|log|lib)|etc\/(passwd|group|hosts)|usr\/(local\/)?[^/]+$)(\/|$)/;
const UNUSED_IN_INSTALLATION = /\/(include|man|doc|conda-meta|pkgs|envs|\.git)$|\.a$/;
const DOCUMENTATION = /^\/usr\/(share\/(doc|man|info|locale|lintian|i18n)|include|lib\/[^/]+\/gconv)\/|\.a$/;

/** False for what a project's folder gains by being used, which would give each run another image. */
const isStable = (path: string): boolean =>
  !/^(?!\/usr\/).*\/(\.git|results|__pycache__)$/.test(path) && !existsSync(join(path, 'trend.jsonl'));

interface Language {
  /** Matches its interpreter, or the ending of a file. */
  readonly name: RegExp;
  /** The endings of its files, as a pattern. */
  readonly type: string;
  /** Finds the names of the modules that a script imports. */
  readonly imports?: RegExp;
  /** A module of its standard library, which is in another package than the interpreter. */
  readonly standard?: string;
  /** Where the system has a module, as a pattern. */
  readonly places?: (name: string) => string;
}

const LANGUAGES: readonly Language[] = [
  { name: /ruby|\.rb$/, type: '.rb' },
  {
    name: /python|\.py$/,
    imports: /^\s*(?:import|from) (\w+)/gm,
    type: '.py',
    standard: 'json',
    places: (name) =>
      `/usr/{lib/python3.*,lib/python3/dist-packages,local/lib/python3.*/dist-packages}/${name}{,.py}`,
  },
  {
    name: /perl|\.p[lm]$/,
    imports: /^\s*(?:use|require) ([\w:]+)/gm,
    type: '.p[lm]',
    standard: 'Storable',
    places: (name) => `/usr/{share/perl5,lib/*-linux-gnu/perl{,5}/*}/${name.replaceAll('::', '/')}.pm`,
  },
];

/** Adds programs to a guest, with the libraries, packages and interpreters that they need. */
export class Programs {
  readonly #files: GuestFiles;
  readonly #modules: Modules;
  /** The real paths of what was asked for. */
  readonly #named = new Set<string>();

  constructor(files: GuestFiles, modules: Modules) {
    this.#files = files;
    this.#modules = modules;
    files.add(process.execPath);
    this.#named.add(process.execPath);
    if (process.execPath !== '/usr/local/bin/node')
      files.put('/usr/local/bin/node', files.pathOf(process.execPath), LINK | 0o777);
    for (const name of TOOLS) files.add(commandPath(name, GUEST_PATH) ?? '/none');
    files.add('/bin/sh');
    const script = 'use Socket; use POSIX; print "$_\n" for values %INC';
    for (const file of linesOf('perl', '-e', script))
      if (/\/(strict|POSIX|Socket)\.pm$/.test(file)) files.add(dirname(file));
  }

  /** Add each program and path that a recipe names: in its command, which may be a script, its variables and its files. */
  addRecipe({ command, env = {}, files = {}, upload = {} }: Recipe): void {
    for (const word of command) this.addCommand(word, env['PATH']);
    for (const text of [...Object.values(env), ...Object.values(files)]) this.#addPathsIn(text);
    for (const path of Object.values(upload)) this.add(path);
  }

  /** Add the programs and paths in a word of a command. */
  addCommand(word: string, searched?: string): void {
    if (word.includes('/') && attempt(() => statSync(word).isFile())) return this.add(word);
    this.#addPathsIn(word);
    if (word.startsWith('{')) return;
    for (const [name] of word.matchAll(/(?<![\w./$=-])[a-z][\w.+-]*(?![\w/=])/gi))
      if (!TOOLS.includes(name)) this.#addByName(name, searched);
  }

  /** Add a file or a folder. A script gets its interpreter, and what it may import. */
  add(path: string): void {
    this.#files.add(path, isStable);
    this.#modules.add(resolve(path));
    const real = attempt(() => realpathSync(path));
    if (real === undefined || this.#named.has(real)) return;
    this.#named.add(real);
    const content = this.#files.entries.get(this.#files.pathOf(real))?.content;
    const [, interpreter] = /^#!(.*)/.exec(content?.toString('latin1', 0, 200) ?? '') ?? [];
    if (interpreter !== undefined) this.addCommand(interpreter);
    // Elsewhere in /usr, packages say what a program needs.
    if (/^\/usr\/(?!local\/[^/]+\/s?bin\/)/.test(real) || isModule(real)) return;
    this.#addInstallation(real);
    const language = LANGUAGES.find(({ name }) => name.test(interpreter ?? extname(real)));
    if (language !== undefined) this.#addImports(real, String(content), language);
    else if (/\b(ba)?sh\b/.test(interpreter ?? extname(real)))
      this.addCommand(String(content).replace(/^\s*#.*/gm, ''));
  }

  /** Add a program under another path. */
  addAs(path: string, inGuest: string): void {
    this.#files.put(inGuest, readFileSync(path), FILE | 0o755);
    this.#addLibraries([path]);
  }

  /** Add the Debian packages of all that was named, with their dependencies, and then the shared libraries of all programs. */
  complete(): void {
    const named = [...this.#named].filter((path) => !TOOLS.includes(basename(path)));
    for (const path of filesOfPackages(named)) {
      if (!DOCUMENTATION.test(path) && attempt(() => !statSync(path).isDirectory())) this.#files.add(path);
      // The package compiles its modules when it is installed.
      if (path.endsWith('.py')) this.#files.add(join(dirname(path), '__pycache__'));
    }
    const programs = [...this.#files.sources].filter((path) => {
      const { content, mode = 0 } = this.#files.entries.get(this.#files.pathOf(path)) ?? {};
      return content?.toString('latin1', 0, 4) === '\x7fELF' && (mode & 0o100 || /\.(node|so)$/.test(path));
    });
    this.#addLibraries(programs);
  }

  /** An environment of conda or Python, or a program that was unpacked with its libraries. */
  #addInstallation(program: string): void {
    const [prefix, libraries] = [join(program, '../..'), join(program, '../../lib')];
    if (!/\/s?bin$/.test(dirname(program)) || prefix === '/' || !existsSync(libraries)) return;
    const isProject = /^\/(project|labrys)$/.test(this.#files.pathOf(prefix));
    this.#files.add(
      isProject ? libraries : prefix,
      (path) => !UNUSED_IN_INSTALLATION.test(path) && (!isProject || isStable(path)),
    );
  }

  #addImports(script: string, source: string, { type, imports, standard, places }: Language): void {
    const names = imports ? [...source.matchAll(imports)].map(([, name = '']) => name) : [];
    const own = ['*', 'lib/**/*', ...names.map((name) => `${name.split('::')[0]}/**/*`)].map(
      (pattern) => pattern + type,
    );
    for (const path of globSync(own, { cwd: dirname(script) })) this.add(join(dirname(script), path));
    if (places && standard)
      for (const library of globSync([standard, ...names].map(places))) this.add(library);
  }

  #addLibraries(programs: readonly string[]): void {
    for (const line of linesOf('ldd', ...programs)) {
      const [, library] = /(?:^\t|=> )(\/.*) \(0x/.exec(line) ?? [];
      if (library !== undefined) this.#files.add(library);
    }
  }

  #addPathsIn(text: string): void {
    for (const [path] of text.matchAll(PATH))
      for (const found of NOT_OF_HOST.test(path) ? [] : globSync(path).toSorted()) this.add(found);
  }

  #addByName(name: string, searched?: string): void {
    if (name === 'node') return;
    // The wrappers of pyenv and its like need the shell of their user.
    const folders = (searched ?? process.env['PATH'] ?? '')
      .split(':')
      .filter((one) => !one.endsWith('/shims'));
    const path = commandPath(name, folders.join(':'));
    if (path === undefined) return;
    this.add(path);
    if (!GUEST_PATH.split(':').includes(dirname(path)))
      this.#files.put(`/usr/local/bin/${name}`, this.#files.pathOf(resolve(path)), LINK | 0o777);
  }
}

/** The lines that a program prints, even if it fails. None if it is missing. */
function linesOf(program: string, ...words: readonly string[]): readonly string[] {
  const options = { reject: false, extendEnv: false, env: { PATH: GUEST_PATH }, lines: true } as const;
  return words.length === 0 ? [] : (execaSync(program, words, options).stdout ?? []);
}

/** The files of the installed packages that own these paths, and of the packages that those depend on. None without dpkg. */
function filesOfPackages(paths: readonly string[]): readonly string[] {
  const installed = paths.filter((path) => path.startsWith('/usr/'));
  if (installed.length === 0) return [];
  const owners = linesOf(
    'dpkg-query',
    '-S',
    ...installed.flatMap((path) => [path, path.slice('/usr'.length)]),
  );
  const dependencies = new Map<string, readonly string[]>();
  const providers = new Map<string, string>();
  const namesIn = (list: string): string[] =>
    [...list.matchAll(/(?:^|[,|] )([\w.+-]+)/g)].map(([, name = '']) => name);
  const format = '${db:Status-Status}\t${Package}\t${Essential}\t${Provides}\t${Pre-Depends}, ${Depends}\n';
  for (const line of linesOf('dpkg-query', '-W', '-f', format)) {
    const [status, name = '', isEssential, provides = '', needs = ''] = line.split('\t');
    // The essential ones install other packages. Their usual programs are among the tools.
    if (status !== 'installed' || isEssential === 'yes') continue;
    dependencies.set(name, needs.split(', '));
    for (const virtual of namesIn(provides)) if (!providers.has(virtual)) providers.set(virtual, name);
  }
  const installedAs = (name: string): string | undefined =>
    dependencies.has(name) ? name : providers.get(name);
  const found = new Set(owners.flatMap((line) => namesIn(line.split(': ')[0] ?? '')).filter(installedAs));
  for (const name of found)
    for (const alternatives of dependencies.get(name) ?? []) {
      const first = namesIn(alternatives).map(installedAs).find(Boolean);
      if (first !== undefined) found.add(first);
    }
  return found.size === 0 ? [] : linesOf('dpkg-query', '-L', ...found).filter((line) => line.startsWith('/'));
}
