/** An order has three rows, which are inserted at first and then marked as paid in one transaction. */
import mysql from 'mysql2/promise';

const url = process.env.DATABASE_URL;
/** The network is private to the test, so the server's key can be trusted. */
const options = { uri: url, allowPublicKeyRetrieval: true };
const admin = mysql.createPool(options);

export async function prepare() {
  await admin.query(
    'CREATE TABLE IF NOT EXISTS items (id VARCHAR(60) PRIMARY KEY, order_ VARCHAR(60), paid INT)',
  );
}

export async function countParts(prefix) {
  const query = 'SELECT order_, COUNT(*) AS parts FROM items WHERE paid AND order_ LIKE ? GROUP BY order_';
  const [rows] = await admin.query(query, [`${prefix}%`]);
  return Object.fromEntries(rows.map(({ order_, parts }) => [order_, parts]));
}

const itemsOf = (id) => [1, 2, 3].map((number) => ({ id: `${id}/${number}`, order_: id, paid: 0 }));

async function knex(payAll) {
  const db = (await import('knex')).default({ client: 'mysql2', connection: options });
  return async (id) => {
    const items = itemsOf(id);
    await db('items').insert(items);
    await db.transaction((tx) =>
      payAll(items, (item) => tx('items').where({ id: item.id }).update({ paid: 1 })),
    );
  };
}

export const cases = {
  async 'typeorm-save'() {
    const { DataSource, EntitySchema } = await import('typeorm');
    const columns = { id: { type: String, primary: true }, order_: { type: String }, paid: { type: Number } };
    const Item = new EntitySchema({ name: 'items', columns });
    const db = await new DataSource({
      type: 'mysql',
      url,
      extra: { allowPublicKeyRetrieval: true },
      entities: [Item],
    }).initialize();
    return async (id) => {
      const items = itemsOf(id);
      await db.manager.insert(Item, items);
      await db.manager.save(
        Item,
        items.map((item) => ({ ...item, paid: 1 })),
      );
    };
  },
  'knex-all': () => knex((items, pay) => Promise.all(items.map(pay))),
  'knex-in-turn': () =>
    knex(async (items, pay) => {
      for (const item of items) await pay(item);
    }),
};
