import { createHash } from 'node:crypto';

/** An IPv4 subnet in CIDR notation, such as `198.18.7.0/24`. */
export type Subnet = string;

/**
 * Returns free subnets for a run, in the order in which they should be tried. They come from 198.18.0.0/15, which is
 * reserved for benchmarking network devices (RFC 2544) and is therefore not used by other networks. The order depends
 * on the run's ID, so that concurrent runs rarely collide.
 *
 * @param taken The subnets of the engine's networks, which are never offered.
 * @param routes The destinations of this machine's routes. A subnet that is only a part of a wider route is offered
 * last. A VPN's routes often cover all addresses, and the more specific route of a new network takes precedence.
 */
export function subnetsFor(
  run: string,
  taken: readonly Subnet[],
  routes: readonly Subnet[] = [],
  count = 32,
): Subnet[] {
  const start = createHash('sha256').update(run).digest().readUInt16BE(0);
  /** Returns the prefix length of the most specific route that overlaps a subnet. */
  const claim = (subnet: Subnet): number =>
    Math.max(
      0,
      ...routes.filter((route) => overlap(subnet, route)).map((route) => Number(route.split('/')[1])),
    );
  return Array.from({ length: 512 }, (_, i) => (start + i * 37) % 512)
    .map((number) => `198.${18 + (number >> 8)}.${number & 255}.0/24`)
    .filter((subnet) => !taken.some((other) => overlap(subnet, other)))
    .map((subnet) => ({ subnet, claimed: claim(subnet) }))
    .filter(({ claimed }) => claimed < 24)
    .toSorted((a, b) => a.claimed - b.claimed)
    .slice(0, count)
    .map(({ subnet }) => subnet);
}

/**
 * Returns the first host address in a subnet, such as `198.18.7.1` for `198.18.7.0/24`, or `fd4c:…::1` for
 * `fd4c:…::/64`.
 */
export const firstHostIn = (subnet: string): string => subnet.replace(/0?\/\d+$/, '1');

/**
 * Returns the IPv6 subnet that is paired with an IPv4 subnet, such as `fd4c:6162:7279:1207::/64` for `198.18.7.0/24`.
 */
export function ipv6SubnetOf(subnet: Subnet): string {
  const [, second = 0, third = 0] = subnet.split('.').map(Number);
  return `fd4c:6162:7279:${(second * 256 + third).toString(16)}::/64`;
}

export function overlap(a: Subnet, b: Subnet): boolean {
  const [one, other] = [range(a), range(b)];
  return one.from <= other.to && other.from <= one.to;
}

function range(subnet: Subnet): { from: number; to: number } {
  const [address = '', length = '32'] = subnet.split('/');
  const value = address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
  const size = 2 ** (32 - Number(length));
  const from = Math.floor(value / size) * size;
  return { from, to: from + size - 1 };
}
