import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { templates } from '../../harness/cli/commands/init.ts';
import { labrys, labrysInProcess, scratch } from './labrys.ts';

interface Written {
  readonly findsBug: string;
  readonly passes: string;
}

test('each template has at most three files, and overwrites none', async () => {
  using folder = scratch();
  for (const kind of Object.keys(templates)) {
    const to = join(folder.path, kind);
    expect((await labrysInProcess('init', kind, '--to', to)).stdout).toMatch(
      /To find its seeded bug: +npx labrys test/,
    );
    expect(readdirSync(to).length).toBeLessThanOrEqual(3);
    const again = await labrysInProcess('init', kind, '--to', to);
    expect([again.code, again.stderr]).toEqual([64, expect.stringMatching(/already exist.*\n.*--to/)]);
  }
  expect(await labrysInProcess('init', 'htpp')).toMatchObject({
    code: 64,
    stderr: expect.stringMatching(/http, image/),
  });
});

test('files are named so that tsc takes them for modules', async () => {
  using folder = scratch();
  for (const [type, extension] of [
    ['module', 'ts'],
    ['commonjs', 'mts'],
  ] as const) {
    const to = join(folder.path, type, 'labrys');
    mkdirSync(join(folder.path, type));
    writeFileSync(join(folder.path, type, 'package.json'), JSON.stringify({ type }));
    await labrysInProcess('init', 'kit', '--to', to);
    expect(readdirSync(to)).toEqual([`my-system.${extension}`, `primary-backup.${extension}`]);
    const system = readFileSync(join(to, `my-system.${extension}`), 'utf8');
    expect(system).toContain(`new URL('./primary-backup.${extension}'`);
    // With the settings that `tsc --init` writes, imports must use the extension of the compiled file.
    expect(system).toContain(`from './primary-backup.${extension.replace('ts', 'js')}'`);
  }
});

// The commands run in the simulation, which takes a long time on a busy machine.
test(
  'the printed commands find the bug of a template, and pass without it',
  { tags: 'exhaustive', timeout: 600_000 },
  async () => {
    using folder = scratch();
    const write = async (kind: string, command: 'findsBug' | 'passes'): Promise<readonly string[]> => {
      const to = join(folder.path, `${kind}-${command}`);
      const { stdout } = await labrysInProcess('init', kind, '--to', to, '--json');
      const [, , ...argv] = (JSON.parse(stdout) as Written)[command].split(' ');
      return [...argv, '--time', '5s', '--results', join(to, 'results'), '--quiet'];
    };
    const commands = [
      await write('http', 'findsBug'),
      await write('http', 'passes'),
      await write('kit', 'findsBug'),
    ];
    const codes = await Promise.all(commands.map(async (argv) => (await labrys(...argv)).code));
    const [http, pass, kit] = codes;
    expect({ http, pass, kit }).toEqual({ http: 1, pass: 0, kit: 1 });
  },
);

test(
  'without its bug, a template passes a swarm and a nightly run',
  { tags: 'exhaustive', timeout: 600_000 },
  async () => {
    using folder = scratch();
    const results = ['--results', join(folder.path, 'results')];
    const lines: string[] = [];
    for (const kind of ['http', 'kit']) {
      const { stdout } = await labrysInProcess('init', kind, '--to', join(folder.path, kind), '--json');
      const [, , , system = '', ...options] = (JSON.parse(stdout) as Written).passes.split(' ');
      const swarm = ['--runtime', 'sim', '--nemesis', 'swarm', '--time', '10s', '--seed', '1'];
      const searched = await labrys('test', system, ...swarm, ...results);
      expect(searched.code, searched.stdout + searched.stderr).toBe(0);
      lines.push([system, ...options, '--time', '5s'].join(' '));
    }
    // A nightly run also enables the outage check, which kills each node.
    const night = await labrys('nightly', ...lines, ...results);
    expect(night.code, night.stdout + night.stderr).toBe(0);
  },
);
