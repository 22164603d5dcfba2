/// <reference types="node" preserve="true" />
import { basename, dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ClientBinding } from '../client.ts';
import { UsageError } from '../errors.ts';
import type { Node, Recipe } from '../runtime.ts';
import type { SystemContext, Leader, Membership, Roles, Settings, System, SystemOption } from '../system.ts';
import { usesImages } from '../settings.ts';
import { HttpClient } from '../support/http.ts';
import { deadline } from '../time.ts';
import { greet, messagesOf, reportsOf, statusOf } from './client.ts';
import { AT_MESSAGE, FAILPOINTS } from './failpoints.ts';
import { bundleFor, imageFor } from './image.ts';
import type { MakeNode, Messages, Protocol, ProtocolSettings } from './kit.ts';
import { FAILPOINT_FILE } from './real/failpoint.ts';
import type { NodeConfig } from './real/serve.ts';
import { simulate } from './sim/runtime.ts';

export { askOneNode, kitClient } from './client.ts';

/** A protocol built on the protocol kit, together with everything that the harness needs to know about it. */
export interface KitSystem<M extends Messages, Ops extends Messages> {
  readonly name: string;
  readonly about?: string;
  /**
   * The protocol's source file, such as `new URL('./raft.ts', import.meta.url)`. Its default export creates the nodes.
   */
  readonly module: URL;
  /** The default export of {@link module}. It is needed here because simulated nodes run in this process. */
  readonly protocol: Protocol<M, Ops>;
  /** The npm packages that the nodes import. */
  readonly nodePackages?: readonly string[];
  /** The number of nodes to use unless the test specifies one. The default is 3. */
  readonly size?: number;
  /** The minimum number of nodes that the protocol needs. */
  readonly minNodes?: NonNullable<System['minNodes']>;
  /** Whether the protocol elects a leader. If so, a run begins once a node reports the role `leader`. */
  readonly hasLeader?: boolean;
  /**
   * Set this if the protocol allows at most one leader per term. Two leaders in the same term then count as a
   * violation. The term is taken from the {@link Status} that each node reports.
   */
  readonly oneLeaderPerTerm?: true;
  /** Set this if the leader never changes. See {@link System.fixedLeader}. */
  readonly fixedLeader?: true;
  /**
   * Additional roles that faults can target, besides the leader. Each entry maps a role's name on the command line to
   * the role that nodes report.
   */
  readonly roles?: Readonly<Record<string, string>>;
  /** How members are added and removed, if the protocol supports it. */
  readonly membership?: Membership;
  readonly clients: readonly ClientBinding[];
  /** The consistency guarantees that the protocol provides. See {@link System.promises}. */
  readonly promises?: NonNullable<System['promises']>;
  readonly swarmWorkloads?: NonNullable<System['swarmWorkloads']>;
  readonly intolerantOf?: NonNullable<System['intolerantOf']>;
  readonly tolerates?: System['tolerates'];
  /** The failures under which a majority keeps serving. See {@link System.progress}. */
  readonly progress?: System['progress'];
  readonly limits?: NonNullable<System['limits']>;
  /** The errors that are normal even without a fault. See {@link System.expectedErrors}. */
  readonly expectedErrors?: System['expectedErrors'];
  /** The protocol's known problems. See {@link System.known}. */
  readonly known?: System['known'];
  /** Workload options to use with this protocol. They are needed if its clients support only part of a workload. */
  readonly workloads?: NonNullable<System['workloads']>;
  /** See {@link System.specification}. A node records an event with `host.log(JSON.stringify(event))`. */
  readonly specification?: NonNullable<System['specification']>;
  readonly options?: Readonly<Record<string, SystemOption>>;
  readonly bugs?: Readonly<Record<string, string>>;
}

/** How long to wait for a node to respond to a status request, in ms. */
const STATUS_MS = 500;
/**
 * How long to wait for the first leader, in seconds. This is much longer than any election, but shorter than the time
 * limit for setup.
 */
const ELECTION_S = 20;
const MAIN = fileURLToPath(new URL('./main.ts', import.meta.url));

/** Creates a {@link System} from a protocol built on the protocol kit. */
export function kitSystem<M extends Messages, Ops extends Messages>(kit: KitSystem<M, Ops>): System {
  const module = fileURLToPath(kit.module);
  // Only nodes of this protocol exchange these messages, so their types do not matter here.
  const protocol = kit.protocol as unknown as Protocol;
  /** Report any error from `protocol` as a usage error, because at this stage it only validates its options. */
  const make = ({ options, bug }: Settings): MakeNode<Messages, Messages> => {
    try {
      return protocol({ options, bug });
    } catch (error) {
      throw new UsageError(`${kit.name}: ${(error as Error).message}`, { cause: error });
    }
  };
  const system: System = {
    name: kit.name,
    about: kit.about,
    size: kit.size ?? 3,
    minNodes(settings) {
      make(settings); // Reject invalid options before the run starts, on every runtime.
      return kit.minNodes?.(settings) ?? 1;
    },
    ports: { client: 7001, peer: 7000 },
    options: kit.options ?? {},
    bugs: kit.bugs ?? {},
    clients: kit.clients,

    recipe(self, members, settings) {
      const config: NodeConfig & ProtocolSettings = {
        id: self.name,
        members: Object.fromEntries(members.map((member) => [member.name, member.address('peer')])),
        client: self.address('client'),
        folder: self.data,
        options: settings.options,
        bug: settings.bug,
      };
      const json = JSON.stringify(config);
      if (settings.runtime === 'ssh') {
        const { command, files } = bundleFor(module, kit.nodePackages);
        return { command: [...command.map((word) => `${self.uploadDir}/${word}`), json], upload: files };
      }
      if (!usesImages(settings.runtime)) return { command: [process.execPath, MAIN, module, json] };
      const { command, image, build } = imageFor(kit.name, module, kit.nodePackages);
      return { command: [...command, json], image, build };
    },

    async ready(node, { settings, time, signal }) {
      using timeout = deadline(time, STATUS_MS, signal);
      await greet(node, settings, timeout.signal);
    },

    // Messages are fetched only from real nodes, because the simulation records all messages itself.
    messages: (node, cursor, { signal }) => messagesOf(node, cursor, signal),
    async reports(node, cursor, { signal }) {
      const { events, ...batch } = await reportsOf(node, cursor, signal);
      return {
        ...batch,
        events: kit.oneLeaderPerTerm ? events : events.filter((event) => !('leaderOf' in event)),
      };
    },
    failpoints: {
      names: FAILPOINTS,
      atMessage: AT_MESSAGE,
      arm: async (node, failpoint, { signal }) => {
        if (node.ask) return void (await node.ask(-1, 'failpoint', '', failpoint, { signal }));
        if (node.write === undefined) throw new Error(`files cannot be written to ${node.name}`);
        await node.write({ [FAILPOINT_FILE]: failpoint });
      },
    },

    simulation: (seed, settings) => simulate(seed, make(settings)),
    workloads: kit.workloads,
    promises: kit.promises,
    swarmWorkloads: kit.swarmWorkloads,
    intolerantOf: kit.intolerantOf,
    // Node itself aborts, often without a message, if it cannot allocate memory or start a thread.
    failStops: [/^SIG(ABRT|TRAP)\b/],
    tolerates: kit.tolerates,
    progress: kit.progress,
    limits: kit.limits,
    expectedErrors: kit.expectedErrors,
    known: kit.known,
    specification: kit.specification,
    ...(kit.roles && { roles: rolesFrom(kit.roles) }),
    membership: kit.membership,
    ...(kit.fixedLeader && { fixedLeader: true }),
  };
  return kit.hasLeader ? { ...system, leaders: reportedLeaders, setup: waitForLeader } : system;
}

/**
 * Returns a recipe (the description of how to start a node) that runs a Node.js program. For containers, it builds an
 * image that contains the running Node binary, the program's directory, and any other files that the program imports by
 * relative paths. The image also contains the given npm packages and their dependencies.
 *
 * @param program the program's file, such as `new URL('./worker.ts', import.meta.url)`
 * @param packages the names of npm packages, each with an optional version as in `pg@8`
 */
export function nodeProgram(
  program: URL,
  args: readonly string[],
  { runtime }: Settings,
  packages: readonly string[] = [],
): Recipe {
  const file = fileURLToPath(program);
  if (!usesImages(runtime)) return { command: [process.execPath, file, ...args] };
  const names = packages.map((name) => name.replace(/@\d+$/, ''));
  const { command, image, build } = imageFor(basename(dirname(file)), file, names);
  // Drop the second argument, which is the protocol kit's own entry point.
  return { command: [...command.toSpliced(1, 1), ...args], image, build };
}

function rolesFrom(roles: Readonly<Record<string, string>>): Roles {
  return {
    names: Object.keys(roles),
    async of(node, { time, signal }) {
      using timeout = deadline(time, STATUS_MS, signal);
      const { role } = await statusOf(node, timeout.signal);
      return Object.keys(roles).find((name) => roles[name] === role);
    },
  };
}

/** Returns the nodes that report the role `leader`. Several nodes may do so at the same time. */
async function reportedLeaders(
  nodes: readonly Node[],
  { time, signal }: SystemContext,
  http?: HttpClient,
): Promise<readonly Leader[]> {
  using timeout = deadline(time, STATUS_MS, signal);
  const statuses = await Promise.allSettled(
    nodes.map(async (node) => ({ node: node.name, ...(await statusOf(node, timeout.signal, http)) })),
  );
  return statuses
    .filter((result) => result.status === 'fulfilled')
    .filter(({ value }) => value.role === 'leader')
    .map(({ value: { node, term } }): Leader => (term === undefined ? { node } : { node, term }));
}

/**
 * Waits until a node reports that it is the leader. If none does within {@link ELECTION_S}, the run goes ahead anyway,
 * and the verdict reflects whatever the clients then see.
 */
async function waitForLeader(nodes: readonly Node[], context: SystemContext): Promise<void> {
  const end = context.time.now() + ELECTION_S * 1e9;
  // Poll large clusters less often. When many nodes share one machine, polling would take CPU time away from the
  // election.
  const pollMs = nodes.length > 10 ? 10 * nodes.length : 20;
  await using http = new HttpClient();
  while ((await reportedLeaders(nodes, context, http)).length === 0 && context.time.now() < end)
    await context.time.sleep(pollMs, context.signal);
}
