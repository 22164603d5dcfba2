// A package from npm behind HTTP. A set has `POST /KEY` and `GET /`. Registers have `PUT /KEY/VALUE` and `GET /KEY`.
// Usage: node server.mjs PACKAGE HOST PORT PEER..., in the data folder.
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { promisify } from 'node:util';

const [name, host, port, ...peers] = process.argv.slice(2);
const file = `${process.cwd()}/store.json`;
const readKeys = () => (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : []);

/**
 * Each function gets a package's exports, and opens a store with default settings. `add` resolves when the package reports the
 * write as done. An embedded store returns it with the keys that it has `loaded`. A replicated one returns `put` and `get`.
 */
const stores = {
  async '@seald-io/nedb'({ default: Datastore }) {
    const db = new Datastore({ filename: file });
    await db.loadDatabaseAsync();
    return { loaded: db.getAllData().map(({ key }) => key), add: (key) => db.insertAsync({ key }) };
  },
  conf({ default: Conf }) {
    const db = new Conf({ cwd: process.cwd() });
    return { loaded: Object.keys(db.store), add: (key) => db.set(key, 1) };
  },
  async dirty({ default: Dirty }) {
    const db = new Dirty(file);
    await once(db, 'load');
    const loaded = [];
    db.forEach((key) => loaded.push(key));
    return { loaded, add: (key) => promisify(db.set).call(db, key, 1) };
  },
  async jsondown({ default: JsonDown }) {
    const db = new JsonDown(file);
    await promisify(db.open).call(db);
    const iterator = db.iterator();
    const loaded = [];
    for (let key; (key = await promisify(iterator.next).call(iterator));) loaded.push(String(key));
    return { loaded, add: (key) => promisify(db.put).call(db, key, '1') };
  },
  async 'keyv-file'({ KeyvFile }) {
    const db = new KeyvFile({ filename: file });
    return { loaded: await db.keys(), add: (key) => db.set(key, 1) };
  },
  async level({ Level }) {
    const db = new Level('level');
    return { loaded: await db.keys().all(), add: (key) => db.put(key, '1') };
  },
  async lokijs({ default: Loki }) {
    const db = new Loki(file);
    await promisify(db.loadDatabase).call(db, {});
    const keys = db.addCollection('keys');
    return {
      loaded: keys.find().map(({ key }) => key),
      add(key) {
        keys.insert({ key });
        return promisify(db.saveDatabase).call(db);
      },
    };
  },
  async lowdb() {
    const { JSONFilePreset } = await import('lowdb/node');
    const db = await JSONFilePreset(file, []);
    return { loaded: db.data, add: (key) => db.update((keys) => keys.push(key)) };
  },
  async 'node-json-db'({ JsonDB, Config }) {
    const db = new JsonDB(new Config(file));
    return { loaded: Object.keys(await db.getData('/')), add: (key) => db.push(`/${key}`, 1) };
  },
  async 'node-persist'({ default: db }) {
    await db.init();
    return { loaded: await db.keys(), add: (key) => db.setItem(key, 1) };
  },
  // Only the lock keeps concurrent additions from overwriting each other.
  async 'proper-lockfile'({ lock }) {
    const { default: write } = await import('write-file-atomic');
    const retries = { retries: 5, minTimeout: 10 };
    return {
      loaded: readKeys(),
      async add(key) {
        const release = await lock(file, { realpath: false, stale: 2000, retries });
        try {
          await write(file, JSON.stringify([...readKeys(), key]));
        } finally {
          await release();
        }
      },
    };
  },
  // Raft, with its log in memory: a node that is killed forgets everything, so only faults of the network are fair.
  async skiff({ default: Skiff }) {
    const { default: memdown } = await import('memdown');
    const address = (peer) => `/ip4/${peer}/tcp/9490`;
    const node = Skiff(address(host), { db: memdown, peers: peers.map(address) });
    await promisify(node.start).call(node);
    const db = node.levelup();
    const get = promisify(db.get).bind(db);
    return {
      put: promisify(db.put).bind(db),
      get: (key) => get(key).catch((error) => (error.notFound ? null : Promise.reject(error))),
    };
  },
  'write-file-atomic'({ default: write }) {
    const keys = readKeys();
    return {
      loaded: keys,
      add(key) {
        keys.push(key);
        return write(file, JSON.stringify(keys));
      },
    };
  },
};

const store = await stores[name](await import(name));
// The list omits unacknowledged keys, which a store may lose without breaking a promise.
const acknowledged = new Set(store.loaded);
const actions = {
  HEAD() {},
  GET: (key) => (key ? store.get(key) : [...acknowledged]),
  PUT: (key, value) => store.put(key, value),
  async POST(key) {
    await store.add(key);
    acknowledged.add(key);
  },
};
createServer(async ({ method, url }, response) => {
  try {
    response.end(JSON.stringify(await actions[method](...url.split('/').slice(1))));
  } catch (error) {
    response.writeHead(500).end(String(error));
  }
}).listen(Number(port), host);
