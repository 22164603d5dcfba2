/**
 * The additional indexes through which clients can find a row. Each indexes its own expression of the key, so a condition
 * on that expression selects the index without any hint.
 */
import type { Settings } from 'labrys';

export interface KeyIndex {
  /** The part of `CREATE INDEX` that follows `USING`. `key` is the table's key as a text. */
  readonly definition: (key: string) => string;
  /** A condition that the index can answer, and that holds at least for the rows whose key is `given`. */
  readonly finds: (key: string, given: string) => string;
  /** A condition that the index can answer, and that holds for all rows. */
  readonly findsAll?: (key: string) => string;
  /** An expression by which the index can sort all rows. */
  readonly distance?: (key: string) => string;
  /** True if the index is too slow to build or to search if the table has more than 10,000 filler rows. */
  readonly isSlow?: true;
  /** The first major version that has this kind of index. */
  readonly since?: number;
}

const bucket = (key: string): string => `(hashtext(${key}) & 1023)`;
const tags = (key: string): string => `ARRAY[${key}, left(${key}, 14), 'all']`;
const words = (key: string): string => `array_to_tsvector(ARRAY[${key}, 'all'])`;
const range = (key: string, salt: string): string =>
  `int8range(hashtext(${key} || '${salt}'), hashtext(${key} || '${salt}'), '[]')`;

function ofPoints(salt: string, definition: (point: string) => string): KeyIndex {
  const point = (key: string): string =>
    `point(hashtext(${key} || '${salt}') & 255, hashtext(${key}) & 4095)`;
  return {
    definition: (key) => definition(point(key)),
    finds: (key, given) => `${point(key)} ~= ${point(given)}`,
    findsAll: (key) => `${point(key)} <@ box '(-1, -1), (5000, 5000)'`,
    distance: (key) => `${point(key)} <-> point(0, 0)`,
    isSlow: true,
  };
}

const BRIN = 'WITH (pages_per_range = 2, autosummarize = on)';

/** Maps the name of each form to the index that it uses. */
const KEY_INDEXES: Readonly<Record<string, KeyIndex>> = {
  // Many rows have the same entry, so the index is deduplicated.
  'by-btree': {
    definition: (key) => `btree (${bucket(key)} DESC)`,
    finds: (key, given) => `${bucket(key)} = ${bucket(given)}`,
    findsAll: (key) => `${bucket(key)} >= 0`,
  },
  'by-hash': {
    definition: (key) => `hash ((${key} || 'h'))`,
    finds: (key, given) => `${key} || 'h' = ${given} || 'h'`,
  },
  'by-gin': {
    definition: (key) => `gin ((${tags(key)})) WITH (gin_pending_list_limit = 64)`,
    finds: (key, given) => `${tags(key)} @> ${tags(given)}`,
    findsAll: (key) => `${tags(key)} && ARRAY['all']`,
    isSlow: true,
  },
  // A search for a prefix visits a range of entries. Without a pending list, each write changes the tree itself.
  'by-text-search': {
    definition: (key) => `gin (${words(key)}) WITH (fastupdate = off)`,
    finds: (key, given) => `${words(key)} @@ (quote_literal(${given}) || ':* & all')::tsquery`,
    findsAll: (key) => `${words(key)} @@ 'all'::tsquery`,
    isSlow: true,
  },
  'by-gist': {
    definition: (key) => `gist (${range(key, 'g')}) WITH (buffering = on)`,
    finds: (key, given) => `${range(key, 'g')} && ${range(given, 'g')}`,
    findsAll: (key) => `${range(key, 'g')} && int8range(NULL, NULL)`,
    isSlow: true,
  },
  'by-r-tree': ofPoints('r', (point) => `gist (${point})`),
  'by-radix-tree': {
    definition: (key) => `spgist ((${key} || 's'))`,
    finds: (key, given) => `${key} || 's' = ${given} || 's'`,
    findsAll: (key) => `${key} || 's' >= ''`,
    isSlow: true,
  },
  'by-quadtree': ofPoints('q', (point) => `spgist (${point})`),
  'by-kd-tree': ofPoints('k', (point) => `spgist (${point} kd_point_ops)`),
  'by-brin': {
    definition: (key) => `brin ((${key} || 'b'), ${range(key, 'b')}) ${BRIN}`,
    finds: (key, given) => `${key} || 'b' = ${given} || 'b' AND ${range(key, 'b')} && ${range(given, 'b')}`,
    isSlow: true,
  },
  'by-brin-bloom': {
    definition: (key) =>
      `brin ((${key} || 'f') text_bloom_ops, hashtext(${key} || 'm') int4_minmax_multi_ops) ${BRIN}`,
    finds: (key, given) =>
      `${key} || 'f' = ${given} || 'f' AND hashtext(${key} || 'm') = hashtext(${given} || 'm')`,
    isSlow: true,
    since: 14,
  },
};

/** Returns the condition that selects exactly the rows whose key is `given`, and that only this index can answer. */
export const conditionOf = ({ finds }: KeyIndex, key: string, given: string): string =>
  `${finds(`${key}::text`, given)} AND ${key} || '' = ${given}`;

/** Returns the indexes that are affordable with these options, and that this major version has. */
export const possibleIndexes = (options: Settings['options'], version = Infinity): [string, KeyIndex][] =>
  Object.entries(KEY_INDEXES).filter(
    ([, { isSlow, since = 0 }]) => since <= version && !(isSlow && Number(options['ballast'] ?? 0) > 10_000),
  );

/** Returns the indexes that the forms of a test use. */
export const enabledIndexes = ({ options, forms = [] }: Settings, version: number): [string, KeyIndex][] =>
  possibleIndexes(options, version).filter(([name]) => forms.includes(name));
