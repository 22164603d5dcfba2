import { expect, test } from 'vitest';
import type { Node, Runtime } from '../../../../harness/index.ts';
import { testFailover } from '../../../shared/testing/failover.ts';
import { testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import { testWorkloads } from '../../../shared/testing/workloads.ts';
import { testWatches } from '../../../shared/testing/watches.ts';
import system from '../system.ts';

/**
 * Defines the tests for Consul on the given runtime.
 *
 * @param thorough Whether to include the tests that do not depend on the runtime.
 */
export function consulConformance(runtime: Runtime, { thorough }: { readonly thorough: boolean }): void {
  const consul = testCluster(system, runtime);
  testWorkloads(consul);
  testWatches(consul, 'coalesced');
  if (!thorough) return;
  testFailover(consul, 'stale');

  test(
    'a server that autopilot has removed is ready only when it can vote again',
    { tags: 'exhaustive', timeout: 150_000 },
    async () => {
      const leader = consul.node((await consul.leader()).node);
      const follower = consul.nodes.find((node) => node !== leader) as Node;
      const voters = async (): Promise<number> => {
        const reply = await fetch(`http://${leader.address('http')}/v1/operator/raft/configuration?stale`);
        const { Servers } = (await reply.json()) as { Servers: { Voter: boolean }[] };
        return Servers.filter(({ Voter }) => Voter).length;
      };
      await follower.pause();
      await until(async () => (await voters()) === 2, 60);
      await follower.resume();
      await consul.waitUntilReady(follower);
      expect(await voters()).toBe(3);
    },
  );
}
