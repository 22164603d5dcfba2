import { expect, test } from 'vitest';
import type { Runtime } from '../../../../harness/index.ts';
import set from '../../../../workloads/set.ts';
import { call } from '../../../shared/testing/single-key.ts';
import { testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import system from '../system.ts';

/** Defines the tests for CouchDB on the given runtime. */
export function couchdbConformance(runtime: Runtime): void {
  const product = testCluster(system, runtime);

  test('what is added through one node is found through another', { timeout: 300_000 }, async () => {
    const merging = await product.openClient(set, 'n1');
    const ignoring = await product.openClient(set, 'n2', { conflicts: 'ignore' });
    expect([await merging.read(call()), await ignoring.read(call())]).toEqual([[], []]);
    await merging.add(call(1));
    await until(async () => (await ignoring.read(call())).includes(1));
    await ignoring.add(call(2));
    await until(async () => (await merging.read(call())).includes(2));
    expect(await merging.read(call())).toEqual([1, 2]);
  });
}
