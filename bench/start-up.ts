/**
 * The processor time of short commands of the installed package, now and at an earlier commit: `npm run bench -- start-up [COMMIT
 * [ROUNDS]]`. They run in turns, so that both see the same machine. The earlier commit's dependencies are installed for it.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

/** The last commit whose build rewrote the compiled code to make it start faster. */
const [before = 'eddfacfb', rounds = '40'] = process.argv.slice(2);
const root = join(import.meta.dirname, '..');
const scratch = mkdtempSync(join(tmpdir(), 'labrys-start-up-'));

/** Its nodes and clients cost nothing, so what remains is the harness's own. Reads take 5 ms, so that they overlap writes. */
const IDLE = `import { setTimeout as sleep } from 'node:timers/promises';
import { clientFor, defineSystem } from 'labrys';
import register from 'labrys/workloads/register';
const values = new Map();
export default defineSystem({
  name: 'idle',
  ports: {},
  recipe: () => ({ command: ['sleep', 'infinity'] }),
  ready: async () => {},
  clients: [clientFor(register, () => ({
    read: async ({ key }) => (await sleep(5), values.get(key) ?? null),
    write: async ({ key, value }) => void values.set(key, value),
    cas: async ({ key, value: [from, to] }) => values.get(key) === from && Boolean(values.set(key, to)),
  }))],
});
`;

const event = (index: number, type: string, value: number | null): string => {
  const operation = Math.floor(index / 2);
  const f = operation % 2 === 0 ? 'write' : 'read';
  return JSON.stringify({ index, time: index * 1e6, process: operation % 4, type, f, value });
};
const history = Array.from({ length: 100 }, (_, i) => {
  const written = i - (i % 2);
  return [event(2 * i, 'invoke', i % 2 === 0 ? written : null), event(2 * i + 1, 'ok', written)];
}).flat();

/** Build the packages in `sources`, and install them in a new project. Returns its folder. */
function install(sources: string, name: string): string {
  const project = join(scratch, name);
  execFileSync(process.execPath, [join(sources, 'build.ts')], { stdio: 'inherit' });
  for (const [to, folder, programs] of [
    ['labrys', sources, ['harness/cli/labrys.sh', 'harness/cli/bin.js']],
    ['knossos-js', join(sources, 'checkers'), ['bin.js']],
  ] as const)
    for (const file of ['dist', 'package.json', ...programs])
      cpSync(join(folder, file), join(project, 'node_modules', to, file), { recursive: true });
  writeFileSync(join(project, 'idle.mjs'), IDLE);
  writeFileSync(join(project, 'history.jsonl'), `${history.join('\n')}\n`);
  return project;
}

/** The processor time of `labrys` and all that it starts, in ms. Bash reports it more exactly than /proc does. */
function measure(project: string, args: readonly string[], expected: RegExp): number {
  // A run also writes a page of all earlier ones.
  rmSync(join(project, 'results'), { recursive: true, force: true });
  const timed = 'TIMEFORMAT="%3U %3S"; time node_modules/labrys/harness/cli/labrys.sh "$@" 2>&1';
  const { stdout, stderr } = spawnSync('bash', ['--norc', '-c', timed, 'labrys', ...args], {
    cwd: project,
    encoding: 'utf8',
    env: { PATH: `${dirname(process.execPath)}:${process.env['PATH']}` },
  });
  if (!expected.test(stdout)) throw new Error(`labrys ${args.join(' ')} printed:\n${stdout}`);
  return Math.round(1000 * stderr.split(' ').reduce((sum, seconds) => sum + Number(seconds), 0));
}

/** The value of this rank, as a share of all: 0 is the least one, 0.5 the median. */
const quantile = (values: readonly number[], share: number): number =>
  values.toSorted((a, b) => a - b)[Math.floor(share * values.length)] as number;

try {
  const earlier = join(scratch, 'sources');
  mkdirSync(earlier);
  const checkOut = 'git archive "$0" | tar -x -C "$1" && cd "$1" && npm ci --ignore-scripts';
  execFileSync('bash', ['-c', checkOut, before, earlier], { cwd: root });
  const projects = [install(earlier, 'old'), install(root, 'new')];
  for (const [name, args, expected] of [
    ['check of 100 operations, --json', ['check', 'history.jsonl', '--json'], /"verdict":"pass"/],
    ['the same with a report', ['check', 'history.jsonl'], /history\.jsonl: valid/],
    ['local run of one second', ['test', './idle.mjs', '--time', '1s', '--seed', '1'], /is linearizable/],
  ] as const) {
    const round = (): readonly number[] => projects.map((project) => measure(project, args, expected));
    // The first one fills the compile cache.
    const times = Array.from({ length: Number(rounds) + 1 }, round).slice(1);
    const change = (share: number): string =>
      projects
        .map((_, i) =>
          quantile(
            times.map((pair) => pair[i] as number),
            share,
          ),
        )
        .join(' → ');
    console.log(`${name}, ${before} → now: least ${change(0)} ms, median ${change(0.5)} ms`);
  }
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
