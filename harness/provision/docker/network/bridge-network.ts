import type Docker from 'dockerode';
import { readFileSync } from 'node:fs';
import { EnvironmentError } from '../../../errors.ts';
import type { Machine } from '../../machine.ts';
import { readFileOf } from '../../processes.ts';
import type { Engine } from '../engine/engine.ts';
import { dockerError, reasonOf } from '../engine/error.ts';
import { labelsOf, resourceName } from '../engine/labels.ts';
import { firstHostIn, subnetsFor, ipv6SubnetOf, type Subnet } from './subnet.ts';

export const IPV6_FORWARDING = '/proc/sys/net/ipv6/conf/all/forwarding';

/** The bridge network that connects the containers of one run. */
export interface BridgeNetwork {
  readonly name: string;
  readonly subnet: Subnet;
}

/**
 * Creates a run's network on an unused subnet.
 *
 * IPv6 is enabled on the network only if the engine's machine already forwards IPv6 packets. Otherwise the engine would
 * turn on forwarding permanently, and the machine could lose its own IPv6 connectivity, because Linux ignores router
 * advertisements while forwarding is on.
 */
export async function createBridgeNetwork(
  { docker }: Engine,
  { agent }: Machine,
  run: string,
): Promise<BridgeNetwork> {
  const name = resourceName(run);
  const forwards = (await readFileOf(agent, 'self', IPV6_FORWARDING)).trim() === '1';
  const refusals = new Set<string>();
  for (const subnet of await freeSubnets(docker, run)) {
    const subnets = [subnet, ...(forwards ? [ipv6SubnetOf(subnet)] : [])];
    try {
      await docker.createNetwork({
        Name: name,
        Driver: 'bridge',
        Labels: labelsOf(run),
        EnableIPv6: forwards,
        IPAM: {
          Driver: 'default',
          Config: subnets.map((one) => ({ Subnet: one, Gateway: firstHostIn(one) })),
        },
      });
      return { name, subnet };
    } catch (cause) {
      const reason = reasonOf(cause);
      // Another run may have taken this subnet in the meantime. In that case, try the next one.
      if (!/overlap|conflict|in use|already used/i.test(reason))
        throw dockerError(`cannot create network ${name}`, cause);
      refusals.add(reason);
    }
  }
  throw new EnvironmentError(
    `no free subnet in 198.18.0.0/15 for network ${name} (${[...refusals].join('; ')})`,
    {
      hint: 'See `docker network ls`. `labrys clean` removes the networks of earlier runs.',
    },
  );
}

/** Returns subnets that a new network can use, as {@link subnetsFor} orders them for the given name. */
export async function freeSubnets(docker: Docker, name: string): Promise<readonly Subnet[]> {
  const networks = await docker.listNetworks().catch((cause: unknown) => {
    throw dockerError('cannot list the engine’s networks', cause);
  });
  const used = networks.flatMap((network) =>
    (network.IPAM?.Config ?? []).map((config) => config.Subnet ?? ''),
  );
  return subnetsFor(
    name,
    used.filter((subnet) => /^[\d.]+\/\d+$/.test(subnet)),
    routeLines().map(routed),
  );
}

function routeLines(): string[] {
  try {
    return readFileSync('/proc/net/route', 'utf8').trim().split('\n').slice(1);
  } catch {
    return []; // There is no /proc/net/route, so this is not Linux. The container engine then runs in a virtual machine, and this machine's routes do not matter.
  }
}

/** Parses the subnet from a line of /proc/net/route, in which columns 2 and 8 hold the destination and the mask. */
function routed(line: string): Subnet {
  const columns = line.split('\t');
  const ones = bytes(columns[7]).map((byte) => byte.toString(2).replaceAll('0', '').length);
  return `${bytes(columns[1]).join('.')}/${ones.reduce((sum, count) => sum + count, 0)}`;
}

/** Decodes an IPv4 address from little-endian hexadecimal. */
function bytes(hex = '00000000'): number[] {
  return [...Buffer.from(hex, 'hex')].toReversed();
}
