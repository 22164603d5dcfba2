import { execFile, execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { extname, join, normalize } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';

const scratch = mkdtempSync(join(tmpdir(), 'knossos-js-alone-'));
afterAll(() => rmSync(scratch, { recursive: true }));
const project = join(scratch, 'project');
const packageFolder = join(import.meta.dirname, '..');

/** We omit npm's environment variables, which would make Node resolve the package to its source files. */
const env = { PATH: process.env['PATH'], HOME: scratch, TMPDIR: tmpdir() };

function run(command: string, args: readonly string[], cwd = project): string {
  return execFileSync(command, args, { cwd, env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
}

beforeAll(() => {
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "name": "alone", "private": true, "type": "module" }');
  // We take a lock, because another test also packs this package and writes to the same `dist` directory.
  const lock = join(packageFolder, '../package.json');
  run('flock', [lock, 'npm', 'pack', '--silent', '--pack-destination', scratch], packageFolder);
  const [packed] = readdirSync(scratch).filter((name) => name.endsWith('.tgz'));
  run('npm', ['install', '--offline', '--no-audit', '--no-fund', '--silent', join(scratch, packed)]);
});

const PROGRAM = `import { check, linearizable, register, verify } from 'knossos-js';
const events = [
  { process: 0, type: 'invoke', f: 'write', value: 1 },
  { process: 0, type: 'ok', f: 'write' },
  { process: 1, type: 'invoke', f: 'read' },
  { process: 1, type: 'ok', f: 'read', value: null },
];
const verdict = await check(events, linearizable(register));
console.log(verdict.valid, verify(verdict, events) ?? 'proved');
`;

test('the package works in an empty project', () => {
  writeFileSync(join(project, 'program.js'), PROGRAM);
  expect(run(process.execPath, ['program.js'])).toBe('false proved\n');
});

test('its command refuses an older version of Node in one sentence', () => {
  const older = 'data:text/javascript,Object.defineProperty(process.versions, "node", { value: "24.21.0" })';
  const argv = ['--import', older, 'node_modules/knossos-js/bin.js', '--help'];
  expect(spawnSync(process.execPath, argv, { cwd: project, env, encoding: 'utf8' })).toMatchObject({
    status: 64,
    stderr: 'knossos-js: Node 26 or newer is required, but this is 24.21.0. Install it from nodejs.org.\n',
  });
});

test('its command checks a file', () => {
  const events = ['write', 'read'].flatMap((f) =>
    ['invoke', 'ok'].map((type) => `{:process 0 :type :${type} :f :${f} :value 1}\n`),
  );
  writeFileSync(join(project, 'history.edn'), events.join(''));
  expect(run('npx', ['--no-install', 'knossos-js', 'history.edn'])).toMatch(/^history\.edn: pass\n/);
});

test('its command prints what the README shows, and exits with the documented code', () => {
  const readme = readFileSync(join(project, 'node_modules/knossos-js/README.md'), 'utf8');
  const codes = new Map(
    [...readme.matchAll(/(\d+) (?:for a|if the result is) (pass|violation|undecided)\b/g)].map(
      ([, code, word]) => [word, Number(code)],
    ),
  );
  const shown = [...readme.matchAll(/^\$ (.+)\n((?:(?!\$ |```).*\n)*)/gm)];
  expect(shown.length).toBeGreaterThan(8);
  for (const [, command, says] of shown as unknown as readonly (readonly [string, string, string])[]) {
    // We run the command directly, because `npx` would take a second longer.
    const direct = command.replace(/^npx /, 'node_modules/.bin/');
    const { stdout, stderr, status } = spawnSync('sh', ['-c', direct], {
      cwd: project,
      env,
      encoding: 'utf8',
    });
    expect(`$ ${command}\n${stdout}${stderr}`).toMatch(transcript(`$ ${command}\n${says}`));
    const [word] = /\b(pass|violation|undecided)\b/.exec(stdout) ?? [];
    expect([command, status]).toEqual([command, word === undefined ? 0 : codes.get(word)]);
  }
}, 60_000);

test('an internal error is not reported as a violation', () => {
  const broken = 'data:text/javascript,JSON.stringify = () => { throw new Error("a bug") }';
  const argv = ['--import', broken, 'node_modules/knossos-js/bin.js', 'history.edn', '--json'];
  const { status, stderr } = spawnSync(process.execPath, argv, { cwd: project, env, encoding: 'utf8' });
  expect([status, stderr]).toEqual([70, expect.stringMatching(/this is a bug in knossos-js.*a bug\n +at /s)]);
});

/**
 * Converts a terminal transcript into a regular expression. In the transcript, `…` matches any string, even one that is
 * empty or spans several lines.
 */
function transcript(shown: string): RegExp {
  const escaped = shown.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
  return new RegExp(`^${escaped.replaceAll(/ *…\n?/g, '[^]*')}$`);
}

test('its types accept the example', () => {
  writeFileSync(join(project, 'program.ts'), PROGRAM);
  const tsc = join(packageFolder, '../node_modules/typescript/bin/tsc');
  const flags = ['--noEmit', '--strict', '--target', 'es2024', '--module', 'nodenext', '--types', ''];
  expect(run(process.execPath, [tsc, ...flags, 'program.ts'])).toBe('');
});

/** The path of the Chromium executable. The default is its location on Debian, and LABRYS_CHROMIUM overrides it. */
const chromium = process.env['LABRYS_CHROMIUM'] ?? '/usr/bin/chromium';
const noChromium = existsSync(chromium) ? '' : ' (skipped: no Chromium; LABRYS_CHROMIUM may name one)';
const TYPES: Readonly<Record<string, string>> = { '.html': 'text/html', '.js': 'text/javascript' };

test.skipIf(noChromium)(`it checks an array of operations in a browser${noChromium}`, async () => {
  const script = PROGRAM.replace("'knossos-js'", "'./node_modules/knossos-js/dist/index.js'")
    .replace('console.log(', 'document.body.append([')
    .replace(/\);\n$/, "].join(' '));");
  writeFileSync(
    join(project, 'page.html'),
    `<!doctype html><body><script type="module">${script}</script></body>`,
  );
  const server = createServer((request, response) => {
    const file = join(project, normalize(new URL(request.url ?? '/', 'http://page').pathname));
    if (!existsSync(file)) return response.writeHead(404).end();
    response.writeHead(200, { 'content-type': TYPES[extname(file)] ?? 'text/plain' }).end(readFileSync(file));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  try {
    const page = `http://127.0.0.1:${(server.address() as AddressInfo).port}/page.html`;
    const flags = [
      '--headless',
      '--no-sandbox',
      '--disable-gpu',
      `--user-data-dir=${join(scratch, 'chromium')}`,
    ];
    const { stdout } = await promisify(execFile)(
      chromium,
      [...flags, '--virtual-time-budget=30000', '--dump-dom', page],
      { env, timeout: 90_000 },
    );
    expect(stdout).toMatch(/<\/script>false proved<\/body>/);
  } finally {
    server.closeAllConnections();
    server.close();
  }
});
