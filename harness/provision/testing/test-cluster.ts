import { mkdtempSync, rmSync } from 'node:fs';
import { usualForm } from '../../support/choose-form.ts';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Operations } from 'knossos-js';
import { afterAll, beforeAll, beforeEach } from 'vitest';
import type {
  Client,
  Cluster,
  SystemContext,
  Leader,
  Node,
  Runtime,
  Settings,
  System,
  Workload,
} from '../../index.ts';
import { formsOf } from '../../system.ts';
import { realTime } from '../../support/time-real.ts';

type Options = Settings['options'];

let clusters = 0;

/** A cluster of real nodes that the tests of one suite share. */
export interface RealTestCluster {
  node(name: string): Node;
  readonly nodes: readonly Node[];
  readonly system: System;
  /** The workload for which the system was set up, with all of its forms, if any. */
  readonly workload: string | undefined;
  context(): SystemContext;
  leaders(): Promise<readonly Leader[]>;
  /** Waits until there is exactly one leader, and returns it. */
  leader(): Promise<Leader>;
  /** Partitions the network into the given groups of nodes. */
  partition(...groups: readonly (readonly string[])[]): Promise<void>;
  heal(): Promise<void>;
  waitUntilReady(node: Node): Promise<void>;
  openClient<Ops extends Operations, O>(
    workload: Workload<Ops, O>,
    name: string,
    options?: Options,
  ): Promise<Required<Client<Ops>>>;
}

/**
 * Sets up a cluster for a test suite, and must be called inside `describe`. The nodes are provisioned before the first
 * test, healed and restarted before each test, and disposed of after the last test.
 */
export function testCluster(
  system: System,
  runtime: Runtime,
  {
    size = system.size ?? 3,
    options = {},
    failingDisks = false,
    workload,
  }: {
    readonly workload?: string;
    readonly size?: number;
    readonly options?: Options;
    readonly failingDisks?: boolean;
  } = {},
): RealTestCluster {
  const time = realTime();
  const names = Array.from({ length: size }, (_, i) => `n${i + 1}`);
  const defaults = Object.fromEntries(
    Object.entries(system.options ?? {}).map(([name, option]) => [name, option.default]),
  );
  const settingsOf = (overrides: Options): Settings => ({
    options: { ...defaults, ...options, ...overrides },
    bug: undefined,
    runtime: runtime.name,
    ...(workload && { forms: formsOf(system, { ...defaults, ...options }, workload) }),
  });
  const settings = settingsOf({});
  const context = (): SystemContext => ({ settings, time, signal: new AbortController().signal });
  let folder: string;
  let cluster: Cluster;
  const clients: Partial<AsyncDisposable>[] = [];
  let processes = 0;

  const self: RealTestCluster = {
    node: (name) => cluster.nodes.find((node) => node.name === name) as Node,
    get nodes() {
      return cluster.nodes;
    },
    system,
    workload,
    context,
    leaders: async () => (await system.leaders?.(cluster.nodes, context())) ?? [],
    leader: () =>
      until(async () => {
        const [first, ...others] = await self.leaders();
        return others.length === 0 && first;
      }),
    partition: (...groups) =>
      cluster.network.setCuts(
        groups.flatMap((group) =>
          groups
            .filter((other) => other !== group)
            .flatMap((other) => group.flatMap((from) => other.map((to) => ({ from, to })))),
        ),
      ),
    heal: () => cluster.network.setCuts([]),
    async waitUntilReady(node) {
      await until(
        () =>
          system.ready(node, context()).then(
            () => true,
            () => false,
          ),
        system.readySeconds,
      );
    },
    async openClient({ name: wanted }, name, overrides) {
      const binding = system.clients.find((one) => one.workload === wanted);
      if (binding === undefined) throw new Error(`${system.name} has no client for ${wanted}`);
      const client = await binding.open({
        node: self.node(name),
        nodes: cluster.nodes,
        process: processes++,
        settings: overrides ? settingsOf(overrides) : settings,
        time,
      });
      clients.push(client);
      // The cast is safe because `binding` was looked up by the workload's name.
      return client as never;
    },
  };
  const restore = async (): Promise<void> => {
    await self.heal();
    await Promise.all(cluster.nodes.map((node) => node.resume()));
    await Promise.all(cluster.nodes.map((node) => node.start()));
    await Promise.all(cluster.nodes.map(untilStarted));
  };
  /** Waits until a node is ready. Some servers exit if their peers start late, so a node may be started three times. */
  const untilStarted = async (node: Node): Promise<void> => {
    let [starts, problem] = [1, ''];
    const isReady = async (): Promise<boolean> => {
      try {
        await system.ready(node, context());
        return true;
      } catch (error) {
        problem = String(error);
        if ((await node.state()) === 'dead' && starts++ < 3) await node.start();
        return false;
      }
    };
    await until(isReady, system.readySeconds).catch(async (cause: unknown) => {
      throw new Error(`${node.name} is ${await node.state()}, and not ready: ${problem}`, { cause });
    });
  };

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), `labrys-${system.name}-`));
    cluster = await runtime.provision(
      {
        run: `${system.name}-live-${process.pid}-${++clusters}`,
        folder,
        nodes: names,
        ports: system.ports,
        failingDisks,
        recipe: (self, members) => system.recipe(self, members, settings),
        log: () => undefined,
      },
      new AbortController().signal,
    );
    await restore();
    await system.setup?.(cluster.nodes, context(), workload);
  }, 400_000);
  beforeEach(restore);
  afterAll(async () => {
    for (const client of clients) await client[Symbol.asyncDispose]?.();
    await cluster?.[Symbol.asyncDispose]();
    if (folder !== undefined) rmSync(folder, { recursive: true });
  });
  return self;
}

/** Builds the argument for calling a client's operation directly. */
export function invocation<Value = undefined>(key: string, value?: Value, timeoutMs = 5_000) {
  return {
    key,
    value: value as Value,
    process: 0,
    session: { id: 0, token: undefined as unknown },
    answeredBy() {},
    form: usualForm,
    signal: AbortSignal.timeout(timeoutMs),
  };
}

/**
 * Calls `poll` repeatedly until it returns something other than `undefined` or `false`. Throws if that does not happen
 * within `seconds`.
 */
export async function until<T>(poll: () => Promise<T | undefined | false>, seconds = 30): Promise<T> {
  const end = performance.now() + seconds * 1000;
  while (performance.now() < end) {
    const result = await poll();
    if (result !== undefined && result !== false) return result;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error(`the condition did not become true within ${seconds} s`);
}
