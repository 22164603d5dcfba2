import type { Runtime } from '../../../../harness/index.ts';
import { testFailover } from '../../testing/failover.ts';
import { testCluster } from '../../../../harness/provision/testing/test-cluster.ts';
import { testWorkloads } from '../../testing/workloads.ts';
import { testWatches } from '../../testing/watches.ts';
import system from '../system.ts';

/**
 * Tests Consul on a runtime.
 *
 * @param thorough also run the tests that do not depend on the runtime
 */
export function consulConformance(runtime: Runtime, { thorough }: { readonly thorough: boolean }): void {
  const consul = testCluster(system, runtime);
  testWorkloads(consul);
  testWatches(consul, 'coalesced');
  if (thorough) testFailover(consul, 'stale');
}
