/**
 * Generates documents, indexes, queries and updates from MongoDB's manual. Most fields have a fixed type, so that no update
 * fails halfway: `n` is a number, `s` a string, `t` a date, `a` an array of numbers, and `o` an array of documents. The field
 * `x` holds anything, and `u` is reserved for unique indexes.
 */
import type { Random } from 'labrys';
import type { Document } from '../connection.ts';

export const IGNORE_CASE = { locale: 'en', strength: 2 };
export const IDS = 60;
const STRINGS = ['', 'a', 'A', 'ab', 'aB', 'b', 'B', 'c'.repeat(200)];
const SCALARS = ['n', 's', 't'];
const PATHS = [...SCALARS, 'a', 'o.p', 'o.q', 'x', 'x.p'];
const COMPARISONS = ['$eq', '$ne', '$lt', '$lte', '$gt', '$gte'];

export class Syntax {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  readonly #oneOf = <T>(...choices: (() => T)[]): T => this.#random.pick(choices)();
  readonly #number = (): number => this.#random.pick([-1, 0, 1, 1.5, 2, 3, 4, 2 ** 33]);
  readonly #pair = (): Document => ({ p: this.#number(), q: this.#number() });
  readonly #list = <T>(item: () => T): T[] => Array.from({ length: this.#random.below(4) }, item);
  readonly #direction = (): number => this.#random.pick([1, -1]);

  value(path: string): unknown {
    const { below, pick } = this.#random;
    if (path === '_id') return below(IDS);
    if (path === 's') return pick(STRINGS);
    if (path === 't') return new Date(Date.UTC(pick([1969, 2020, 2020, 2020, 2040]), 0, 1, 0, 25 * below(6)));
    if (path !== 'x') return this.#number();
    return this.#oneOf<unknown>(
      this.#number,
      this.#pair,
      () => pick([null, true, ...STRINGS]),
      () => this.#list(() => this.value('x')),
    );
  }

  /** Returns a document without an `_id`. The fields `n`, `s` and `x` may be missing. */
  document(): Document {
    const fields = ['t', ...['n', 's', 'x'].filter(() => this.#random.below(5) > 0)];
    return {
      ...Object.fromEntries(fields.map((field) => [field, this.value(field)])),
      a: this.#list(this.#number),
      o: this.#list(this.#pair),
    };
  }

  /** Returns an index. It covers at most one array, because the server would otherwise reject some documents. */
  index(name: string, isTimeSeries: boolean): Document {
    const { below, pick, shuffle } = this.#random;
    const arrays = isTimeSeries ? [] : pick([[], ['a'], ['x'], ['x.p'], ['o.p', 'o.q']]);
    const paths = shuffle([...shuffle(SCALARS).slice(1), ...arrays]).slice(0, 1 + below(3));
    const key = Object.fromEntries(paths.map((path) => [path, this.#direction()]));
    if (isTimeSeries) return { name, key };
    return {
      name,
      key,
      ...pick([
        {},
        {},
        { sparse: true },
        { collation: IGNORE_CASE },
        {
          partialFilterExpression: {
            [pick(['n', 'a'])]: pick([{ $exists: true }, { $gte: this.#number() }]),
          },
        },
        { key: { [pick(['$**', 'o.$**', 'x.$**'])]: 1 } },
        { key: { [pick(SCALARS)]: 'hashed' } },
      ]),
    };
  }

  filter(depth = 2): Document {
    const { below, pick } = this.#random;
    if (depth > 0 && below(3) === 0)
      return {
        [pick(['$and', '$and', '$or', '$or', '$nor'])]: [this.filter(depth - 1), this.filter(depth - 1)],
      };
    const path = pick(['_id', ...PATHS]);
    const compare = (at = path): Document => {
      const value = this.value(at);
      // In MongoDB 4.2, an index changes which values are greater or less than an array.
      return { [pick(Array.isArray(value) ? ['$eq', '$ne'] : COMPARISONS)]: value };
    };
    return this.#oneOf<Document>(
      () => ({ [path]: compare() }),
      () => ({ [path]: { ...compare(), ...compare() } }),
      () => ({ [path]: { $not: compare() } }),
      () => ({ [path]: { [pick(['$in', '$nin', '$all'])]: this.#list(() => this.value(path)) } }),
      () => ({
        [path]: pick([null, { $ne: null }, { $exists: true }, { $exists: false }, { $type: 'number' }]),
      }),
      () =>
        pick([
          { a: { $elemMatch: { ...compare('a'), ...compare('a') } } },
          { o: { $elemMatch: { p: compare('o.p'), q: compare('o.q') } } },
          { a: { $size: below(3) } },
          { s: { $regex: pick(['^a', 'b$', '^a|B']) } },
          { $expr: { [pick(COMPARISONS)]: ['$n', this.#number()] } },
        ]),
    );
  }

  /** Returns an order without ties. */
  sort(): Document {
    return { [this.#random.pick(['_id', 'a', ...SCALARS])]: this.#direction(), _id: this.#direction() };
  }

  /** Returns a pipeline whose result does not depend on the plan, apart from its order. */
  query(): Document[] {
    const { below, pick } = this.#random;
    const field = pick(['n', 't']);
    return [
      { $match: this.filter() },
      ...pick<Document[]>([
        [{ $project: { _id: 1 } }],
        [{ $count: 'count' }],
        [{ $sort: this.sort() }, { $skip: below(3) }, { $limit: 1 + below(5) }],
        [{ $sort: { t: this.#direction() } }, { $limit: 1 + below(5) }, { $project: { _id: 0, t: 1 } }],
        [{ $group: { _id: `$${field}` } }],
        [{ $group: { _id: pick([null, '$n']), min: { $min: `$${field}` }, max: { $max: '$t' } } }],
        [
          { $sort: { n: this.#direction(), t: this.#direction() } },
          { $group: { _id: '$n', t: { [pick(['$first', '$last'])]: '$t' } } },
        ],
        [{ $unwind: '$a' }, { $group: { _id: '$a', count: { $sum: 1 } } }],
      ]),
    ];
  }

  /** Returns the fields of an update statement that say what it changes. */
  change(): Document {
    const { below, pick } = this.#random;
    const [n, field] = [this.#number(), pick(['x', ...SCALARS])];
    const stage = (): Document =>
      pick([
        { $set: { [field]: { $literal: this.value(field) } } },
        { $set: { a: pick([{ $reverseArray: '$a' }, { $concatArrays: ['$a', [n]] }, '$o.p']) } },
        { $set: { o: { $slice: ['$o', pick([-1, 1, 2])] }, x: pick(['$a', '$o', '$s']) } },
        { $unset: pick(['n', 's', 'x', 'x.p', 'o.q']) },
        { $replaceWith: { $mergeObjects: [{ _id: '$_id', n }, '$$ROOT'] } },
      ]);
    const scalar = pick([
      { $set: { [field]: this.value(field) } },
      { [pick(['$inc', '$min', '$max'])]: { n } },
      { $mul: { n: pick([-1, 2]) } },
      { $unset: { [pick(['n', 's', 'x'])]: 1 } },
      { $rename: { [pick(['n', 's'])]: 'x' } },
    ]);
    const array = pick([
      { $push: { a: { $each: this.#list(this.#number), $position: below(3), $slice: pick([-4, 4]) } } },
      { $push: { o: { $each: [this.#pair()], ...pick([{}, { $sort: { p: 1, q: 1 }, $slice: 3 }]) } } },
      { $addToSet: { a: n } },
      { $pop: { [pick(['a', 'o'])]: this.#direction() } },
      { $pull: pick([{ a: { $gte: n } }, { o: { p: n } }]) },
      { $inc: { [pick(['a.0', 'a.$[]', 'o.0.p', 'o.$[].q'])]: 1 } },
    ]);
    return pick([
      { u: scalar },
      { u: array },
      { u: { ...scalar, ...array } },
      { u: [stage(), stage()] },
      { u: { $set: { 'o.$[e].q': n } }, arrayFilters: [{ 'e.p': { $lte: n } }] },
    ]);
  }
}
