import { readJsonl, type Key } from 'knossos-js';
import { expect, test } from 'vitest';
import { clientFor, NotApplied } from '../../client.ts';
import { createPlan } from '../../plan/create-plan.ts';
import { memoryRecorder } from '../../record/recorder.ts';
import type { System } from '../../system.ts';
import { traitsOf } from '../../traits.ts';
import type { AnyWorkload } from '../../workload.ts';
import { drive } from '../drive.ts';
import { anyRegisters, registerCluster, registers } from '../testing/register-cluster.ts';
import { virtualTime } from '../testing/virtual-time.ts';

interface World {
  /** Decides whether a server responds to a read at the given time, in seconds. The main phase ends at 2 s. */
  readonly answers?: (server: string, key: Key | undefined, seconds: number) => boolean;
  /**
   * Returns the leaders at a given time. If this function is provided, each client looks up the leaders once, when it
   * is opened, and sends all its requests to the first of them.
   */
  readonly leaders?: (seconds: number) => readonly string[];
  /** True if a final read fails whenever it overlaps another one at its server. */
  readonly isFragile?: true;
  readonly limits?: System['limits'];
  readonly workload?: Partial<AnyWorkload>;
  readonly clients?: number;
}

/**
 * Runs the workload on the keys x0, x1 and x2. Returns the final reads that succeeded, in the form `key at server`, and
 * the reads that are still outstanding.
 */
async function ending({ answers = () => true, leaders, isFragile, limits, workload, clients = 3 }: World) {
  const time = virtualTime();
  const seconds = (): number => time.now() / 1e9;
  const plan = createPlan({
    now: new Date(0),
    seed: 1,
    system: { specifier: 'store', name: 'store' },
    options: {},
    workload: { name: 'register', options: {}, finalWaitMs: 0 },
    runtime: 'sim',
    faults: [],
    hasLeader: true,
    time: 2000,
    reproduce: 'again',
    versions: {},
  });
  const world = registerCluster(time, plan.nodes, 1);
  const recorder = memoryRecorder(time);
  const read = new Set<string>();
  const written = new Set<Key | undefined>();
  const running = new Set<{ readonly server: string; isDisturbed: boolean }>();
  let isFinal = false;
  const system: System = {
    ...world.system,
    limits,
    leaders:
      leaders &&
      (async ([node]) => (node && leaders(seconds()).includes(node.name) ? [{ node: node.name }] : [])),
    clients: [
      clientFor(registers, ({ node, nodes }) => {
        const server = nodes.find(({ name }) => name === leaders?.(seconds())[0]) ?? node;
        server.address('store');
        return {
          async write({ key }) {
            if (isFinal) written.add(key);
            await time.sleep(1);
          },
          async read({ key }) {
            const call = { server: server.name, isDisturbed: false };
            for (const other of running)
              if (other.server === call.server) other.isDisturbed = call.isDisturbed = true;
            running.add(call);
            await time.sleep(isFragile && isFinal ? 200 : 1);
            running.delete(call);
            if (isFragile && isFinal && call.isDisturbed) throw new NotApplied('too busy');
            if (!answers(server.name, key, seconds())) throw new NotApplied('not here');
            if (isFinal) read.add(`${key} at ${server.name}`);
            return null;
          },
        };
      }),
    ],
  };
  const summary = await time.run(() =>
    drive({
      plan: { ...plan, clients },
      system,
      settings: { options: {}, bug: undefined, runtime: 'sim' },
      workload: { ...anyRegisters, ...workload },
      traits: traitsOf('sim', {}),
      faults: [],
      cluster: world.cluster,
      time,
      recorder: {
        ...recorder,
        annotate: (...annotation) => (
          (isFinal ||= annotation[1] === 'final'),
          recorder.annotate(...annotation)
        ),
      },
      log: () => {},
      signal: new AbortController().signal,
    }),
  );
  expect(summary.failure).toBeUndefined();
  const { marks: annotations } = readJsonl(recorder.text());
  return {
    read: [...read].toSorted(),
    written: [...written].map(String).toSorted(),
    open: annotations.flatMap(({ what, details }) => (what === 'end state' ? details?.['reason'] : [])),
    violations: annotations.flatMap(({ name, what }) => (name === 'violation' ? what : [])),
    ...summary,
  };
}

const allAt = (server: string): string[] => ['x0', 'x1', 'x2'].map((key) => `${key} at ${server}`);
const keysOf = (read: readonly string[]): string[] => [...new Set(read.map((one) => one.slice(0, 2)))];

test.each([1, 2, 3])(
  'with %i clients, failed final reads reach the only node that responds',
  async (clients) => {
    expect((await ending({ answers: (server) => server === 'n3', clients })).read).toEqual(allAt('n3'));
  },
);

test('a final read is repeated until a slow system responds, and given up if it never does', async () => {
  const slow = await ending({ answers: (_, key, seconds) => key !== 'x1' || seconds > 17 });
  expect(keysOf(slow.read)).toEqual(['x0', 'x1', 'x2']);
  const broken = await ending({ answers: (_, key) => key !== 'x1' });
  expect(keysOf(broken.read)).toEqual(['x0', 'x2']);
  expect(broken.seconds).toBeLessThan(25);
});

test('keys that the final phase leaves out are read like the others', async () => {
  const { read } = await ending({ workload: { final: () => [{ f: 'read', key: 'x1', value: undefined }] } });
  expect(keysOf(read)).toEqual(['x0', 'x1', 'x2']);
});

test('a workload without final operations has its reads repeated at every node', async () => {
  const { read, written } = await ending({ workload: { final: undefined } });
  expect(read).toEqual(['n1', 'n2', 'n3'].flatMap(allAt).toSorted());
  expect(written).toEqual([]);
});

test('if such a workload has no reads, it goes on until it has used each key', async () => {
  const main: AnyWorkload['main'] = (_, random) => ({
    next: () => ({ f: 'write', key: `x${random.below(3)}`, value: 1 }),
  });
  const { written, seconds } = await ending({ workload: { main, final: undefined } });
  expect(written).toEqual(['x0', 'x1', 'x2']);
  expect(seconds).toBeLessThan(3);
});

test('the final reads wait until a former leader has stepped down, and reach its successor', async () => {
  const { read, open } = await ending({ leaders: (s) => (s < 1 ? ['n1'] : s < 15 ? ['n1', 'n2'] : ['n2']) });
  expect(read).toEqual([...allAt('n1'), ...allAt('n2')].toSorted());
  expect(open).toEqual([]);
});

test('two leaders in the end leave the result open, unless the system has had several from the start', async () => {
  expect((await ending({ leaders: (s) => (s < 1 ? ['n1'] : ['n1', 'n2']) })).open).toEqual([
    'n1 and n2 are still leaders at the same time after 30 s without a fault, so it is unclear whose data will survive',
  ]);
  const sharded = await ending({ leaders: () => ['n1', 'n2'] });
  expect(sharded.open).toEqual([]);
  expect(sharded.seconds).toBeLessThan(3);
});

test('a system with several leaders must not end with more of them, unless its limits allow that', async () => {
  const leaders = (seconds: number): string[] => (seconds < 1 ? ['n1', 'n2'] : ['n1', 'n2', 'n3']);
  expect((await ending({ leaders })).open).toEqual([
    expect.stringMatching(/^n1, n2 and n3 are still leaders .* `limits: { leaders: 'any' }`$/),
  ]);
  expect(await ending({ leaders, limits: { leaders: 'any' } })).toMatchObject({ open: [], violations: [] });
});

test('more leaders than the system’s own limit are a violation, also from the start', async () => {
  expect((await ending({ leaders: () => ['n1', 'n2'], limits: { leaders: 1 } })).violations).toEqual([
    'n1 and n2 are still leaders at the same time after 30 s without a fault, and the system’s limit is 1',
  ]);
});

test('a new one of several leaders is asked for every key, and need not have them all', async () => {
  const { read, open } = await ending({
    leaders: (seconds) => (seconds < 1 ? ['n1', 'n2'] : ['n3', 'n2']),
    answers: (server, key) => server !== 'n3' || key !== 'x0',
  });
  expect(read).toEqual([...allAt('n1'), 'x1 at n3', 'x2 at n3'].toSorted());
  expect(open).toEqual([]);
});

test('a new leader must answer for each key, unless leaders never answer reads', async () => {
  const leaders = (seconds: number): string[] => (seconds < 1 ? ['n1'] : ['n2']);
  expect((await ending({ leaders, answers: (server, key) => server === 'n1' || key === 'x0' })).open).toEqual(
    ['n2 is the leader at the end but did not serve any read of 2 keys, so lost data would go unnoticed'],
  );
  const atReplicas = await ending({ leaders, answers: (server, _, s) => !leaders(s).includes(server) });
  expect(atReplicas).toMatchObject({ read: allAt('n1'), open: [] });
});

test('reads that fail because they are concurrent are repeated one at a time', async () => {
  const leaders = (seconds: number) => [seconds < 1 ? 'n1' : 'n2'];
  const { read } = await ending({ isFragile: true, leaders, clients: 9 });
  expect(read).toEqual(expect.arrayContaining(allAt('n2')));
});
