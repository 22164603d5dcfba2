/** An order is one row in each of three tables, which one transaction inserts. */
import { appendFileSync, readFileSync } from 'node:fs';
import pg from 'pg';

const connectionString = process.env.DATABASE_URL;
/** A common setting, with which no request waits for the database indefinitely. */
const withTimeout = { connectionString, query_timeout: 5000 };
const admin = new pg.Pool({ connectionString, max: 2 });
/** Stands in for a mail server. The file survives a restart of the service. */
const OUTBOX = '/tmp/outbox';

export async function prepare() {
  appendFileSync(OUTBOX, '');
  await admin.query(`
    CREATE TABLE IF NOT EXISTS orders (id text PRIMARY KEY);
    CREATE TABLE IF NOT EXISTS payments (id text PRIMARY KEY, order_ text NOT NULL);
    CREATE TABLE IF NOT EXISTS receipts (id text PRIMARY KEY, order_ text NOT NULL);
    CREATE TABLE IF NOT EXISTS visits (id text PRIMARY KEY)`);
}

export async function countParts(prefix) {
  const { rows } = await admin.query(
    `SELECT id, count(*)::int AS parts
     FROM (SELECT id FROM orders UNION ALL SELECT id FROM payments UNION ALL SELECT id FROM receipts) AS parts
     WHERE starts_with(id, $1) GROUP BY id`,
    [prefix],
  );
  // A mail for an order that does not exist counts as one part of it.
  const mails = readFileSync(OUTBOX, 'utf8')
    .split('\n')
    .filter((id) => id.startsWith(prefix));
  return Object.fromEntries([...mails.map((id) => [id, 1]), ...rows.map(({ id, parts }) => [id, parts])]);
}

/** Inserts an order with `run`, which takes a statement. IDs come from the test, and need no escaping. */
async function insertOrder(id, run) {
  await run(`INSERT INTO orders VALUES ('${id}')`);
  await run(`INSERT INTO payments VALUES ('${id}', '${id}')`);
  await run(`INSERT INTO receipts VALUES ('${id}', '${id}')`);
}

/** Also records a visit, which is not important enough to fail the order. */
async function insertOrderAndVisit(id, run) {
  await insertOrder(id, run);
  await run(`INSERT INTO visits VALUES ('${id}')`).catch((error) => console.error(error.message));
}

async function knex(connection, insert) {
  const db = (await import('knex')).default({ client: 'pg', connection });
  return (id) => db.transaction((tx) => insert(id, async (text) => await tx.raw(text)));
}

async function kysely(connection, insert) {
  const { Kysely, PostgresDialect, sql } = await import('kysely');
  const db = new Kysely({ dialect: new PostgresDialect({ pool: new pg.Pool(connection) }) });
  return (id) => db.transaction().execute((tx) => insert(id, (text) => sql.raw(text).execute(tx)));
}

export const cases = {
  async prisma() {
    const [{ PrismaClient }, { PrismaPg }] = [
      await import('@prisma/client'),
      await import('@prisma/adapter-pg'),
    ];
    const db = new PrismaClient({ adapter: new PrismaPg({ connectionString }) });
    return (id) =>
      db.$transaction((tx) =>
        tx.orders.create({ data: { id, payments: { create: { id } }, receipts: { create: { id } } } }),
      );
  },
  knex: () => knex({ connectionString }, insertOrder),
  'knex-timeout': () => knex(withTimeout, insertOrder),
  'knex-catch': () => knex({ connectionString }, insertOrderAndVisit),
  'kysely-timeout': () => kysely(withTimeout, insertOrder),
  'kysely-catch': () => kysely({ connectionString }, insertOrderAndVisit),
  async 'drizzle-timeout'() {
    const db = (await import('drizzle-orm/node-postgres')).drizzle(new pg.Pool(withTimeout));
    return (id) => db.transaction((tx) => insertOrder(id, (text) => tx.execute(text)));
  },
  async 'typeorm-timeout'() {
    const { DataSource } = await import('typeorm');
    const db = await new DataSource({
      type: 'postgres',
      url: connectionString,
      extra: withTimeout,
    }).initialize();
    return (id) => db.transaction((tx) => insertOrder(id, (text) => tx.query(text)));
  },
  async 'pg-promise-timeout'() {
    const db = (await import('pg-promise')).default()(withTimeout);
    return (id) => db.tx((tx) => insertOrder(id, (text) => tx.none(text)));
  },
  async 'mikro-orm-timeout'() {
    const { MikroORM } = await import('@mikro-orm/postgresql');
    const { em } = await MikroORM.init({
      clientUrl: connectionString,
      driverOptions: { query_timeout: withTimeout.query_timeout },
      entities: [],
      discovery: { warnWhenNoEntities: false },
    });
    return (id) => em.fork().transactional((tx) => insertOrder(id, (text) => tx.execute(text)));
  },
  async 'sequelize-timeout'() {
    const { Sequelize } = await import('sequelize');
    const dialectOptions = { query_timeout: withTimeout.query_timeout };
    const db = new Sequelize(connectionString, { logging: false, dialectOptions });
    return (id) =>
      db.transaction((transaction) => insertOrder(id, (text) => db.query(text, { transaction })));
  },
  async 'sequelize-hook'() {
    const { Sequelize } = await import('sequelize');
    const db = new Sequelize(connectionString, { logging: false, isolationLevel: 'SERIALIZABLE' });
    return (id) =>
      db.transaction(async (transaction) => {
        transaction.afterCommit(() => appendFileSync(OUTBOX, `${id}\n`));
        await db.query(`SELECT count(*) FROM payments WHERE order_ = '${id}'`, { transaction });
        await insertOrder(id, (text) => db.query(text, { transaction }));
      });
  },
  async 'postgres-js'() {
    const db = (await import('postgres')).default(connectionString);
    return (id) => db.begin((tx) => insertOrder(id, (text) => tx.unsafe(text)));
  },
  async 'slonik-catch'() {
    const { createPool, sql } = await import('slonik');
    const db = await createPool(connectionString);
    const statement = (text) =>
      sql.unsafe(Object.freeze(Object.assign([text], { raw: Object.freeze([text]) })));
    return (id) => db.transaction((tx) => insertOrderAndVisit(id, (text) => tx.query(statement(text))));
  },
};
