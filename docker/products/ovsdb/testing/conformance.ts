import type { Runtime } from '../../../../harness/index.ts';
import { testFailover } from '../../../shared/testing/failover.ts';
import { testCluster } from '../../../../harness/provision/testing/test-cluster.ts';
import { testWorkloads } from '../../../shared/testing/workloads.ts';
import system from '../system.ts';

/**
 * Defines the tests for OVSDB on the given runtime.
 *
 * @param thorough Whether to include the tests that do not depend on the runtime.
 */
export function ovsdbConformance(runtime: Runtime, { thorough }: { readonly thorough: boolean }): void {
  const ovsdb = testCluster(system, runtime);
  testWorkloads(ovsdb, { hasQueue: false });
  if (thorough) testFailover(ovsdb, 'local');
}
