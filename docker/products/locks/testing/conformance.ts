import { expect, test } from 'vitest';
import type { Runtime } from '../../../../harness/index.ts';
import lock from '../../../../workloads/lock.ts';
import type { Grant } from '../service.ts';
import { invocation, testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import system from '../system.ts';

/** The shortest lease that all of the lock services support. */
const LEASE_MS = '1000';

/** Defines the tests for a lock service on the given runtime. */
export function locksConformance(
  runtime: Runtime,
  service: string,
  { size = 3 }: { readonly size?: number } = {},
): void {
  const locks = testCluster(system, runtime, {
    size,
    options: { service, lease: LEASE_MS, fencing: 'yes' },
  });
  const last = `n${size}`;

  test('a lock has one holder until it is released, and fencing tokens increase', async () => {
    // Use a long lease, so that it cannot expire during this test.
    const open = (node: string) => locks.openClient(lock, node, { lease: '60000' });
    const [one, other] = await Promise.all([open('n1'), open(last)]);
    const first = await one.acquire(invocation('a'));
    expect(first).not.toBe(false);
    const [token] = first as Grant;
    expect(await other.acquire(invocation('a'))).toBe(false);
    expect(await other.acquire(invocation('b'))).not.toBe(false);
    expect(await one.use(invocation('a', token))).toBe(true);
    expect(await one.release(invocation('a', token))).toBe(true);
    const [later] = (await until(() => other.acquire(invocation('a')))) as Grant;
    expect(later).toBeGreaterThan(token as number);
    expect(await one.release(invocation('a', token))).toBe(false);
  });

  test('a lock expires with its lease, and its late holder is rejected if tokens are checked', async () => {
    const [one, other] = await Promise.all([locks.openClient(lock, 'n1'), locks.openClient(lock, last)]);
    const unchecked = await locks.openClient(lock, 'n1', { fencing: 'ignored' });
    const [token, leaseMs] = (await one.acquire(invocation('d'))) as Grant;
    const [ignored] = (await unchecked.acquire(invocation('f'))) as Grant;
    expect(leaseMs).toBeLessThanOrEqual(2000);
    const [later] = (await until(() => other.acquire(invocation('d')))) as Grant;
    const [laterUnchecked] = (await until(() => other.acquire(invocation('f')))) as Grant;
    expect(await other.use(invocation('d', later))).toBe(true);
    expect(await other.use(invocation('f', laterUnchecked))).toBe(true);
    expect(await one.use(invocation('d', token))).toBe(false);
    expect(await unchecked.use(invocation('f', ignored))).toBe(true);
    // The release may throw instead of returning false if the session has just expired.
    expect(await one.release(invocation('d', token)).catch(() => false)).toBe(false);
  });
}
