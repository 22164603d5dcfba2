import { expect, test, vi } from 'vitest';
import type { Node } from '../../../harness/index.ts';
import type { RealTestCluster } from '../../../harness/provision/testing/test-cluster.ts';

/** Damages the stored data through the leader, and returns a function that repairs it. */
type Damage = (leader: Node) => Promise<() => Promise<unknown>>;

/**
 * Defines a test that runs maintenance commands, after which the stored data must pass its check. The check must then
 * report each kind of damage with the given message.
 */
export function testStoredData(
  product: RealTestCluster,
  commands: readonly string[],
  damages: readonly (readonly [message: RegExp, damage: Damage])[],
): void {
  test(
    'the stored data passes its check after maintenance, but not after damage',
    { timeout: 120_000 },
    async () => {
      const { system } = product;
      const leader = async (): Promise<Node> => product.node((await product.leader()).node);
      // As in a run, only a violation or a success is a result of the check.
      const verify = () =>
        vi.waitFor(
          async () =>
            await system
              .verify?.(product.nodes, product.context(), 'register')
              .catch((error: Error) => (error.name === 'Violation' ? error.message : Promise.reject(error))),
          { timeout: 30_000, interval: 500 },
        );
      for (const name of commands)
        expect(await system.admin?.[name]?.run(await leader(), product.context())).toBeTypeOf('string');
      expect(await verify()).toMatch(/ on n1, n2, n3$/);
      for (const [message, damage] of damages) {
        const repair = await damage(await leader());
        expect(await verify()).toMatch(message);
        await repair();
      }
    },
  );
}
