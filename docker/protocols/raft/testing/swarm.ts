import {
  NotApplied,
  type Client,
  seeded,
  type Random,
  type Link,
  type Node,
  type SystemContext,
  type Settings,
  deadline,
} from '../../../../harness/index.ts';
import { kitClient, kitSystem } from '../../../../harness/kit/system.ts';
import { bugs, type Bug } from '../bugs.ts';
import type { StateMachineOperations } from '../../../../harness/kit/index.ts';
import protocol from '../raft.ts';
import { usualForm } from '../../../../harness/support/choose-form.ts';
import { notLinearizable, type RegisterOperation } from './zones.ts';

/**
 * The parameters of one simulated swarm test of Raft, in which each seed selects a different random subset of the
 * faults. This file has its own small driver and checker, so that Raft and the protocol kit are tested independently of
 * the harness.
 */
export interface Swarm {
  readonly seed: number;
  readonly bug?: Bug;
  readonly options?: Readonly<Record<string, string>>;
  readonly nodes?: number;
  readonly seconds?: number;
}

export interface SwarmResult {
  /** The reason why the registers were not linearizable, or `undefined` if they were. */
  readonly violation: string | undefined;
  /** The operations and faults, one per line. */
  readonly history: readonly string[];
  readonly ok: number;
}

type Registers = Pick<StateMachineOperations, 'read' | 'write'>;

// The system definition for Raft. A stub can stand in for the workload, because the client uses only the workload's
// name.
const system = kitSystem({
  name: 'raft',
  module: new URL('../raft.ts', import.meta.url),
  protocol,
  hasLeader: true,
  bugs,
  clients: [kitClient({ name: 'register' } as Parameters<typeof kitClient>[0])],
});

const KEYS = ['x', 'y', 'z'];
const DEADLINE_MS = 1_500;

export async function swarm({
  seed,
  bug,
  options = {},
  nodes: size = 3,
  seconds = 30,
}: Swarm): Promise<SwarmResult> {
  const settings: Settings = { options, bug, runtime: 'sim' };
  const sim = system.simulation?.(seed, settings) ?? unreachable();
  const { runtime, time } = sim;
  const random = seeded(seed).fork('swarm');
  const history: string[] = [];
  const byKey = new Map<string, RegisterOperation[]>(KEYS.map((key) => [key, []]));
  let clock = 0;
  let written = 0;
  let ok = 0;

  await sim.run(async () => {
    const names = Array.from({ length: size }, (_, i) => `n${i + 1}`);
    const stop = new AbortController();
    const context: SystemContext = { settings, time, signal: stop.signal };
    const { nodes, network } = await runtime.provision(
      { run: 'swarm', folder: '', nodes: names, ports: system.ports, recipe: unreachable, log: () => {} },
      stop.signal,
    );
    await system.setup?.(nodes, context);

    const operate = async (client: Client<Registers>, process: number, key: string, f: 'read' | 'write') => {
      using timeout = deadline(time, DEADLINE_MS);
      const call = {
        key,
        process,
        session: { id: process, token: undefined },
        answeredBy() {},
        form: usualForm,
        signal: timeout.signal,
      };
      const value = f === 'write' ? ++written : null;
      const called = clock++;
      try {
        const output = f === 'read' ? await client.read({ ...call, value: undefined }) : value;
        if (value !== null) await client.write({ ...call, value });
        byKey.get(key)?.push({ f, value: output, called, returned: clock++ });
        history.push(`${time.now()} ${process} ${f} ${key} ${output}`);
        ok++;
      } catch (error) {
        history.push(`${time.now()} ${process} ${f} ${key} ${value} ${String(error)}`);
        if (f === 'write' && !(error instanceof NotApplied))
          byKey.get(key)?.push({ f, value, called, returned: Infinity });
      }
    };
    const open = async (i: number): Promise<Client<Registers>> => {
      const node = nodes[i % size] ?? unreachable();
      const client = await system.clients[0]?.open({ node, nodes, process: i, settings, time });
      return client as unknown as Client<Registers>;
    };

    const end = time.now() + seconds * 1e9;
    const workers = Array.from({ length: 2 * size }, async (_, i) => {
      const workerRandom = random.fork(`lane ${i}`);
      const client = await open(i);
      while (time.now() < end) {
        await time.sleep(5 + workerRandom.below(60));
        await operate(client, i, workerRandom.pick(KEYS), workerRandom.below(2) ? 'read' : 'write');
      }
    });
    await Promise.all([...workers, injectFaults(random.fork('faults'), end)]);
    await network.setCuts([]);
    for (const node of nodes) await node.resume().then(() => node.start());
    await time.sleep(3_000);
    for (const i of nodes.keys()) for (const key of KEYS) await operate(await open(i), i, key, 'read');

    async function injectFaults(faultRandom: Random, until: number): Promise<void> {
      const cuts = new Set<Link>();
      const faults = faultRandom
        .shuffle(['cut', 'kill', 'pause'] as const)
        .slice(0, 1 + faultRandom.below(3));
      const [gapMs, longestMs] = [faultRandom.pick([300, 1000, 2500]), faultRandom.pick([200, 1500, 4000])];
      for (;;) {
        await time.sleep(gapMs * (0.3 + faultRandom.fraction() * 1.4));
        if (time.now() > until) return;
        const victims = faultRandom
          .shuffle(nodes)
          .slice(0, faultRandom.pick([1, 1, 1, (size >> 1) + 1, size]));
        const undo = await injectFault(faultRandom.pick(faults), victims);
        time.after(10 + faultRandom.fraction() * longestMs, () => void undo());
      }
      async function injectFault(
        fault: 'cut' | 'kill' | 'pause',
        victims: readonly Node[],
      ): Promise<() => Promise<void>> {
        history.push(`${time.now()} ${fault} ${victims.map(({ name }) => name).join(' ')}`);
        if (fault === 'cut') {
          const links = linksAround(victims, nodes, faultRandom.below(3));
          for (const link of links) cuts.add(link);
          await network.setCuts([...cuts]);
          return () => {
            for (const link of links) cuts.delete(link);
            return network.setCuts([...cuts]);
          };
        }
        for (const node of victims) await node[fault]();
        return async () => {
          for (const node of victims) await (fault === 'kill' ? node.start() : node.resume());
        };
      }
    }
  });
  const violation = [...byKey.values()].map(notLinearizable).find((why) => why !== undefined);
  return { violation, history, ok };
}

/**
 * Returns the links between `victims` and the other nodes. `ways` selects both directions (0), only the incoming links
 * (1) or only the outgoing links (2).
 */
function linksAround(victims: readonly Node[], all: readonly Node[], ways: number): readonly Link[] {
  const others = all.filter((node) => !victims.includes(node));
  return victims.flatMap(({ name: a }) =>
    others.flatMap(({ name: b }) => [
      ...(ways === 1 ? [] : [{ from: a, to: b }]),
      ...(ways === 2 ? [] : [{ from: b, to: a }]),
    ]),
  );
}

function unreachable(): never {
  throw new Error('not used in a simulation');
}
