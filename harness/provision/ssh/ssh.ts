import { once } from 'node:events';
import { isIPv4, isIPv6 } from 'node:net';
import { text } from 'node:stream/consumers';
import type { SshConfig } from '../../config.ts';
import { EnvironmentError, UsageError } from '../../errors.ts';
import { CLIENTS, type ClusterSpec, type Diagnosis, type Recipe, type Runtime } from '../../runtime.ts';
import { readCopiedFiles } from '../archive/copied-files.ts';
import { eachOf, sandboxRuntime, type FindSandboxes } from '../cluster.ts';
import { ipv4First, type Endpoint } from '../network.ts';
import { nodeFolder, recordOutput } from '../output.ts';
import type { Sandbox } from '../sandbox.ts';
import { enterContainer } from '../processes.ts';
import { registerRun, type RegisteredRun } from '../run-registry.ts';
import { diagnosis, reasonsFrom, tryCapabilities } from '../try-capabilities.ts';
import { clientSides, type ClientSide } from './clients.ts';
import { SshMachine } from './connection/machine.ts';
import { hostsOf, type ResolvedHost } from './host/host.ts';
import { packGzip } from './pack.ts';
import { MachineInUse, openSession, type SshSession } from './session.ts';
import { gatherFacts } from './machine-facts.ts';
import { INHERITED_VARIABLES } from '../../support/node-variables.ts';

/**
 * Returns a runtime that runs nodes on machines reached over SSH, with one node per machine. It uses only the machines
 * that the configuration lists.
 *
 *     harness ── ssh ──► agent.pl (root, in the background), hold.pl ─► the node’s processes
 *        │ clients
 *        └─────────────► the node’s ports
 *
 * agent.pl and hold.pl survive a lost connection, but they do not outlive the harness. After 20 s without a request,
 * the agent exits and the machine is restored.
 */
export function sshRuntime(config: SshConfig): Runtime {
  // When any capability is first queried, test all capabilities and cache the result. Most of the time is spent on
  // connecting, so this is faster than testing each one separately.
  let tried: Promise<readonly Diagnosis[]> | undefined;
  return {
    ...sandboxRuntime('ssh', (...given) => findSandboxes(hostsOf(config), ...given)),
    whyUnavailable: reasonsFrom(() => (tried ??= tryMachines(hostsOf(config)))),
  };
}

/** Tests each machine by starting a temporary node on it. Nothing is left behind. */
export const tryMachines = async (hosts: readonly ResolvedHost[]): Promise<readonly Diagnosis[]> =>
  (await Promise.all(hosts.map(tryMachine))).flat();

const tryMachine = (host: ResolvedHost): Promise<readonly Diagnosis[]> =>
  diagnosis(host.name, async () => {
    await using connection = new SshMachine(host);
    const { hardware, asRoot } = await gatherFacts(connection);
    const who = asRoot.length > 0 ? `${host.user} (root via sudo)` : host.user;
    try {
      const tried = await tryCapabilities(
        sandboxRuntime('ssh', (...given) => findSandboxes([host], ...given)),
      );
      const named = tried.map((one) => ({ ...one, what: `${host.name}: ${one.what}` }));
      return [`${who} at ${host.host}:${host.port}, Linux ${hardware}`, ...named];
    } catch (error) {
      if (error instanceof MachineInUse) return [`${error.message}; nothing was tested`];
      throw error;
    }
  });

/** The entry that a run adds to the run registry before it connects to any machine. */
export interface SshRegistration extends RegisteredRun {
  /** All hosts that the run might use. */
  readonly hosts: readonly ResolvedHost[];
}

async function findSandboxes(
  hosts: readonly ResolvedHost[],
  ...[spec, resources]: Parameters<FindSandboxes>
): ReturnType<FindSandboxes> {
  const { log, nodes } = spec;
  if (hosts.length < nodes.length)
    throw new UsageError(
      `${nodes.length} nodes need ${nodes.length} machines, but only ${hosts.length} are listed`,
      {
        hint: `Use fewer nodes with --nodes ${hosts.length}, or list more under ssh.hosts in labrys.config.ts.`,
      },
    );
  const sessions = await acquireMachines(spec, hosts, resources);
  const clientSide = clientSides(log, resources);
  /**
   * A cache of the archives that hold the files to upload to each node. These files are usually the same for all nodes,
   * so they are packed only once.
   */
  const archives = new Map<string, Promise<Buffer>>();
  const sandboxes = await eachOf(sessions, async (session, i): Promise<Sandbox> => {
    const name = nodes[i] as string;
    const side = await clientSide(session.connection);
    const prepare = async (recipe: Recipe): Promise<Recipe> => {
      const key = JSON.stringify(recipe.upload ?? {});
      if (key === '{}') return recipe;
      const archive = archives.get(key) ?? packGzip(readCopiedFiles(recipe.upload ?? {}, 'uploads/'));
      archives.set(key, archive);
      await session.upload('uploads', await archive);
      return recipe;
    };
    return { ...(await sandboxOn(session, name, nodeFolder(spec.folder, name), side)), prepare };
  });
  return { sandboxes };
}

/**
 * Opens a session for each node, using the machines in the order in which they are listed. If a machine is in use, the
 * next spare machine takes its place.
 */
async function acquireMachines(
  { nodes, run, log }: ClusterSpec,
  hosts: readonly ResolvedHost[],
  resources: AsyncDisposableStack,
): Promise<readonly SshSession[]> {
  const registration = await registerRun({ run, folders: [], hosts }, 'ssh');
  // If a machine could not be restored, keep the run registered, so that `labrys clean` can find it.
  const notRestored = new Set<ResolvedHost>();
  resources.defer(() => (notRestored.size === 0 ? registration[Symbol.asyncDispose]() : undefined));
  const spare = hosts.slice(nodes.length);
  const acquire = async (node: string, host: ResolvedHost): Promise<SshSession> => {
    const connection = resources.use(new SshMachine(host));
    try {
      const session = await openSession(connection, run, log);
      notRestored.add(host);
      resources.defer(async () => {
        await session[Symbol.asyncDispose]();
        if (await session.isRestored) notRestored.delete(host);
      });
      log({ node, message: 'machine', host: host.name, user: host.user, hardware: session.facts.hardware });
      return session;
    } catch (cause) {
      const next = cause instanceof MachineInUse ? spare.shift() : undefined;
      if (next === undefined) throw cause;
      log({ node, message: 'using another machine', reason: (cause as Error).message });
      return await acquire(node, next);
    }
  };
  return await eachOf(nodes, (node, i) => acquire(node, hosts[i] as ResolvedHost));
}

/** Creates a sandbox on a remote machine by starting hold.pl there. The node's processes run as the SSH user. */
async function sandboxOn(
  session: SshSession,
  name: string,
  record: string,
  side: ClientSide,
): Promise<Sandbox> {
  const { connection, facts, folder, agent } = session;
  const program = await session.pathOf('programs/hold.pl');
  const hold = await session.start(['perl', program, folder, `${facts.uid}`, `${facts.gid}`]);
  // The first output is the process ID of hold.pl, because the node writes nothing until it has been started.
  const [pid] = await Promise.race([once(hold.stdout, 'data'), hold.ended.then(() => [])]);
  if (pid === undefined) throw new EnvironmentError(`hold.pl exited: ${(await text(hold.stderr)).trim()}`);
  void recordOutput(record, hold);
  const addresses = await addressesOf(session);
  return {
    name,
    machine: session,
    container: await enterContainer(agent, name, String(pid).trim()),
    folders: { data: `${folder}/data`, hold: folder },
    inherited: INHERITED_VARIABLES,
    addresses,
    clients: await clientsOf(addresses, facts.client, side),
    relay: side.relay,
    start: (command) => connection.start(['perl', program, folder, '--', ...command]),
    uploadDir: `${folder}/uploads`,
    exempt: { from: facts.client, port: facts.sshPort },
  };
}

/**
 * Returns a machine's IP addresses. The first is the IPv4 address at which the other nodes reach it. The remaining
 * addresses belong to the same network device, and are included so that network faults apply to them too.
 */
async function addressesOf({ connection, facts, agent }: SshSession): Promise<readonly string[]> {
  const connectedTo = connection.host.address ?? facts.server;
  const addresses = await agent.request('device-addresses', connectedTo);
  const host = isIPv4(connectedTo) ? connectedTo : addresses.find(isIPv4);
  if (host === undefined)
    throw new EnvironmentError(
      `${connection.host.name} was reached at ${connectedTo}, but nodes need an IPv4 address`,
      { hint: 'Set address for that host in labrys.config.ts.' },
    );
  return [host, ...addresses.filter(isIPv6)];
}

/**
 * Returns the network endpoint from which clients connect to a node. `node` lists the node's addresses, and `client` is
 * the source address of the SSH connection, as the node's machine sees it.
 */
async function clientsOf(
  node: readonly string[],
  client: string,
  { machine }: ClientSide,
): Promise<Endpoint> {
  // The SSH connection uses only one IP version, so look up the clients' source address for the other version.
  const other = node.find((one) => isIPv6(one) !== isIPv6(client));
  const source = other ? await machine.agent.request('source-address', other).catch(() => []) : [];
  return { name: CLIENTS, machine, addresses: ipv4First([client, ...source]) };
}
