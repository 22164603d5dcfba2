import { expect, test } from 'vitest';
import { NotApplied, type Session } from '../../../harness/index.ts';
import { invocation, type RealTestCluster, until } from '../../../harness/provision/testing/test-cluster.ts';
import sessions from '../../../workloads/sessions.ts';

/** Builds the argument for calling a client's operation within the given session. */
export const inSession = <Value = undefined>(session: Session, key: string, value?: Value) => ({
  ...invocation(key, value),
  session,
});

export const newSession = (): Session => ({ id: 0, token: undefined });

/**
 * Defines a test of the product's client for the workload `sessions`.
 *
 * @param options The system options that make a node serve reads from its own data.
 */
export function testSessionTokens(
  product: RealTestCluster,
  options: Readonly<Record<string, string>> = {},
): void {
  test('a replica that lags answers only sessions that have not seen more', async () => {
    const { node: primary } = await product.leader();
    const names = product.nodes.map(({ name }) => name);
    const lagging = names.find((name) => name !== primary) as string;
    const atPrimary = await product.openClient(sessions, primary, options);
    const atReplica = await product.openClient(sessions, lagging, options);
    const withoutTokens = await product.openClient(sessions, lagging, { ...options, tokens: 'off' });
    const [writer, reader, control] = [newSession(), newSession(), newSession()];
    const readAtReplica = (session: Session): Promise<number | null> =>
      until(() => atReplica.read(inSession(session, 'token')).catch(() => undefined));

    await atReplica.write(inSession(writer, 'token', 1));
    expect(await readAtReplica(writer)).toBe(1);
    expect(await withoutTokens.read(inSession(control, 'token'))).toBe(1);

    await product.partition(
      [lagging],
      names.filter((name) => name !== lagging),
    );
    await atPrimary.write(inSession(writer, 'token', 2));
    expect(await withoutTokens.read(inSession(control, 'token'))).toBe(1);
    expect(control.token).toBe(null);
    await until(async () => (await atPrimary.read(inSession(reader, 'token'))) === 2);
    for (const session of [writer, reader])
      await expect(atReplica.read(inSession(session, 'token'))).rejects.toBeInstanceOf(NotApplied);

    await product.heal();
    expect(await readAtReplica(reader)).toBe(2);
    await atPrimary.delete(inSession(writer, 'token'));
    expect(await readAtReplica(writer)).toBe(null);
  });
}
