import { describe, expect, test } from 'vitest';
import { commandPath, type System } from '../../../harness/index.ts';
import { localRuntime } from '../../../harness/provision/local/local.ts';
import register from '../../../workloads/register.ts';
import set from '../../../workloads/set.ts';
import {
  invocation,
  testCluster,
  type TestCluster,
} from '../../../harness/provision/testing/test-cluster.ts';

/** The argument of an operation on the key of one attempt. */
export type CallWith = <Value = undefined>(value?: Value) => ReturnType<typeof invocation<Value>>;

const ATTEMPTS = 5;

/**
 * One test of a product on this machine. It is skipped if one of the programs is not on the PATH.
 *
 * On a busy machine, a cluster may lose its leader. So if an operation ends with an error, `scenario` is repeated with another key.
 * A wrong answer fails the test at once.
 */
export function testInstalled(
  system: System,
  programs: readonly string[],
  title: string,
  scenario: (product: TestCluster, call: CallWith) => Promise<void>,
  options: Readonly<Record<string, string>> = {},
): void {
  const missing = programs.find((program) => commandPath(program) === undefined);
  const unless = missing === undefined ? '' : ` (skipped: there is no ${missing} on the PATH)`;
  describe.skipIf(unless !== '')(`${system.name} on local${unless}`, () => {
    const product = testCluster(system, localRuntime(), { options });
    test(title, { timeout: 300_000 }, async () => {
      expect.hasAssertions();
      for (let attempt = 1; ; attempt++) {
        try {
          return await scenario(product, (value) => invocation(`k${attempt}`, value, 30_000));
        } catch (error) {
          if (attempt === ATTEMPTS || (error as Error).name === 'AssertionError') throw error;
          await new Promise((resolve) => setTimeout(resolve, 2_000 * attempt));
        }
      }
    });
  });
}

/** What one node writes, another one reads. `cas`: whether the product has a compare-and-set. */
export async function expectRegister(
  product: TestCluster,
  call: CallWith,
  { cas = true } = {},
): Promise<void> {
  const [one, other] = [await product.openClient(register, 'n1'), await product.openClient(register, 'n2')];
  expect(await other.read(call())).toBe(null);
  await one.write(call(1));
  expect(await other.read(call())).toBe(1);
  if (!cas) return;
  expect(await other.cas(call([1, 2] as const))).toBe(true);
  expect(await one.cas(call([1, 3] as const))).toBe(false);
  expect(await one.read(call())).toBe(2);
}

let lastElement = 0;

/** Add an element through each node, and read all through the first. */
export async function expectSet(product: TestCluster, call: CallWith): Promise<void> {
  const reader = await product.openClient(set, 'n1');
  expect(await reader.read(call())).toEqual([]);
  const elements = product.nodes.map(() => ++lastElement);
  for (const [i, { name }] of product.nodes.entries())
    await (await product.openClient(set, name)).add(call(elements[i]));
  expect((await reader.read(call())).toSorted((a, b) => a - b)).toEqual(elements);
}
