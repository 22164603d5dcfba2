import type { Member, System } from '../../../harness/index.ts';

/**
 * Returns the members of a fictitious cluster, for testing configuration files. `n1` has the address 10.0.0.1, and so
 * on.
 */
export function members(count: number, ports: System['ports']): readonly Member[] {
  return Array.from({ length: count }, (_, i) => ({
    name: `n${i + 1}`,
    number: i + 1,
    host: `10.0.0.${i + 1}`,
    data: '/data',
    address: (port) => `10.0.0.${i + 1}:${ports[port]}`,
  }));
}
