import {
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  realpathSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { GuestFiles, LINK, relocate } from './guest-files.ts';
import { Modules } from './modules.ts';
import { Programs } from './programs.ts';

/** Creates a project with the given files in a new directory. */
function project(contents: Readonly<Record<string, string>>) {
  const folder = mkdtempDisposableSync(join(realpathSync(tmpdir()), 'labrys-project-'));
  for (const [name, content] of Object.entries(contents)) {
    const path = join(folder.path, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content, { mode: content.startsWith('#!') ? 0o755 : 0o644 });
  }
  const files = new GuestFiles(folder.path);
  const own = (): string[] =>
    [...files.sources]
      .map((path) => files.pathOf(path))
      .filter((path) => path.startsWith('/project/'))
      .map((path) => path.slice('/project/'.length))
      .toSorted();
  return Object.assign(folder, { files, own, modules: new Modules(files) });
}

/** Unpacks an initramfs archive the way the kernel does. */
function unpack(archive: Buffer): Map<string, string> {
  const found = new Map<string, string>();
  const aligned = (at: number): number => Math.ceil(at / 4) * 4;
  for (let at = 0; ;) {
    expect(archive.toString('latin1', at, at + 6)).toBe('070701');
    const field = (i: number): number =>
      Number.parseInt(archive.toString('latin1', at + 6 + 8 * i, at + 14 + 8 * i), 16);
    const [size, nameLength] = [field(6), field(11)];
    const name = archive.toString('utf8', at + 110, at + 109 + nameLength);
    if (name === 'TRAILER!!!') return found;
    expect(
      name === './' || found.has(dirname(name).replace(/^\.$/, './')),
      `the folder of ${name} comes first`,
    ).toBe(true);
    const from = aligned(at + 110 + nameLength);
    found.set(name, archive.toString('utf8', from, from + size));
    at = aligned(from + size);
  }
}

const trees = fc.dictionary(fc.stringMatching(/^([a-c][ .-]?\/){0,2}[x-zé]{1,4}\.txt$/), fc.string(), {
  minKeys: 1,
  noNullPrototype: true,
});

describe.skipIf(process.platform !== 'linux')('the files of a guest', () => {
  test('give the same archive in any directory, order and time, and it has their contents', async () => {
    await fc.assert(
      fc.property(trees, (contents) => {
        using first = project(contents);
        using second = project(contents);
        first.files.add(first.path);
        for (const name of Object.keys(contents).toReversed()) {
          utimesSync(join(second.path, name), 1000, 1000);
          second.files.add(join(second.path, name));
        }
        expect(second.files.summary()).toEqual(first.files.summary());
        const unpacked = unpack(Buffer.concat([...first.files.archive()]));
        for (const [name, content] of Object.entries(contents))
          expect(unpacked.get(`./project/${name}`)).toBe(content);
      }),
    );
  });

  test('have the same libraries of Node, wherever conda has installed them', () => {
    const installedIn = (folder: string): string => {
      const binary = Buffer.from(`ELF\0${`-I${folder}/include -L${folder}/lib`.padEnd(99, '\0')}next`);
      relocate(binary, folder, '/opt/node');
      return String(binary);
    };
    for (const folder of ['/home/ada/node', '/var/lib/ci/jöb-17/node'])
      expect(installedIn(folder).replace(/\0+/g, '|')).toBe('ELF|-I/opt/node/include -L/opt/node/lib|next');
    expect(installedIn('/home/ada/node')).toBe(installedIn('/var/lib/ci/job-17/node'));
  });

  test('include the links that lead to a file, and ignore those that lead nowhere', () => {
    using folder = project({ 'v2/server': '' });
    for (const [link, target] of Object.entries({ current: 'v2', server: 'current/server', loop: 'loop' }))
      symlinkSync(target, join(folder.path, link));
    for (const name of ['server', 'loop', 'missing']) folder.files.add(join(folder.path, name));
    expect(folder.own()).toEqual(['v2/server']);
    expect(folder.files.entries.get('/project/current')).toEqual({
      mode: LINK | 0o777,
      content: Buffer.from('/project/v2'),
    });
  });

  test('include what a module imports, with the dependencies of its packages, and nothing else', () => {
    using folder = project({
      'main.ts':
        "import a from './a.js';\nimport type { T } from './types.ts';\nawait import('driver/lib.js');\nnew URL('./table.csv', import.meta.url);",
      'a.ts': "export {\n  b,\n} from './b/index.ts';",
      'b/index.ts': "const c = require('./c');",
      'b/c.js': '',
      'table.csv': '',
      'types.ts': '',
      'notes.txt': '',
      'node_modules/driver/package.json': '{ "dependencies": { "punycode": "1" } }',
      'node_modules/driver/lib.js': '',
      'node_modules/driver/lib.d.ts': '',
      'node_modules/punycode/package.json': '{}',
      'node_modules/unused/package.json': '{}',
    });
    folder.modules.add(join(folder.path, 'main.ts'));
    const packages = ['driver/lib.js', 'driver/package.json', 'punycode/package.json'].map(
      (name) => `node_modules/${name}`,
    );
    expect(folder.own()).toEqual(['a.ts', 'b/c.js', 'b/index.ts', 'main.ts', ...packages, 'table.csv']);
  });

  test.skipIf(!existsSync('/usr/bin/python3'))(
    'include the standard library of a script’s interpreter',
    () => {
      using folder = project({ server: '#!/usr/bin/python3\nimport sys' });
      const programs = new Programs(folder.files, folder.modules);
      programs.add(join(folder.path, 'server'));
      programs.complete();
      expect([...folder.files.entries.keys()]).toContainEqual(expect.stringMatching(/\/http\/server\.py$/));
    },
  );

  test('include the programs and paths that a recipe names, with their interpreters, but no results', () => {
    using folder = project({
      'bin/server.pl': '#!/usr/bin/env perl',
      'bin/lib/store.pl': '',
      'tools/migrate': '#!/bin/sh',
      'app/static/page': '',
      'app/results/run/plan.json': '',
      certificate: '',
      key: '',
      unused: '',
    });
    const at = (name: string): string => join(folder.path, name);
    const programs = new Programs(folder.files, folder.modules);
    programs.addRecipe({
      command: ['sh', '-c', `migrate --all && exec ${at('bin/server.pl')}`],
      env: { PATH: at('tools'), ROOT: at('app') },
      files: { 'server.conf': `certificate = "${at('certificate')}"\nlog = /dev/null` },
      upload: { key: at('key') },
    });
    programs.complete();
    expect(folder.own()).toEqual([
      'app/static/page',
      'bin/lib/store.pl',
      'bin/server.pl',
      'certificate',
      'key',
      'tools/migrate',
    ]);
    expect(String(folder.files.entries.get('/usr/local/bin/migrate')?.content)).toBe(
      '/project/tools/migrate',
    );
    expect([...folder.files.entries.keys()].filter((path) => /^\/dev\/|\/libc\.so/.test(path))).toEqual([
      expect.stringContaining('libc.so'),
    ]);
  });
});
