/** An order is a document in which one transaction sets three fields. The transaction also counts the sale. */
import { setTimeout as sleep } from 'node:timers/promises';
import { MongoClient } from 'mongodb';

const url = process.env.DATABASE_URL;
const client = new MongoClient(url);
const [orders, products] = ['orders', 'products'].map((name) => client.db().collection(name));
const PARTS = ['reserved', 'paid', 'confirmed'];
const PRODUCTS = 200;
const anyProduct = () => Math.floor(Math.random() * PRODUCTS);

export async function prepare() {
  const admin = client.db('admin');
  const config = { _id: 'shop', members: [{ _id: 0, host: 'db:27017' }] };
  if ((await admin.command({ hello: 1 })).setName === undefined)
    await admin.command({ replSetInitiate: config });
  while (!(await admin.command({ hello: 1 })).isWritablePrimary) await sleep(200);
  if ((await products.countDocuments()) > 0) return;
  await client.db().createCollection('orders');
  await products.insertMany(Array.from({ length: PRODUCTS }, (_, _id) => ({ _id, sold: 0 })));
}

export async function countParts(prefix) {
  const all = await orders.find({ _id: { $gte: prefix, $lt: `${prefix}~` } }).toArray();
  return Object.fromEntries(all.map((order) => [order._id, PARTS.filter((part) => order[part]).length]));
}

export const cases = {
  async mongoose() {
    const { default: mongoose } = await import('mongoose');
    await mongoose.connect(url);
    const Order = mongoose.model('order', {
      _id: String,
      reserved: Boolean,
      paid: Boolean,
      confirmed: Boolean,
    });
    const Product = mongoose.model('product', { _id: Number, sold: Number });
    return async (_id) => {
      await Order.create({ _id });
      const order = await Order.findById(_id);
      await mongoose.connection.transaction(async (session) => {
        order.reserved = true;
        await order.save({ session });
        order.paid = true;
        order.confirmed = true;
        await order.save({ session });
        await Product.updateOne({ _id: anyProduct() }, { $inc: { sold: 1 } }, { session });
      });
    };
  },
  'mongodb-driver': () => async (_id) => {
    await orders.insertOne({ _id });
    await client.withSession((session) =>
      session.withTransaction(async () => {
        await orders.updateOne({ _id }, { $set: { reserved: true } }, { session });
        await orders.updateOne({ _id }, { $set: { paid: true, confirmed: true } }, { session });
        await products.updateOne({ _id: anyProduct() }, { $inc: { sold: 1 } }, { session });
      }),
    );
  },
};
