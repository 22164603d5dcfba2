/** An order is a single statement, which the service cancels if it takes too long. The tables are those of postgresql.mjs. */
export { countParts, prepare } from './postgresql.mjs';

const connectionString = process.env.DATABASE_URL;
const TIMEOUT_MS = 2000;

const statement = (id) => `
  WITH o AS (INSERT INTO orders VALUES ('${id}')), p AS (INSERT INTO payments VALUES ('${id}', '${id}'))
  INSERT INTO receipts VALUES ('${id}', '${id}')`;

export const cases = {
  async 'knex-cancel'() {
    const db = (await import('knex')).default({ client: 'pg', connection: { connectionString } });
    return (id) =>
      db
        .raw(statement(id))
        .timeout(TIMEOUT_MS, { cancel: true })
        .catch((error) => {
          // Knex has another message for a cancellation that failed.
          throw Object.assign(error, { isCanceled: error.message.startsWith('Defined query timeout') });
        });
  },
  async 'postgres-js-cancel'() {
    const db = (await import('postgres')).default(connectionString, { prepare: false, max_pipeline: 1 });
    return async (id) => {
      const query = db.unsafe(statement(id)).execute();
      const timer = setTimeout(() => query.cancel(), TIMEOUT_MS);
      try {
        await query;
      } catch (error) {
        throw Object.assign(error, { isCanceled: error.code === '57014' });
      } finally {
        clearTimeout(timer);
      }
    };
  },
};
