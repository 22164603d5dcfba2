/**
 * The processor time of the installed packages, now and at an earlier commit: their installation, short commands, simulated nights, and load at full
 * speed. `npm run bench -- package [COMMIT [ROUNDS [ROWS]]]`, where ROWS is a pattern for the names of rows. Both run in turns, so
 * that they see the same machine. The earlier commit's dependencies are installed for it. The load needs `etcd` and `redis-server`.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { readNight, timeCommand } from './commands.ts';

const [before = 'HEAD', rounds = '5', rows = ''] = process.argv.slice(2);
const root = join(import.meta.dirname, '..');
const scratch = mkdtempSync(join(tmpdir(), 'labrys-package-'));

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

/** Writes the processor time of the command's own process, with all its threads, in seconds. */
const OWN_TIME = `if (require('worker_threads').isMainThread) process.on('exit', () => {
  const { user, system } = process.cpuUsage();
  require('fs').writeFileSync('own-time', String((user + system) / 1e6));
});`;

const LABRYS = 'node_modules/.bin/labrys';
const INSTALL = 'npm install --save-dev *.tgz';

/** Run commands of Bash. Returns their output, and the processor time of all that they start, in ms. */
function run(folder: string, script: string, expected = /^/): { stdout: string; ms: number } {
  const {
    status,
    output: stdout,
    seconds,
  } = timeCommand(['eval', script], {
    cwd: folder,
    env: { ...process.env, PATH: `${dirname(process.execPath)}:${process.env['PATH']}`, NODE_OPTIONS: '' },
  });
  if (status !== 0 || !expected.test(stdout)) throw new Error(`${script} printed:\n${stdout}`);
  return { stdout, ms: Math.round(1000 * seconds) };
}

/** Pack the packages in `sources`, and install them in a new project. Returns its folder. */
function install(sources: string, name: string): string {
  const project = join(scratch, name);
  mkdirSync(project);
  run(
    sources,
    `node scripts/build.ts && npm pack --ignore-scripts --pack-destination '${project}' . ./checkers`,
  );
  run(project, `echo {} > package.json && ${INSTALL} @redis/client@6`);
  writeFileSync(join(project, 'idle.mjs'), IDLE);
  writeFileSync(join(project, 'own-time.cjs'), OWN_TIME);
  writeFileSync(join(project, 'history.jsonl'), `${history.join('\n')}\n`);
  return project;
}

const time = (args: string, expected: RegExp) => (project: string) =>
  run(project, `${LABRYS} ${args}`, expected).ms;

function firstVerdict(project: string): number {
  const folder = mkdtempSync(join(scratch, 'empty-'));
  run(folder, `echo {} > package.json && cp '${project}'/*.tgz .`);
  return run(folder, `${INSTALL} && ${LABRYS} test raft --runtime sim --time 15s`, /is linearizable/).ms;
}

/** Successful operations for each second of the command's own time, from its start to the report. */
const load = (system: string) => (project: string) => {
  const test = `test ${system} -w register --rate max --clients 50 --time 30s --json --quiet`;
  const { stdout } = run(project, `NODE_OPTIONS='-r ./own-time.cjs' ${LABRYS} ${test}`, /"verdict":"pass"/);
  const { metrics } = JSON.parse(stdout) as { metrics: { ok: number } };
  return Math.round(metrics.ok / Number(readFileSync(join(project, 'own-time'), 'utf8')));
};

/** The tests in an hour of processor time, and the virtual seconds in a second of it, of a night of Raft. */
function night(project: string): readonly number[] {
  // With a budget of less than a minute, eddfacfb runs a single test.
  const command = `${LABRYS} nightly 'raft --runtime sim --nemesis swarm --time 15s' --budget 2m --quiet || [ $? = 2 ]`;
  const { ms } = run(project, command, /report/);
  const { tests, seconds } = readNight(project);
  return [(3.6e6 * tests) / ms, (1000 * seconds) / ms].map(Math.round);
}

const median = (numbers: readonly number[]): number =>
  numbers.toSorted((a, b) => a - b)[numbers.length >> 1] as number;

const ROWS: Readonly<Record<string, (project: string) => number | readonly number[]>> = {
  'empty folder to the first verdict, ms': firstVerdict,
  'check of 100 operations, --json, ms': time('check history.jsonl --json', /"verdict":"pass"/),
  'check with a report, ms': time('check history.jsonl', /history\.jsonl: valid/),
  'local run of one second, ms': time('test ./idle.mjs --time 1s --seed 1', /is linearizable/),
  'simulated tests in an hour / seconds in a second': night,
  'load on etcd, operations/s': load('etcd'),
  'load on Redis, operations/s': load('redis'),
};

try {
  const earlier = join(scratch, 'sources');
  mkdirSync(earlier);
  const checkOut = 'git archive "$0" | tar -x -C "$1" && cd "$1" && npm ci --ignore-scripts';
  execFileSync('bash', ['-c', checkOut, before, earlier], { cwd: root });
  const projects = [install(earlier, 'old'), install(root, 'new')];
  // The first commands fill the compile cache.
  for (const project of projects)
    run(project, `${LABRYS} check history.jsonl && ${LABRYS} test raft --runtime sim --time 5s`);
  for (const [name, measure] of Object.entries(ROWS).filter(([row]) => new RegExp(rows).test(row))) {
    const round = (): readonly (readonly number[])[] =>
      projects.map((project) => {
        // A run also writes a page of all earlier ones.
        rmSync(join(project, 'results'), { recursive: true, force: true });
        return [measure(project)].flat();
      });
    const figures = Array.from({ length: Number(rounds) }, round);
    const [old, now] = projects.map((_, i) =>
      figures[0]?.[i]
        ?.map((__, part) => figures.map((pair) => pair[i]?.[part] as number))
        .map((all) => `${median(all)} (${Math.min(...all)} to ${Math.max(...all)})`)
        .join(' / '),
    );
    console.log(`${name}: median ${old} at ${before}, ${now} now`);
  }
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
