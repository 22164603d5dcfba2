import { expect, test } from 'vitest';
import type { Runtime, System } from '../../../../harness/index.ts';
import { invocation, testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import sessions from '../../../../workloads/sessions.ts';

/** Returns a function that defines the tests for one of the local-first libraries on a given runtime. */
export const libraryConformance =
  (system: System) =>
  (runtime: Runtime): void => {
    const product = testCluster(system, runtime, { size: 2 });

    test('a session finds its write and its delete at another node, also after a restart', async () => {
      const session = { id: 0, token: undefined };
      const call = <Value = undefined>(key: string, value?: Value) => ({
        ...invocation(key, value),
        session,
      });
      const first = await product.openClient(sessions, 'n1');
      for (const key of ['kept', 'deleted']) await first.write(call(key, 7));
      await first.delete(call('deleted'));
      const readBoth = async () => {
        const other = await product.openClient(sessions, 'n2');
        const read = async () => [await other.read(call('kept')), await other.read(call('deleted'))];
        // The node rejects reads until it has caught up with the session.
        return until(() => read().catch(() => undefined));
      };
      expect(await readBoth()).toEqual([7, null]);
      for (const node of product.nodes) await node.kill();
      await product.node('n2').start();
      await product.waitUntilReady(product.node('n2'));
      expect(await readBoth()).toEqual([7, null]);
    });
  };
