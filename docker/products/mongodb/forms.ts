/** The equivalent ways in which the clients read and change a document. */
import type { Key } from 'knossos-js';
import type { Call, ChooseForm, Settings } from 'labrys';
import {
  type ClientSession,
  type Collection,
  type Document,
  isConflict,
  type ReplicaSet,
} from './connection.ts';

/**
 * A stored document. Each object of a workload is a single document, because only reads of a single document can be
 * linearizable.
 */
export interface Stored {
  readonly _id: Key;
  /** The object's key, if the option `key-field` selects this field instead of `_id`. */
  readonly key?: Key;
  readonly value?: number;
  readonly elements?: readonly number[];
}

/** Maps the name of each workload that has forms to its collection. */
export const COLLECTION_OF: Readonly<Record<string, string>> = {
  register: 'registers',
  set: 'sets',
  counter: 'counters',
  'list-append': 'lists',
  bank: 'accounts',
};

/**
 * Maps the name of a form to the index through which it finds a document. The indexed fields never change, because a read
 * may miss a document whose entry moves.
 */
export const INDEXES = {
  'by-hashed-index': { _id: 'hashed' },
  'by-compound-index': { _id: -1, absent: 1 },
} as const;

const FORMS = [
  'find-and-modify',
  'pipeline',
  'bulk-write',
  'replace',
  'insert-first',
  'aggregate',
  'in-list',
  'key-range',
  'explicit-transaction',
  'abort',
];

const WATCH_FORMS = ['several-keys', 'shared-connection', 'small-batches'];

/** Returns the names of the forms. See {@link System.forms}. */
export function forms(options: Settings['options'], workload: string): readonly string[] {
  if (!Object.hasOwn(COLLECTION_OF, workload)) return workload === 'watch' ? WATCH_FORMS : [];
  const indexes = options['key-field'] === 'key' ? [] : Object.keys(INDEXES);
  return [...FORMS, ...indexes];
}

/** A change to a document, which is created if it does not exist. */
export type Change = readonly [kind: 'set' | 'add' | 'append', value: number];

const UPDATES = {
  set: (value: number) => [{ $set: { value } }, { value }],
  add: (value: number) => [{ $inc: { value } }, { value: { $add: [{ $ifNull: ['$value', 0] }, value] } }],
  append: (value: number) => [
    { $push: { elements: value } },
    { elements: { $concatArrays: [{ $ifNull: ['$elements', []] }, [value]] } },
  ],
} satisfies Record<string, (value: number) => [update: Document, fieldsOfPipeline: Document]>;

type Way<T> = () => Promise<T>;

/** Reads and changes the documents of one collection for one call, possibly within a transaction. */
export class Documents {
  readonly #collection: Collection<Stored>;
  readonly #keyField: string;
  readonly #form: ChooseForm;
  readonly #options: { readonly session?: ClientSession };

  constructor(
    collection: Collection<Stored>,
    { keyField }: ReplicaSet,
    { form }: Pick<Call, 'form'>,
    session?: ClientSession,
  ) {
    this.#collection = collection;
    this.#keyField = keyField;
    this.#form = form;
    this.#options = session ? { session } : {};
  }

  async read(key: Key): Promise<Stored | null> {
    const options = { ...this.#options, ...this.#hint() };
    const filter = this.#form<Document>({
      plain: this.#where(key),
      'in-list': this.#where({ $in: [key] }),
      // A hashed index cannot answer a range.
      'key-range': options.hint ? undefined : this.#where({ $gte: key, $lte: key }),
    });
    return await this.#form<Way<Stored | null>>({
      plain: () => this.#collection.findOne(filter, options),
      aggregate: async () =>
        (await this.#collection.aggregate<Stored>([{ $match: filter }], options).toArray())[0] ?? null,
    })();
  }

  async upsert(key: Key, [kind, value]: Change): Promise<void> {
    const [plain, fields] = UPDATES[kind](value);
    const update = (): Document => this.#form<Document>({ plain, pipeline: [{ $set: fields }] });
    const [collection, options] = [this.#collection, { ...this.#options, upsert: true }];
    const filter = this.#where(key);
    const insertFirst = () =>
      collection
        .insertOne({ ...filter, ...(kind === 'append' ? { elements: [value] } : { value }) } as Stored)
        .catch((error: unknown) =>
          isConflict(error)
            ? collection.updateOne(filter, update(), options)
            : Promise.reject(error as Error),
        );
    await this.#form<Way<unknown>>({
      plain: () => collection.updateOne(filter, update(), { ...options, ...this.#hint() }),
      'find-and-modify': () => collection.findOneAndUpdate(filter, update(), options),
      'bulk-write': () =>
        collection.bulkWrite(
          [
            { updateOne: { filter: { _id: 'absent' }, update: plain } },
            { updateOne: { filter, update: update(), upsert: true } },
          ],
          this.#options,
        ),
      replace:
        kind === 'set' ? () => collection.replaceOne(filter, { ...filter, value }, options) : undefined,
      // An error would abort a transaction.
      'insert-first': this.#options.session ? undefined : insertFirst,
    })();
  }

  async compareAndSet(key: Key, from: number, value: number): Promise<boolean> {
    const [collection, filter] = [this.#collection, { ...this.#where(key), value: from }];
    const before = await this.#form<Way<Stored | null>>({
      plain: () => collection.findOneAndUpdate(filter, { $set: { value } }),
      pipeline: () => collection.findOneAndUpdate(filter, [{ $set: { value } }]),
      replace: () => collection.findOneAndReplace(filter, { ...filter, value }),
    })();
    return before !== null;
  }

  async delete(key: Key): Promise<void> {
    const [collection, filter] = [this.#collection, this.#where(key)];
    await this.#form<Way<unknown>>({
      plain: () => collection.deleteOne(filter),
      'find-and-modify': () => collection.findOneAndDelete(filter),
      'bulk-write': () => collection.bulkWrite([{ deleteOne: { filter } }]),
    })();
  }

  #where(condition: Key | Document): Document {
    return { [this.#keyField]: condition };
  }

  #hint(): { readonly hint?: Document } {
    const hints = Object.entries(INDEXES).map(([name, hint]) => [name, { hint }] as const);
    return this.#form<{ readonly hint?: Document }>({ plain: {}, ...Object.fromEntries(hints) });
  }
}

/** Runs a transaction on one collection. In one of ten calls, it may abort the transaction instead of committing it. */
export function transactionOn<T>(
  members: ReplicaSet,
  name: string,
  call: Pick<Call, 'form' | 'signal'>,
  act: (documents: Documents) => Promise<T>,
): Promise<T> {
  const aborts = call.form({ plain: false, abort: ++transactions % 10 === 0 ? true : undefined });
  return members.transaction(async (db, session) => {
    const result = await act(new Documents(db.collection(name), members, call, session));
    if (aborts) throw new Error('the transaction was aborted on purpose');
    return result;
  }, call.signal);
}

let transactions = 0;
