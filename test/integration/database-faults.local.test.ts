/** Tests the rival session of `held-locks` and `conflicts` on PostgreSQL. bench/drivers also covers MySQL and MongoDB. */
import { existsSync } from 'node:fs';
import postgres from 'postgres';
import { beforeAll, describe, expect, test } from 'vitest';
import postgresql from '../../docker/products/postgresql/system.ts';
import { localRuntime } from '../../harness/provision/local/local.ts';
import { unlessInside } from '../../harness/provision/local/testing/test-environment.ts';
import { testCluster } from '../../harness/provision/testing/test-cluster.ts';
import { seeded } from '../../harness/random.ts';
import { realTime } from '../../harness/support/time-real.ts';
import { open } from '../../nemesis/shared/databases/postgresql.ts';

const isMissing = !unlessInside.here || !existsSync('/usr/lib/postgresql');

const SCHEMA = `
  CREATE TABLE stock (id int PRIMARY KEY, n int);
  CREATE TABLE "Audited" (id int PRIMARY KEY, n int);
  INSERT INTO stock VALUES (1, 0); INSERT INTO "Audited" VALUES (1, 0);
  CREATE FUNCTION count_update() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n := OLD.n + 1; RETURN NEW; END';
  CREATE TRIGGER counts BEFORE UPDATE ON "Audited" FOR EACH ROW EXECUTE FUNCTION count_update()`;

describe.skipIf(isMissing)(`a rival in PostgreSQL${unlessInside.reason}`, { timeout: 300_000 }, () => {
  const cluster = testCluster(postgresql, localRuntime(), { size: 1 });
  const address = (): string => cluster.node('n1').address('sql');
  const connect = async () => {
    const sql = postgres(`postgres://postgres@${address()}/postgres`, { max: 1 });
    const run = async (text: string) => [...(await sql.unsafe(text))];
    await run(
      'SET lock_timeout = 0; SET deadlock_timeout = 1000; SET idle_in_transaction_session_timeout = 0',
    );
    return { run, [Symbol.asyncDispose]: () => sql.end({ timeout: 0 }) };
  };
  const openRival = async () => {
    const login = {
      product: 'postgresql',
      service: 'n1',
      port: 0,
      user: '',
      password: '',
      database: '',
    } as const;
    const rival = await open({ ...login, address }, { time: realTime(), random: seeded(1) });
    return Object.assign(rival, { [Symbol.asyncDispose]: () => rival.close() });
  };
  beforeAll(async () => {
    await using session = await connect();
    await session.run(SCHEMA);
  }, 120_000);

  test('causes deadlocks and serialization failures, and changes no data, not even through a trigger', async () => {
    await using app = await connect();
    const errors = new Set<string>();
    let committed = 0;
    const isDone = (): boolean => errors.has('deadlock') && errors.has('serialize');
    const ordering = (async () => {
      while (!isDone())
        try {
          await app.run('BEGIN ISOLATION LEVEL REPEATABLE READ');
          await app.run('UPDATE "Audited" SET n = n; SELECT pg_sleep(0.05); UPDATE stock SET n = n + 1');
          await app.run('COMMIT');
          committed++;
        } catch (error) {
          errors.add(/deadlock|serialize/.exec(String(error))?.[0] ?? String(error));
          await app.run('ROLLBACK');
        }
    })();
    await expect.poll(() => committed, { timeout: 60_000 }).toBeGreaterThan(25);
    await using rival = await openRival();
    for (let round = 0; !isDone(); round++) await rival.compete(round);
    await ordering;
    expect(await app.run('SELECT n FROM stock UNION SELECT n FROM "Audited"')).toEqual([{ n: committed }]);
  });

  test('blocks writes until it unlocks the tables', async () => {
    await using rival = await openRival();
    await rival.lock();
    expect(await rival.blocksWrites()).toBe(true);
    await rival.unlock();
    expect(await rival.blocksWrites()).toBe(false);
  });
});
