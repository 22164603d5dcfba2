/** The checks that every container engine must pass. Each of them rejects with an explanation if it fails. */
import { execa } from 'execa';
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { poll } from '../../harness/provision/processes.ts';
import type { Place } from './engines.ts';

const LABRYS = ['node', 'harness/cli/bin.js'];
const FAULTS = ['partition', 'kill', 'pause', 'clock', 'power-failure'];
const FIXTURE = 'test/platforms/fixture';

/** The fields of a line of history.jsonl that the checks read. */
interface Line {
  readonly type: string;
  readonly f?: string;
  readonly node?: string;
  readonly error?: string;
  readonly name?: string;
  readonly details?: { readonly fault?: string; readonly evidence?: { readonly outcome: string } };
}

let runs = 0;

/** Runs Labrys' commands in one place. `folder` is the path of the place's results directory on this machine. */
class Labrys {
  readonly #place: Place;
  readonly #folder: string;

  constructor(place: Place, folder: string) {
    this.#place = place;
    this.#folder = folder;
  }

  start(words: readonly string[]) {
    const [program = '', ...rest] = this.#place.enter;
    return execa(program, [...rest, ...words], { all: true, reject: false });
  }

  /** Runs `labrys test`, checks its exit code and that it left nothing behind, and returns its history. */
  async test(line: string, code = 0): Promise<readonly Line[]> {
    const name = `run-${++runs}`;
    const words = ['test', ...line.split(' '), '--seed', '1', '--results', `${this.#place.results}/${name}`];
    const running = this.start([...LABRYS, ...words]);
    running.stdin.end();
    const { exitCode, all } = await running;
    assert.equal(exitCode, code, `\`labrys test ${line}\` exited with ${exitCode}:\n${all.slice(-3000)}`);
    assert.deepEqual(await this.clean(name), { removed: [], failed: [], kept: [] });
    const [history = ''] = globSync(join(this.#folder, name, '2*/history.jsonl'));
    const lines = readFileSync(history, 'utf8').trim().split('\n');
    return lines.map((text) => JSON.parse(text) as Line);
  }

  /** Runs a test with every kind of fault, and checks that it passes and that a probe confirmed each kind. */
  async testWithFaults(line: string, faults = FAULTS): Promise<readonly Line[]> {
    const history = await this.test(
      `${line} --nemesis ${faults.join(',')} --nemesis-interval 2s --quorum always`,
    );
    const confirmed = history.flatMap(({ name, details }) =>
      name === 'fault' && details?.evidence?.outcome === 'confirmed' ? [details.fault] : [],
    );
    assert.deepEqual(new Set(confirmed), new Set(faults.map((fault) => fault.replace(/:.*/, ''))));
    return history;
  }

  /** Runs `labrys clean` for the only run in a results directory. */
  async clean(name: string): Promise<Readonly<Record<'removed' | 'failed' | 'kept', readonly string[]>>> {
    const [run = ''] = globSync('2*', { cwd: join(this.#folder, name) });
    const running = this.start([
      ...LABRYS,
      'clean',
      run,
      '--json',
      '--results',
      `${this.#place.results}/${name}`,
    ]);
    running.stdin.end();
    return JSON.parse((await running).stdout) as never;
  }

  /** Starts a long test, and returns a function that kills it with SIGKILL once its load has begun. */
  async startTest(name: string, line: string): Promise<() => Promise<unknown>> {
    const words = [
      'test',
      ...line.split(' '),
      '--time',
      '10m',
      '--results',
      `${this.#place.results}/${name}`,
    ];
    const running = this.start(['sh', '-c', '"$@" & read _; kill -9 $!', 'sh', ...LABRYS, ...words]);
    let output = '';
    running.all.on('data', (chunk) => (output += String(chunk)));
    const kill = () => (running.stdin.end(), running);
    if (await poll(async () => / main /.test(output), 300_000, 100)) return kill;
    await kill();
    return assert.fail(`the load did not begin:\n${output}`);
  }
}

const checks = {
  'system files': (labrys) => labrys.testWithFaults('raft --runtime docker --time 30s --rate 50'),
  'Compose files': (labrys) =>
    labrys.testWithFaults('examples/compose/compose.yml --client redis --time 30s --rate 50'),
  applications: (labrys) => labrys.testWithFaults('examples/shop/system.ts --time 30s'),
  async jobs(labrys) {
    // While the store restarts, no client can connect, so some faults may not overlap any operation.
    const history = await labrys.testWithFaults(
      'pg-boss --runtime docker --time 30s --rate 10 --with order=none --evidence basic',
    );
    assert.deepEqual(workersIn(history), new Set(['worker1', 'worker2']));
  },
  /** The store refuses to start unless every kind of mount has arrived intact. */
  async 'mounts and refusals'(labrys) {
    const line = `${FIXTURE}/compose.ts -w orders --time 8s --rate 30`;
    const history = await labrys.testWithFaults(line, ['power-failure:@store']);
    const count = (pattern: RegExp): number =>
      history.filter(({ type, f, error = '' }) => f === 'order' && pattern.test(`${type} ${error}`)).length;
    const [refused, unknown] = [count(/^fail .*ECONNREFUSED/), count(/^info /)];
    assert.ok(refused > unknown, `${refused} orders were refused, and ${unknown} have an unknown outcome`);
  },
  async 'workers’ names'(labrys) {
    const history = await labrys.test(`${FIXTURE}/compose.ts -w jobs --time 3s --rate 20`);
    assert.deepEqual(workersIn(history), new Set(['worker-1', 'worker-2']));
  },
  'a violation': (labrys) =>
    labrys.test(
      `${FIXTURE}/compose.ts -w orders --time 8s --rate 30 --nemesis power-failure:@store --nemesis-interval 3s --option SYNC=no`,
      1,
    ),
  BuildKit: (labrys) => labrys.test(`${FIXTURE}/image.ts --runtime docker --time 2s --rate 100`),
  async '`labrys clean`'(labrys) {
    const name = `run-${++runs}`;
    const kill = await labrys.startTest(name, `${FIXTURE}/compose.ts -w orders`);
    const during = labrys.clean(name);
    await during.then(kill, kill);
    assert.deepEqual((await during).removed, []);
    // A run in another container counts as in progress until its agent has noticed the end and exited.
    const removed: string[] = [];
    const isClean = async (): Promise<boolean> => {
      const after = await labrys.clean(name);
      assert.deepEqual(after.failed, []);
      removed.push(...after.removed);
      return after.kept.length + after.removed.length === 0;
    };
    assert.ok(await poll(isClean, 60_000), 'something was left');
    assert.deepEqual(
      new Set(removed.map((what) => what.split(' ')[0])),
      new Set(['container', 'network', 'volume']),
    );
  },
} satisfies Record<string, (labrys: Labrys) => Promise<unknown>>;

const workersIn = (history: readonly Line[]): ReadonlySet<string | undefined> =>
  new Set(history.flatMap(({ type, f, node }) => (type === 'invoke' && f === 'attempt' ? [node] : [])));

export type EngineCheck = keyof typeof checks;
export const engineChecks = Object.keys(checks) as readonly EngineCheck[];

/** Runs one check. `folder` is the directory that was passed to {@link Platform.open}. */
export async function checkEngine(check: EngineCheck, place: Place, folder: string): Promise<void> {
  await checks[check](new Labrys(place, folder));
}
