import { readJsonl, type Key } from 'knossos-js';
import { expect, test } from 'vitest';
import { clientFor, NotApplied } from '../client.ts';
import { createPlan } from '../plan/create-plan.ts';
import { memoryRecorder } from '../record/recorder.ts';
import type { System } from '../system.ts';
import { traitsOf } from '../traits.ts';
import type { AnyWorkload } from '../workload.ts';
import { drive } from './drive.ts';
import { anyRegisters, registerCluster, registers } from './testing/register-cluster.ts';
import { virtualTime } from './testing/virtual-time.ts';

interface World {
  /** Whether a server answers a read at this time, in seconds. The main phase ends at 2 s. */
  readonly answers?: (server: string, key: Key | undefined, seconds: number) => boolean;
  /** If given, each client sends everything to the first of the nodes that led when it was opened. */
  readonly leaders?: (seconds: number) => readonly string[];
  readonly final?: AnyWorkload['final'];
  readonly clients?: number;
}

/** Run the workload on x0, x1 and x2. Returns the final reads that succeeded, as `key at server`, and what remains open. */
async function ending({ answers = () => true, leaders, final = anyRegisters.final, clients = 3 }: World) {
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
  let isFinal = false;
  const system: System = {
    ...world.system,
    leaders:
      leaders &&
      (async ([node]) => (node && leaders(seconds()).includes(node.name) ? [{ node: node.name }] : [])),
    clients: [
      clientFor(registers, ({ node, nodes }) => {
        const server = nodes.find(({ name }) => name === leaders?.(seconds())[0]) ?? node;
        server.address('store');
        return {
          write: () => time.sleep(1),
          async read({ key }) {
            await time.sleep(1);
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
      workload: { ...anyRegisters, final: (...given) => ((isFinal = true), final?.(...given) ?? []) },
      traits: traitsOf('sim', {}),
      faults: [],
      cluster: world.cluster,
      time,
      recorder,
      log: () => {},
      signal: new AbortController().signal,
    }),
  );
  expect(summary.failure).toBeUndefined();
  const open = readJsonl(recorder.text()).marks.filter(({ what }) => what === 'end state');
  return { read: [...read].toSorted(), open: open.map(({ details }) => details?.['reason']), ...summary };
}

const allAt = (server: string): string[] => ['x0', 'x1', 'x2'].map((key) => `${key} at ${server}`);
const keysOf = (read: readonly string[]): string[] => [...new Set(read.map((one) => one.slice(0, 2)))];

test.each([1, 2, 3])(
  'with %i clients, failed final reads reach the only node that answers',
  async (clients) => {
    expect((await ending({ answers: (server) => server === 'n3', clients })).read).toEqual(allAt('n3'));
  },
);

test('a final read is repeated until a slow system answers, and given up if it never does', async () => {
  const slow = await ending({ answers: (_, key, seconds) => key !== 'x1' || seconds > 17 });
  expect(keysOf(slow.read)).toEqual(['x0', 'x1', 'x2']);
  const broken = await ending({ answers: (_, key) => key !== 'x1' });
  expect(keysOf(broken.read)).toEqual(['x0', 'x2']);
  expect(broken.seconds).toBeLessThan(25);
});

test('keys that the final phase leaves out are read like the others', async () => {
  expect(keysOf((await ending({ final: () => [{ f: 'read', key: 'x1', value: undefined }] })).read)).toEqual([
    'x0',
    'x1',
    'x2',
  ]);
});

test('the final reads wait until a former leader has stepped down, and reach its successor', async () => {
  const { read, open } = await ending({ leaders: (s) => (s < 1 ? ['n1'] : s < 15 ? ['n1', 'n2'] : ['n2']) });
  expect(read).toEqual([...allAt('n1'), ...allAt('n2')].toSorted());
  expect(open).toEqual([]);
});

test('two leaders in the end leave the result open, unless the system has had several from the start', async () => {
  expect((await ending({ leaders: (s) => (s < 1 ? ['n1'] : ['n1', 'n2']) })).open).toEqual([
    'n1 and n2 still lead at the same time after 30 s without a fault, so it is not known whose data will remain',
  ]);
  const sharded = await ending({ leaders: () => ['n1', 'n2'] });
  expect(sharded.open).toEqual([]);
  expect(sharded.seconds).toBeLessThan(3);
});

test('a new leader must answer for each key, unless leaders never answer reads', async () => {
  const leaders = (seconds: number): string[] => (seconds < 1 ? ['n1'] : ['n2']);
  expect((await ending({ leaders, answers: (server, key) => server === 'n1' || key === 'x0' })).open).toEqual(
    ['n2 leads in the end, and answered no read of 2 keys, so lost data would not be seen'],
  );
  const atReplicas = await ending({ leaders, answers: (server, _, s) => !leaders(s).includes(server) });
  expect(atReplicas).toMatchObject({ read: allAt('n1'), open: [] });
});
