import { expect, test } from 'vitest';
import { NotApplied, type Runtime } from '../../../../harness/index.ts';
import { invocation, testCluster } from '../../../../harness/provision/testing/test-cluster.ts';
import { realTime } from '../../../../harness/support/time-real.ts';
import watch from '../../../../workloads/watch.ts';
import { testForms } from '../../../shared/testing/forms.ts';
import { inSession, newSession, testSessionTokens } from '../../../shared/testing/sessions.ts';
import { testStoredData } from '../../../shared/testing/stored-data.ts';
import { testWatches } from '../../../shared/testing/watches.ts';
import { admin } from '../admin.ts';
import { encode, requestOnce } from '../api.ts';
import { checkScratchKeys, createScratchKeys } from '../random-commands/random-commands.ts';
import system from '../system.ts';

/** Defines the tests for the etcd clients that use a revision as their session token, and for the forms. */
export function etcdSessions(runtime: Runtime): void {
  const etcd = testCluster(system, runtime, { options: { ballast: '1000' } });
  testWatches(etcd, 'all');

  test('a watcher whose revision has been compacted loses its token', async () => {
    const client = await etcd.openClient(watch, 'n1');
    const session = newSession();
    await client.watch(inSession(session, ''));
    for (const value of [5, 6, 7]) await client.write(invocation('c', value));
    const settings = { options: {}, bug: undefined, runtime: runtime.name };
    await admin['compact']?.run(etcd.node('n1'), {
      settings,
      time: realTime(),
      signal: new AbortController().signal,
    });
    await expect(async () => {
      // The error arrives only when etcd next checks for watchers that have fallen behind.
      while ((await client.watch(inSession(session, ''))).length === 0);
    }).rejects.toBeInstanceOf(NotApplied);
    expect(session.token).toBeUndefined();
    expect(await client.watch(inSession(session, ''))).toContainEqual(['c', 7]);
  });

  test('random commands agree with their model, unless somebody else deletes the scratch keys', async () => {
    const plain = etcd.context();
    const context = { ...plain, settings: { ...plain.settings, options: { 'random-commands': 'on' } } };
    await createScratchKeys(etcd.nodes, context);
    await admin['compact']?.run(etcd.node('n1'), context);
    await checkScratchKeys(etcd.nodes, context);
    const all = { key: encode('scratch-'), range_end: encode('scratch.') };
    await requestOnce(etcd.node('n1'), context, 'kv/deleterange', all, 5000);
    await expect(checkScratchKeys(etcd.nodes, context)).rejects.toThrow(
      /n\d answered .* instead of .*scratch-/,
    );
  });

  testSessionTokens(etcd, { reads: 'serializable' });
  testForms(etcd);
  testStoredData(
    etcd,
    ['compact', 'snapshot'],
    [
      [
        /the filler key stray is 1 at n1, but should be absent/,
        async (leader) => {
          const key = encode('~0/stray');
          await requestOnce(leader, etcd.context(), 'kv/put', { key, value: encode('1') }, 5000);
          return () => requestOnce(leader, etcd.context(), 'kv/deleterange', { key }, 5000);
        },
      ],
    ],
  );
}
