import type Docker from 'dockerode';
import { CLIENTS } from '../../../runtime.ts';
import { ClientRelay } from '../../client-relay.ts';
import { ipv4First, type Endpoint } from '../../network.ts';
import { identityAt, identityOf } from '../../processes.ts';
import type { ContainerAgent } from '../agent/agent.ts';
import type { Engine } from '../engine/engine.ts';
import { dockerError } from '../engine/error.ts';

const OWN_NETWORK = '/proc/self/ns/net';

/** The place on the engine's machine from which clients connect to the nodes. */
export interface EngineClients {
  /** Returns the clients' endpoint for a node, given the networks to which that node is connected. */
  readonly clientsOn: (networks: readonly string[]) => Endpoint;
  /** The relay through which this process reaches the nodes, unless it can reach them directly. */
  readonly relay?: ClientRelay;
}

/**
 * Connects the clients to the given networks. Clients always appear in the agent's network namespace. If this process
 * is in another one, as with Docker Desktop, a rootless engine or a mounted socket, they connect through a relay in the
 * agent's container.
 */
export async function clientsOnEngine(
  { docker }: Engine,
  machine: ContainerAgent,
  networks: readonly string[],
  resources: AsyncDisposableStack,
): Promise<EngineClients> {
  const addresses = new Map<string, readonly string[]>();
  try {
    for (const name of networks)
      addresses.set(
        name,
        await (machine.isOnHostNetwork ? gatewaysOf : join)(docker.getNetwork(name), machine),
      );
  } catch (cause) {
    throw dockerError('cannot connect the clients to the nodes’ network', cause);
  }
  await machine.agent.request('enter', CLIENTS, OWN_NETWORK);
  // Probes use the first address, so the addresses on the node's own networks come first.
  const clientsOn: EngineClients['clientsOn'] = (own) => ({
    name: CLIENTS,
    machine,
    addresses: ipv4First([...new Set([...own, ...networks])].flatMap((name) => addresses.get(name) ?? [])),
  });
  if (identityOf(OWN_NETWORK) === (await identityAt(machine.agent, OWN_NETWORK))) return { clientsOn };
  return {
    clientsOn,
    relay: resources.use(new ClientRelay(await machine.startProgram(['programs/relay.pl']))),
  };
}

/**
 * Returns the gateway addresses of a network. These are the addresses of the container engine's machine. If the engine
 * does not report a gateway, the first host address of the subnet is assumed.
 */
async function gatewaysOf(network: Docker.Network): Promise<readonly string[]> {
  const { IPAM } = await network.inspect();
  return (IPAM?.Config ?? []).map(
    ({ Subnet = '', Gateway }) =>
      Gateway?.replace(/\/.*/, '') ??
      Subnet.replace(/(\d*)\/\d+$/, (_, last: string) => String(Number(last) + 1)),
  );
}

/** Connects the agent's container to a network, and returns its addresses there. */
async function join(network: Docker.Network, { container }: ContainerAgent): Promise<readonly string[]> {
  await network.connect({ Container: container.id });
  const { IPAddress, GlobalIPv6Address } =
    (await container.inspect()).NetworkSettings.Networks[network.id] ?? {};
  return [IPAddress ?? '', GlobalIPv6Address ?? ''].filter(Boolean);
}
