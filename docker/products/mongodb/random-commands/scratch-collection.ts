/**
 * A scratch collection has a random definition and random indexes. Its *twin* is an ordinary collection with no secondary
 * index. Both receive the same commands, one at a time, and must give the same results. After any unexpected error, the two
 * may differ, so the caller must not compare them again.
 */
import { type Random, seeded } from 'labrys';
import { wrongResult } from '../../../shared/stored-data/random-commands.ts';
import type { ClientSession, Db, Document, MongoClient, Timestamp } from '../connection.ts';
import { IDS, IGNORE_CASE, Syntax } from './random-syntax.ts';

/** The database is separate, so that its locks do not block the workload, and `move-primary` does not move it. */
export const SCRATCH = 'scratch';
const WRITES = 25;
const CAPACITY = 30;
/** The `_id` of the document that is written last. */
const LAST_ID = 1e6;
const DUPLICATE_KEY = 11000;
/** The codes of the errors which say that an equivalent index exists. */
const INDEX_EXISTS = [85, 86];
const MAJORITY = { writeConcern: { w: 'majority' } } as const;

type Kind = 'ordinary' | 'clustered' | 'capped' | 'time series';
/** Returns a write command for the collection with the given name. */
type Write = (name: string) => Document;

/** Returns JSON with sorted fields, because time series and change events do not preserve their order. */
const textOf = (document: Document): string =>
  JSON.stringify(document, (_, value: Document | null) =>
    value?.constructor === Object
      ? Object.fromEntries(
          Object.keys(value)
            .toSorted()
            .map((key) => [key, value[key]]),
        )
      : value,
  );

export const read = async (
  db: Db,
  name: string,
  stages: Document[] = [],
  options: Document = {},
): Promise<string[]> =>
  (await db.collection(name).aggregate(stages, options).toArray()).map(textOf).toSorted();

export class ScratchCollection {
  name: string;
  readonly #twin: string;
  readonly #kind: Kind;
  readonly #random: Random;
  readonly #syntax: Syntax;
  readonly #major: number;
  readonly #shards: readonly string[];
  readonly #indexes: Document[] = [];
  #nextId = 0;

  /** @param major the server's major version */
  constructor(seed: number, major: number, shards: readonly string[]) {
    [this.name, this.#twin] = [`c${seed}`, `twin${seed}`];
    this.#random = seeded(seed);
    this.#syntax = new Syntax(this.#random);
    this.#major = major;
    this.#shards = shards;
    const special: Kind[] = shards.length > 0 ? ['clustered'] : ['clustered', 'capped', 'time series'];
    this.#kind = this.#random.pick<Kind>(['ordinary', 'ordinary', ...(major >= 6 ? special : [])]);
  }

  /** Creates, changes and checks the collection. Returns its final documents, which a majority has stored. */
  async exercise(client: MongoClient, session: ClientSession): Promise<string[]> {
    const db = client.db(SCRATCH);
    const start = await this.#create(client);
    await this.#send(db, session, this.#insert(40));
    const maintenance = this.#maintain(client);
    maintenance.catch(() => {});
    for (let i = 0; i < WRITES; i++) await this.#step(db, session);
    await maintenance;
    // Unlike a read, this write waits until every shard has applied the transactions that have committed.
    if (this.#isSharded)
      await this.#send(db, session, (name) => ({
        delete: name,
        deletes: [{ q: { $expr: '$absent' }, limit: 0 }],
      }));
    await this.#send(db, session, (name) => ({
      insert: name,
      documents: [{ _id: LAST_ID, t: new Date(0), a: [0] }],
      ...MAJORITY,
    }));
    if (this.#kind === 'capped')
      await db.command({
        delete: this.#twin,
        deletes: [{ q: { _id: { $lte: this.#nextId - CAPACITY } }, limit: 0 }],
        ...MAJORITY,
      });
    const documents = await read(db, this.#twin);
    this.requireSame('reading all documents', await read(db, this.name), documents);
    await this.compareQueries(db, 30);
    if (this.#indexes.some(({ unique }) => unique)) {
      const stages = [{ $unwind: '$u' }, { $sortByCount: '$u' }, { $match: { count: { $gt: 1 } } }];
      this.requireSame('a search for duplicates of unique keys', await read(db, this.name, stages), []);
    }
    // A router delays events until every shard has written something later, which can take 10 s.
    if (this.#isGeneral && !this.#isSharded) {
      this.requireSame('replaying the change stream', await this.#replay(db, start), documents);
      if (this.#random.below(3) === 0) {
        await db.renameCollection(this.name, `${this.name}r`, MAJORITY);
        this.name += 'r';
      }
    }
    return documents;
  }

  async compareQueries(db: Db, count: number): Promise<void> {
    const { pick } = this.#random;
    // A hint for an index that omits documents changes the result.
    const complete = this.#indexes.filter(
      ({ key, sparse, partialFilterExpression }) =>
        !sparse && !partialFilterExpression && !textOf(key).includes('$**'),
    );
    for (let i = 0; i < count; i++) {
      const stages = this.#syntax.query();
      // Grouping with a hinted hashed index loses values, as findings/mongodb-hashed-distinct.sh shows.
      const groups = stages.some((stage) => '$group' in stage);
      const hints = complete
        .filter(({ key }) => !(groups && Object.values(key).includes('hashed')))
        .map(({ name }) => ({ hint: name }));
      const hint = pick([{}, pick([{}, ...hints])]);
      const options = pick([{}, {}, { batchSize: 10 }, { collation: IGNORE_CASE }]);
      const results = await Promise.all([
        read(db, this.name, stages, { ...options, ...hint }),
        read(db, this.#twin, stages, options),
      ]);
      this.requireSame(JSON.stringify({ stages, ...options, ...hint }), ...results);
    }
  }

  requireSame(what: string, actual: readonly string[], expected: readonly string[]): void {
    if (actual.join() === expected.join()) return;
    const only = (these: readonly string[], those: readonly string[]): string =>
      these.find((one) => !those.includes(one)) ?? 'none';
    throw wrongResult(
      `in the ${this.#kind} collection ${SCRATCH}.${this.name}, ${what} gave ${actual.length} results, and ${expected.length} were expected ` +
        `(unexpected: ${only(actual, expected)}; missing: ${only(expected, actual)}; indexes: ${JSON.stringify(this.#indexes)})`,
    );
  }

  /** Whether the collection supports all kinds of writes. */
  get #isGeneral(): boolean {
    return this.#kind === 'ordinary' || this.#kind === 'clustered';
  }

  get #isSharded(): boolean {
    return this.#shards.length > 0;
  }

  /** Returns a time at which the collection was empty. */
  async #create(client: MongoClient): Promise<Timestamp> {
    const { pick } = this.#random;
    const [db, admin] = [client.db(SCRATCH), client.db('admin')];
    const common = this.#isGeneral && !this.#isSharded ? pick([{}, {}, { collation: IGNORE_CASE }]) : {};
    const definition = {
      ordinary: {},
      clustered: { clusteredIndex: { key: { _id: 1 }, unique: true } },
      capped: { capped: true, size: 1e6, max: CAPACITY },
      'time series': {
        timeseries: { timeField: 't', metaField: 's', granularity: pick(['seconds', 'minutes']) },
      },
    }[this.#kind];
    await db.command({ create: this.#twin, ...common });
    const { operationTime } = await db.command({ create: this.name, ...common, ...definition });
    if (this.#isSharded) {
      await admin.command({ enableSharding: SCRATCH });
      await admin.command({ shardCollection: `${SCRATCH}.${this.name}`, key: { _id: 1 } });
      await admin.command({ split: `${SCRATCH}.${this.name}`, middle: { _id: IDS / 2 } });
    }
    await this.#build(db, [this.#index('i0'), this.#index('i1')]);
    return operationTime as Timestamp;
  }

  #index(name: string): Document {
    if (!this.#isGeneral || this.#isSharded || this.#random.below(5) > 0)
      return this.#syntax.index(name, this.#kind === 'time series');
    const scope = this.#random.pick([
      { sparse: true },
      { partialFilterExpression: { u: { $exists: true } } },
    ]);
    return { name, key: { u: 1 }, unique: true, ...scope };
  }

  async #build(db: Db, indexes: Document[]): Promise<void> {
    try {
      await db.command({
        createIndexes: this.name,
        indexes,
        ...(this.#major >= 5 && { commitQuorum: 'majority' }),
      });
    } catch (error) {
      if (![DUPLICATE_KEY, ...INDEX_EXISTS].includes((error as Document)['code'])) throw error;
    }
    const existing = await db.collection(this.name).indexes();
    this.#indexes.push(...indexes.filter(({ name }) => existing.some((index) => index.name === name)));
  }

  /** Runs commands that must not affect the documents. */
  async #maintain(client: MongoClient): Promise<void> {
    const db = client.db(SCRATCH);
    const find = { _id: this.#random.below(IDS) };
    await this.#build(db, [this.#index('i2'), this.#index('i3')]);
    if (this.#isSharded) {
      const home = await client
        .db('config')
        .collection<{ _id: string; primary: string }>('databases')
        .findOne({ _id: SCRATCH });
      const to = this.#shards.find((shard) => shard !== home?.primary);
      await client
        .db('admin')
        .command({ moveChunk: `${SCRATCH}.${this.name}`, find, to, _waitForDelete: true });
    } else
      await db.command({
        collMod: this.name,
        ...(this.#kind === 'time series'
          ? { timeseries: { granularity: 'hours' } }
          : { validator: { t: { $type: 'date' } } }),
      });
  }

  async #step(db: Db, session: ClientSession): Promise<void> {
    const { below } = this.#random;
    if (!this.#isGeneral) return await this.#send(db, session, this.#limitedWrite());
    if (below(4) === 0 && !this.#isSharded) return await this.#claim(db, session);
    // Outside of a transaction, a write of several documents may miss or repeat those of a moving chunk.
    if (below(4) > 0) return await this.#send(db, session, this.#write(!this.#isSharded));
    const [writes, commits] = [[this.#write(true), this.#write(true)], below(4) > 0];
    session.startTransaction({ readConcern: { level: 'snapshot' }, readPreference: 'primary', ...MAJORITY });
    try {
      for (const write of writes) await this.#send(db, session, write);
    } catch (error) {
      if (!(error as Document)['errorLabels']?.includes('TransientTransactionError')) throw error;
      return await session.abortTransaction();
    }
    await (commits ? session.commitTransaction() : session.abortTransaction());
  }

  #insert(count: number): Write {
    const documents = Array.from({ length: count }, () => ({
      _id: this.#nextId++,
      ...this.#syntax.document(),
    }));
    const ordered = this.#kind === 'capped' || this.#random.below(2) === 0;
    return (insert) => ({ insert, documents, ordered });
  }

  /** Returns a write that a capped collection or a time series supports. */
  #limitedWrite(): Write {
    if (this.#kind === 'capped' || this.#random.below(4) > 0) return this.#insert(3);
    const meta = (): Document => ({ s: this.#syntax.value('s') });
    const [q, u] = [meta(), { $set: meta() }];
    // Without the hint, a cached plan can delete too much, as findings/mongodb-time-series-delete.sh shows.
    const target =
      this.#major >= 7 ? { q: { $and: [q, this.#syntax.filter()] }, hint: { $natural: 1 } } : { q };
    const deletes = [{ ...target, limit: 0 }];
    return this.#random.pick<Write>([
      (update) => ({ update, updates: [{ q, u, multi: true }] }),
      (name) => ({ delete: name, deletes }),
    ]);
  }

  #write(multi: boolean): Write {
    const { below, pick } = this.#random;
    const syntax = this.#syntax;
    if (below(6) === 0) return this.#insert(3);
    const one = () => ({ _id: below(this.#nextId) });
    const updates = Array.from({ length: 1 + below(3) }, () =>
      pick([
        { q: one(), ...syntax.change() },
        { q: multi ? syntax.filter() : one(), multi, ...syntax.change() },
        { q: one(), u: pick([syntax.document(), { $setOnInsert: syntax.document() }]), upsert: true },
      ]),
    );
    const deletes = [
      multi ? { q: { $and: [syntax.filter(), { n: syntax.value('n') }] }, limit: 0 } : { q: one(), limit: 1 },
    ];
    const { u, ...rest } = syntax.change();
    const target = this.#isSharded ? { query: one() } : { query: syntax.filter(), sort: syntax.sort() };
    const action = below(4) === 0 ? { remove: true } : { update: u, ...rest, new: below(2) === 0 };
    const update: Write = (name) => ({ update: name, updates });
    return pick<Write>([
      update,
      update,
      update,
      (name) => ({ delete: name, deletes }),
      (findAndModify) => ({ findAndModify, ...target, ...action }),
    ]);
  }

  /** Gives a document keys for the unique index. The server may refuse only if another document has one of them. */
  async #claim(db: Db, session: ClientSession): Promise<void> {
    const { below, pick } = this.#random;
    const [_id, keys] = [below(8), [pick(['a', 'A', 'b']), below(3)]];
    const u = pick([keys, ...keys]);
    try {
      await this.#send(db, session, (update) => ({ update, updates: [{ q: { _id }, u: { $set: { u } } }] }));
    } catch (error) {
      if ((error as Document)['code'] !== DUPLICATE_KEY) throw error;
      const holders = await read(db, this.#twin, [{ $match: { _id: { $ne: _id }, u: { $in: [u].flat() } } }]);
      if (holders.length === 0)
        throw wrongResult(`no other document has the key in this error: ${(error as Error).message}`);
    }
  }

  /** All writes use one causally consistent session, so that the snapshot of a transaction includes the earlier ones. */
  async #send(db: Db, session: ClientSession, write: Write): Promise<void> {
    // In a replica set, the last write makes all earlier ones durable.
    const concern = session.inTransaction() ? {} : this.#isSharded ? MAJORITY : { writeConcern: { w: 1 } };
    const resultAt = async (name: string): Promise<string[]> => {
      const command = write(name);
      const { n, value, writeErrors, writeConcernError } = await db.command(
        { ...command, ...(!command['writeConcern'] && concern) },
        { session },
      );
      const failure = writeErrors?.[0] ?? writeConcernError;
      if (failure) throw Object.assign(new Error(failure.errmsg), { code: failure.code });
      // A time series may count buckets instead of documents, and an old shard counts its copies of a chunk that has moved.
      const isExact = this.#kind !== 'time series' && (!this.#isSharded || this.#major >= 6);
      return [textOf({ value, ...(isExact && { n }) })];
    };
    this.requireSame(JSON.stringify(write(this.name)), await resultAt(this.name), await resultAt(this.#twin));
  }

  /** Rebuilds the documents from the collection's change events. */
  async #replay(db: Db, startAtOperationTime: Timestamp): Promise<string[]> {
    const documents = new Map<number, Document>();
    for await (const event of db
      .collection(this.name)
      .aggregate([{ $changeStream: { startAtOperationTime } }])) {
      const {
        documentKey: { _id },
        operationType,
        fullDocument,
        updateDescription,
      } = event;
      if (operationType === 'delete') documents.delete(_id);
      else if (operationType === 'update') applyUpdate(documents.get(_id) ?? {}, updateDescription);
      else documents.set(_id, fullDocument);
      if (_id === LAST_ID) return [...documents.values()].map(textOf).toSorted();
    }
    throw new Error('the change stream was closed');
  }
}

function applyUpdate(
  document: Document,
  { truncatedArrays = [], removedFields, updatedFields }: Document,
): void {
  const set = (path: string, value: unknown): void => {
    const parts = path.split('.');
    const last = parts.pop() as string;
    parts.reduce((parent, part) => (parent[part] ??= {}), document)[last] = value;
  };
  for (const { field, newSize } of truncatedArrays) set(`${field}.length`, newSize);
  for (const path of removedFields) set(path, undefined);
  for (const [path, value] of Object.entries(updatedFields)) set(path, value);
}
