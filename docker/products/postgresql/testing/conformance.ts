import { expect, test, vi } from 'vitest';
import { NotApplied, type Runtime } from '../../../../harness/index.ts';
import predicates from '../../../../workloads/predicates.ts';
import register from '../../../../workloads/register.ts';
import watch, { type WatchEvent } from '../../../../workloads/watch.ts';
import { countSlices } from '../../../shared/sql/sql-ballast.ts';
import { WORKLOAD_TABLES } from '../../../shared/sql/sql-variations.ts';
import { testForms } from '../../../shared/testing/forms.ts';
import { testWatchForms } from '../../../shared/testing/watches.ts';
import { inSession, newSession, testSessionTokens } from '../../../shared/testing/sessions.ts';
import { testWorkloads } from '../../../shared/testing/workloads.ts';
import { invocation, testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import { connectTo, type Isolation } from '../connection.ts';
import { checkRaces } from '../random-commands/races.ts';
import { checkSearches } from '../random-commands/searches.ts';
import system, { ask } from '../system.ts';

/**
 * Defines the tests for PostgreSQL on the given runtime.
 *
 * @param thorough Whether to include the tests that do not depend on the runtime.
 * @param failingDisks Whether to test a power failure as well. The runtime must have the capability `disk`.
 */
export function postgresqlConformance(
  runtime: Runtime,
  { thorough, failingDisks = false }: { readonly thorough: boolean; readonly failingDisks?: boolean },
): void {
  const postgresql = testCluster(system, runtime, {
    size: 2,
    failingDisks,
    ...(thorough && {
      workload: 'bank',
      options: { ballast: '10000', constraints: 'triggers', 'two-phase': 'on' },
    }),
  });

  testWorkloads(postgresql);
  if (!thorough) return;
  testSessionTokens(postgresql);
  testForms(postgresql);
  testWatchForms(postgresql, 'all');

  test('a repair rolls back a transaction that was abandoned only a moment ago', async () => {
    const [context, primary] = [postgresql.context(), postgresql.node('n1')];
    const session = await connectTo(primary.address('sql'), 'read committed', context.signal);
    await session.query("BEGIN; PREPARE TRANSACTION 'abandoned'", [], context.signal);
    session.close();
    expect(await system.repair?.(primary, context)).toBe('ROLLBACK PREPARED for abandoned transactions: 1');
    expect(await system.repair?.(primary, context)).toBeUndefined();
  });

  test(
    'the stored data passes its check, unless a filler row, an index entry or an audit record is missing',
    { timeout: 120_000 },
    async () => {
      const context = postgresql.context();
      const session = await connectTo(postgresql.node('n1').address('sql'), 'read committed', context.signal);
      const run = async (...statements: string[]): Promise<void> => {
        for (const statement of statements) await session.query(statement, [], context.signal);
      };
      const verify = () => system.verify?.(postgresql.nodes, context, 'bank');
      expect(await verify()).toBe('accounts on n1, n2');

      await run("UPDATE accounts SET bank = 'ballast-moved' WHERE bank = 'ballast-10009000'");
      await expect(verify()).rejects.toThrow(/slice 9 of accounts has \d+ filler rows/);
      const count = (isDescending?: boolean) =>
        countSlices((sql) => session.query(sql, [], context.signal), WORKLOAD_TABLES.bank, 7, isDescending);
      for (const isDescending of [false, true])
        await expect(count(isDescending)).rejects.toThrow(/a count found \d+ filler rows in 3 slices/);
      await run("UPDATE accounts SET bank = 'ballast-10009000' WHERE bank = 'ballast-moved'");
      await count();
      await count(true);

      // PostgreSQL adds no entries to an index that is not ready.
      const setReady = (is: boolean): string =>
        `UPDATE pg_index SET indisready = ${is}, indisvalid = ${is} WHERE pg_get_indexdef(indexrelid) LIKE '%USING gin%'`;
      await run(setReady(false), 'ALTER TABLE accounts SET (fillfactor = 99)');
      await run("INSERT INTO accounts VALUES ('unindexed', 0, 1)");
      await run(setReady(true), 'ALTER TABLE accounts SET (fillfactor = 100)');
      await expect(verify()).rejects.toThrow(/a scan by-gin found/);

      await run('SET session_replication_role = replica', "DELETE FROM accounts WHERE bank = 'unindexed'");
      await expect(verify()).rejects.toThrow('1 rows disagree with the audit log');
      session.close();
    },
  );

  test(
    'searches agree with sequential scans, unless an index is not maintained',
    { timeout: 60_000 },
    async () => {
      const context = postgresql.context();
      const session = await connectTo(postgresql.node('n1').address('sql'), 'read committed', context.signal);
      try {
        await checkSearches(session, 1, context);
        await session.query(
          `CREATE FUNCTION neglect() RETURNS event_trigger LANGUAGE plpgsql AS
          'BEGIN UPDATE pg_index SET indisready = false FROM pg_event_trigger_ddl_commands() WHERE indexrelid = objid; END';
        CREATE EVENT TRIGGER neglect ON ddl_command_end WHEN TAG IN ('CREATE INDEX') EXECUTE FUNCTION neglect()`,
          [],
          context.signal,
        );
        await expect(checkSearches(session, 30_000, context)).rejects.toThrow(/through an index, but/);
        await session.query('DROP EVENT TRIGGER neglect', [], context.signal);
      } finally {
        session.close();
      }
    },
  );

  test(
    'races have the predicted results, unless a trigger discards updates',
    { timeout: 60_000 },
    async () => {
      const context = postgresql.context();
      using sessions = new DisposableStack();
      const open = async () =>
        sessions.adopt(
          await connectTo(postgresql.node('n1').address('sql'), 'read committed', context.signal),
          (one) => one.close(),
        );
      const [one, two] = [await open(), await open()];
      await checkRaces(one, two, 1, context);
      await one.query(
        `CREATE FUNCTION public.discard() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN OLD; END';
      CREATE FUNCTION public.damage() RETURNS event_trigger LANGUAGE plpgsql AS
        'BEGIN CREATE TRIGGER discard BEFORE UPDATE ON raced FOR EACH ROW EXECUTE FUNCTION public.discard(); END';
      CREATE EVENT TRIGGER damage ON ddl_command_end WHEN TAG IN ('CREATE VIEW') EXECUTE FUNCTION public.damage()`,
        [],
        context.signal,
      );
      // The races are random, so the damage may first show in another way.
      await vi.waitFor(
        () => expect(checkRaces(one, two, 1, context)).rejects.toThrow(/the table has .* instead of/),
        { timeout: 30_000 },
      );
      await one.query('DROP EVENT TRIGGER damage', [], context.signal);
    },
  );

  test.each(['pg-logical-replication', 'postgres'])(
    'a watcher receives each change after its start once, also across a restart, with %s',
    async (subscriber) => {
      const client = await postgresql.openClient(watch, 'n1', { subscriber });
      const session = newSession();
      const events: WatchEvent[] = [];
      const receive = (count: number, value?: 'restart') =>
        until(
          async () => events.push(...(await client.watch({ ...inSession(session, ''), value }))) >= count,
        );
      await client.write(invocation(subscriber, 1));
      await receive(0);
      await client.write(invocation(subscriber, 2));
      await receive(1);
      await client.delete(invocation(subscriber));
      await client.write(invocation(subscriber, 3));
      await receive(3, 'restart');
      expect(events.map(([, value]) => value)).toEqual([2, null, 3]);
      expect(await client.watch(inSession(session, ''))).toEqual([]);
    },
  );

  test('a select returns the matching rows of its table', async () => {
    const client = await postgresql.openClient(predicates, 'n1');
    const inserts = [
      ['insert', 'a', 1],
      ['insert', 'b', 4],
    ] as const;
    const even = ['mod', 2, 0] as const;
    const selectFrom = (table: string) => client.txn(invocation(table, [['rp', even, null]] as const));
    expect(await client.txn(invocation('t1', inserts))).toEqual(inserts);
    expect(await selectFrom('t1')).toEqual([['rp', even, { b: 4 }]]);
    expect(await selectFrom('t2')).toEqual([['rp', even, {}]]);
    await client.txn(
      invocation('t1', [
        ['w', 'a', 6],
        ['delete', 'b'],
      ] as const),
    );
    expect(await selectFrom('t1')).toEqual([['rp', even, { a: 6 }]]);
    await expect(client.txn(invocation('t1', [['delete', 'b']] as const))).rejects.toThrow(
      'the row does not exist',
    );
  });

  test('a statement does not become part of a concurrent transaction of its session', async () => {
    const { signal } = invocation('');
    const session = await connectTo(postgresql.node('n1').address('sql'), 'serializable', signal);
    const rolledBack = session.transaction(() => Promise.reject(new Error('given up')), signal);
    const written = session.query("INSERT INTO counters VALUES ('concurrent', 1)", [], signal);
    await expect(rolledBack).rejects.toThrow('given up');
    await written;
    const rows = await session.query("SELECT sum FROM counters WHERE name = 'concurrent'", [], signal);
    session.close();
    expect(rows).toEqual([{ sum: 1 }]);
  });

  test('write skew is prevented by serializable, but not by repeatable read', async () => {
    const address = postgresql.node('n1').address('sql');
    const { signal } = invocation('');
    const outcomes = async (isolation: Isolation): Promise<readonly string[]> => {
      const name = isolation.replace(' ', '-');
      const sessions = await Promise.all([1, 2].map(() => connectTo(address, isolation, signal)));
      const hasRead = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      let attempts = 0;
      const results = await Promise.allSettled(
        sessions.map((session, i) =>
          session.transaction(async (query) => {
            // Prevent the retry, which would succeed because the other transaction has finished.
            if (++attempts > 2) throw new NotApplied('no retry');
            await query('SELECT * FROM counters WHERE name = $1', [`${name}-${1 - i}`]);
            hasRead[i]?.resolve();
            await hasRead[1 - i]?.promise;
            await query('INSERT INTO counters VALUES ($1, 1)', [`${name}-${i}`]);
          }, signal),
        ),
      );
      for (const session of sessions) session.close();
      return results.map(({ status }) => status).toSorted();
    };
    expect(await outcomes('serializable')).toEqual(['fulfilled', 'rejected']);
    expect(await outcomes('repeatable read')).toEqual(['fulfilled', 'fulfilled']);
  });

  test.runIf(failingDisks)('a primary that loses power soon after its first start has its data', async () => {
    const primary = postgresql.node('n1');
    await (await postgresql.openClient(register, 'n1')).write(invocation('p', 5));
    await primary.kill();
    await primary.disk?.crash({ pages: 0, names: 0 });
    await primary.start();
    await postgresql.waitUntilReady(primary);
    expect(await (await postgresql.openClient(register, 'n1')).read(invocation('p'))).toBe(5);
  });

  test('a killed primary restarts with its data, and a standby answers reads meanwhile', async () => {
    const one = await postgresql.openClient(register, 'n1');
    const own = await postgresql.openClient(register, 'n2', { reads: 'own' });
    await one.write(invocation('k', 7));
    await until(async () => (await own.read(invocation('k'))) === 7);
    const { signal } = invocation('');
    const session = await connectTo(postgresql.node('n1').address('sql'), 'serializable', signal);
    await postgresql.node('n1').kill();
    await expect(one.write(invocation('k', 8))).rejects.toThrow(Error);
    const query = (): Promise<unknown> => session.query('SELECT 1', [], signal);
    await expect(query()).rejects.toThrow(Error);
    await expect(query()).rejects.toBeInstanceOf(NotApplied);
    await expect(
      (await postgresql.openClient(register, 'n2')).write(invocation('k', 9)),
    ).rejects.toBeInstanceOf(NotApplied);
    expect(await own.read(invocation('k'))).toBe(7);
    // A kill during the next start could leave the lock file like this.
    await postgresql.node('n1').write?.({ 'database/postmaster.pid': '' });
    await postgresql.node('n1').start();
    await postgresql.waitUntilReady(postgresql.node('n1'));
    expect(await (await postgresql.openClient(register, 'n1')).read(invocation('k'))).toBe(7);
  });
}

/** Defines the test of a table that joins a publication after it has received rows. */
export function latePublication(runtime: Runtime): void {
  const postgresql = testCluster(system, runtime, {
    size: 1,
    workload: 'register',
    options: { subscription: 'late' },
  });

  test('a maintenance command publishes the table, and the subscriber then has all of its rows', async () => {
    const [context, primary] = [postgresql.context(), postgresql.node('n1')];
    const isPublished = async (): Promise<boolean> =>
      (await ask(primary, "SELECT 1 FROM pg_publication_tables WHERE pubname = 'copied'", context)).length >
      1;
    const client = await postgresql.openClient(register, 'n1');
    await client.write(invocation('before', 1));
    expect(await isPublished()).toBe(false);
    await system.admin?.['vacuum-full']?.run(primary, context);
    expect(await isPublished()).toBe(true);
    await client.write(invocation('after', 2));
    const verify = () => system.verify?.(postgresql.nodes, context, 'register');
    expect(await vi.waitFor(verify, { timeout: 30_000, interval: 500 })).toBe(
      'registers on n1, the subscriber',
    );
  });
}
