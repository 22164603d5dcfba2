/**
 * Changes the rows and the definition of a small table at random, and compares the table with a model. Such a scratch table
 * has features that the workloads' tables lack, such as a second unique key, a foreign key, nulls and large values.
 *
 * Faults cannot make the model wrong, because only one session ever writes to a table, and it stops at the first
 * unexpected error. Each transaction also stores the model's checksums, so any server can be checked later.
 */
import { randomUUID } from 'node:crypto';
import { type Random, seeded, type SystemContext } from 'labrys';
import { wrongResult } from '../../stored-data/random-commands.ts';
import { checksumOf } from '../../stored-data/agreement.ts';
import type { Query, Row, Session } from '../../sql/sql-session.ts';

export const CREATE_PREDICTIONS = 'CREATE TABLE predictions (name varchar(64) PRIMARY KEY, checksums text)';

type Value = number | string | null;
type ScratchRow = Readonly<{
  id: number;
  code: number | null;
  owner: number | null;
  amount: number;
  [column: string]: Value;
}>;
type Rows = readonly ScratchRow[];
type Condition = readonly [sql: string, holds: (row: ScratchRow) => boolean];

/** The number of different ids and codes in new rows. It is small, so that keys collide. */
const KEYS = 60;
const OWNERS = 5;
/** The most changes that are made to the definition of one table. */
const ALTERATIONS = 12;
const ADDED_TYPES = ['int', 'bigint NOT NULL', 'char(20)', 'varchar(300)', 'varchar(10) NOT NULL'];
const INDEXES = ['amount', 'amount DESC, code', 'owner, amount', 'note(10)', 'doubled', 'initial', 'total'];
/** Functional and multi-valued indexes are based on hidden virtual columns. */
const VIRTUAL_INDEXES = ['(amount + 1)', "(CAST(document->'$.tags' AS UNSIGNED ARRAY))"];

const literal = (value: Value | undefined): string => JSON.stringify(value).replaceAll('"', "'");

/** Adds the columns that the server computes to the rows of the model. */
const completed = (rows: Rows): readonly Row[] =>
  rows.map((row) => ({ ...row, doubled: row.amount * 2, total: row.amount + row.id }));

/** A row's `tag` is stored in a JSON document. */
const selectOf = (name: string): string =>
  `SELECT *, JSON_EXTRACT(document, '$.tags[0]') + 0 AS tag, NULL AS document FROM ${name}`;

const valuesOf = (rows: readonly Row[], column: string): readonly unknown[] =>
  rows.toSorted((a, b) => Number(a['id']) - Number(b['id'])).map((row) => row[column]);

const checksumsOf = (rows: readonly Row[]): Record<string, string> =>
  Object.fromEntries(Object.keys(rows[0] ?? { id: 0 }).map((one) => [one, checksumOf(valuesOf(rows, one))]));

class ScratchTable {
  readonly #name = `scratch_${randomUUID().slice(0, 8)}`;
  readonly #random: Random;
  /** A partitioned table can have neither a foreign key nor a second unique key. */
  readonly #onDelete: 'CASCADE' | 'SET NULL' | undefined;
  readonly #isPartitioned: boolean;
  /** A table with virtual columns is kept simple in other respects. See mysql/README.md. */
  readonly #hasVirtualColumns: boolean;
  readonly #indexes = new Set<string>();
  /** Maps each added column to its type. */
  readonly #added = new Map<string, string>();
  readonly #definitions: string[] = [];
  #lastWrite = '';
  #rows: Rows = [];

  constructor(random: Random, mayCascade: boolean) {
    this.#random = random;
    this.#isPartitioned = random.below(4) === 0;
    this.#hasVirtualColumns = !this.#isPartitioned && random.below(3) === 0;
    this.#onDelete =
      !mayCascade || this.#isPartitioned || this.#hasVirtualColumns
        ? undefined
        : random.pick([undefined, 'CASCADE', 'SET NULL'] as const);
  }

  async create(query: Query): Promise<void> {
    const [name, random] = [this.#name, this.#random];
    if (this.#onDelete) {
      await query(`CREATE TABLE ${name}_owners (id int PRIMARY KEY)`);
      await query(
        `INSERT INTO ${name}_owners VALUES ${Array.from({ length: OWNERS }, (_, i) => `(${i})`).join()}`,
      );
    }
    const storage = this.#hasVirtualColumns ? 'VIRTUAL' : 'STORED';
    const parts = [
      'id int, code int, owner int, amount int NOT NULL, note text, document json',
      `total int AS (amount + id) STORED, doubled int AS (amount * 2) ${storage}, initial varchar(1) AS (LEFT(note, 1)) ${storage}`,
      `PRIMARY KEY (${this.#primaryKey()}), ${this.#isPartitioned ? '' : 'UNIQUE '}KEY (code), KEY (owner)`,
      ...new Set([this.#unusedIndex(), this.#unusedIndex()]),
      ...(this.#onDelete
        ? [`FOREIGN KEY (owner) REFERENCES ${name}_owners (id) ON UPDATE CASCADE ON DELETE ${this.#onDelete}`]
        : []),
    ];
    const format = random.pick(['DYNAMIC', 'DYNAMIC', 'COMPACT', 'REDUNDANT', 'COMPRESSED']);
    const definition = `(${parts.join(', ')}) ROW_FORMAT = ${format}${this.#isPartitioned ? ' PARTITION BY HASH (id) PARTITIONS 2' : ''}`;
    this.#definitions.push(definition);
    await query(`CREATE TABLE ${name} ${definition}`);
  }

  /** Runs a transaction of a few writes, some of which it rolls back. */
  async write(session: Session, signal: AbortSignal): Promise<void> {
    this.#rows = await session.transaction(async (query) => {
      let rows = this.#rows;
      for (let left = 1 + this.#random.below(4); left > 0; left--) {
        const isUndone = this.#random.below(4) === 0;
        if (isUndone) await query('SAVEPOINT attempt');
        const changed = await this.#change((sql) => query((this.#lastWrite = sql)), rows);
        if (isUndone) await query('ROLLBACK TO SAVEPOINT attempt');
        else rows = changed;
      }
      await this.#compare(query, rows, 'the writer', ['TRUE', () => true]);
      await this.#search(query, rows, 'the writer', this.#random.pick(['', 'FOR UPDATE']));
      await query('REPLACE INTO predictions VALUES ($1, $2)', [
        this.#name,
        JSON.stringify(checksumsOf(completed(rows))),
      ]);
      return rows;
    }, signal);
  }

  /** Requires a snapshot to show the present rows both before and after `act` changes them. */
  async underSnapshot(session: Session, signal: AbortSignal, act: () => Promise<void>): Promise<void> {
    await session.transaction(async (query) => {
      const rows = this.#rows;
      await this.#compare(query, rows, 'a new snapshot', ['TRUE', () => true]);
      await act();
      for (let i = 0; i < 6; i++) await this.#search(query, rows, 'an old snapshot');
    }, signal);
  }

  /** Changes the table's definition, and calls `write` again and again in the meantime. */
  async alter(query: Query, write: () => Promise<void>): Promise<void> {
    const random = this.#random;
    const [column, type] = [`added${this.#definitions.length}`, random.pick(ADDED_TYPES)];
    const initial = this.#valueOf(type);
    const position = random.pick(['', ' FIRST', ' AFTER id', ' AFTER note', ' AFTER total']);
    const add = `ADD ${column} ${type} DEFAULT ${literal(initial)}${position}`;
    const [old] = random.shuffle([...this.#added.keys()]);
    const change = random.pick([
      () => add,
      () => add,
      () => (old ? this.#drop(old) : add),
      () => (old ? `${this.#drop(old)}, ${add}` : add),
      // Existing rows must keep the default with which the column was added.
      () => (old ? `ALTER ${old} SET DEFAULT 77` : add),
      () => `MODIFY amount ${random.pick(['int', 'bigint'])} NOT NULL${position}`,
      () => `ADD ${this.#unusedIndex()}`,
      () => `DROP PRIMARY KEY, ADD PRIMARY KEY (${this.#primaryKey()})`,
      () => (this.#isPartitioned ? 'ADD PARTITION PARTITIONS 1' : 'FORCE'),
    ])();
    this.#definitions.push(change);
    const altering = { isRunning: true };
    const altered = query(`ALTER TABLE ${this.#name} ${change}`).finally(() => (altering.isRunning = false));
    altered.catch(() => {});
    // These two cases have problems in current versions. See mysql/README.md.
    const mayWrite = !this.#hasVirtualColumns && !change.includes('PRIMARY KEY');
    for (let i = 0; i < 5 && altering.isRunning && mayWrite; i++) await write();
    // As documented, an online rebuild may fail because of a duplicate that a concurrent statement has rolled back.
    if ((await isDuplicate(altered)) || !change.endsWith(add)) return;
    this.#added.set(column, type);
    this.#rows = this.#rows.map((row) => ({ ...row, [column]: initial }));
  }

  #drop(column: string): string {
    this.#added.delete(column);
    this.#rows = this.#rows.map(
      (row) => Object.fromEntries(Object.entries(row).filter(([one]) => one !== column)) as ScratchRow,
    );
    return `DROP ${column}`;
  }

  #primaryKey(): string {
    return this.#random.pick(['id', 'id', 'id DESC']);
  }

  #unusedIndex(): string {
    const all = [...INDEXES, ...(this.#hasVirtualColumns ? VIRTUAL_INDEXES : [])];
    const index = this.#random.shuffle(all).find((one) => !this.#indexes.has(one)) ?? 'id';
    this.#indexes.add(index);
    return `KEY (${index})`;
  }

  #valueOf(type: string, limit = 10): Value {
    const number = this.#random.below(limit);
    if (!type.endsWith('NOT NULL') && this.#random.below(5) === 0) return null;
    // InnoDB stores the longest of these texts outside the row.
    if (type === 'text') return `${number}`.repeat(this.#random.pick([0, 1, 20, 20, 900, 9000]));
    return type.includes('char') ? 'é'.repeat(number) : number;
  }

  /** Returns random values for the columns that are not part of a unique key. */
  #values(): Record<string, Value> {
    return {
      owner: this.#valueOf('int', OWNERS),
      amount: this.#random.below(10),
      note: this.#valueOf('text'),
      ...Object.fromEntries([...this.#added].map(([column, type]) => [column, this.#valueOf(type)])),
    };
  }

  #condition(): Condition {
    const random = this.#random;
    const simple = (): Condition => {
      const [n, key] = [random.below(10), random.below(KEYS)];
      const hasTag = `${n} MEMBER OF (document->'$.tags')`;
      return random.pick<Condition>([
        [`id BETWEEN ${key} AND ${key + n}`, ({ id }) => id >= key && id <= key + n],
        [`code IN (${n}, ${key})`, ({ code }) => code === n || code === key],
        ['code IS NULL', ({ code }) => code === null],
        [`owner = ${n % OWNERS}`, ({ owner }) => owner === n % OWNERS],
        [`amount = ${n}`, ({ amount }) => amount === n],
        [`amount + 1 = ${n}`, ({ amount }) => amount + 1 === n],
        [`doubled < ${n}`, ({ amount }) => amount * 2 < n],
        [`total > ${key + 30}`, ({ amount, id }) => amount + id > key + 30],
        [
          random.pick([`note LIKE '${n}%'`, `initial = '${n}'`]),
          ({ note }) => String(note).startsWith(`${n}`),
        ],
        [hasTag, ({ tag }) => tag === n],
      ]);
    };
    const [[a, isA], [b, isB]] = [simple(), simple()];
    return random.pick<Condition>([
      [a, isA],
      [a, isA],
      [`(${a} OR ${b})`, (row) => isA(row) || isB(row)],
      [`${a} AND ${b}`, (row) => isA(row) && isB(row)],
    ]);
  }

  /** Sends a random write, and returns the rows that the table must then have. */
  async #change(query: Query, rows: Rows): Promise<Rows> {
    const [name, random] = [this.#name, this.#random];
    if (random.below(30) >= Math.min(rows.length, 22)) return await this.#insert(query, rows);
    if (this.#onDelete && random.below(6) === 0) {
      const [owner, other] = [random.below(OWNERS), random.below(OWNERS)];
      await query(`DELETE FROM ${name}_owners WHERE id = ${owner}`);
      await query(`UPDATE ${name}_owners SET id = ${owner} WHERE id = ${other}`);
      await query(`INSERT INTO ${name}_owners VALUES (${other})`);
      return rows
        .filter((row) => row.owner !== owner || this.#onDelete === 'SET NULL')
        .map((row) => ({
          ...row,
          owner: row.owner === owner ? null : row.owner === other ? owner : row.owner,
        }));
    }
    const [test, holds] = this.#condition();
    const [from, where] = random.pick([
      [name, test],
      [`${name} JOIN (SELECT DISTINCT id AS wanted FROM ${name} WHERE ${test}) AS found`, 'id = wanted'],
    ] as const);
    if (random.below(6) === 0) {
      await query(`DELETE ${from === name ? '' : name} FROM ${from} WHERE ${where}`);
      return rows.filter((row) => !holds(row));
    }
    const [column, value] = random.pick(Object.entries(this.#values()));
    const [tag, shift] = [random.below(10), 1 + Math.max(...rows.map(({ id }) => id))];
    const [set, changesOf] = random.pick<readonly [string, (row: ScratchRow) => Record<string, Value>]>([
      [`${column} = ${literal(value)}`, () => ({ [column]: value })],
      [`${column} = ${literal(value)}`, () => ({ [column]: value })],
      ['amount = amount + 1', ({ amount }) => ({ amount: amount + 1 })],
      // The inner call prevents a partial update, which MySQL is known to isolate and roll back incorrectly.
      [`document = JSON_SET(JSON_EXTRACT(document, '$'), '$.tags[0]', ${tag})`, () => ({ tag })],
      shift < 1e6 ? [`id = id + ${shift}`, ({ id }) => ({ id: id + shift })] : ['id = id', () => ({})],
    ]);
    await query(`UPDATE ${from} SET ${set} WHERE ${where}`);
    return rows.map((row) => (holds(row) ? { ...row, ...changesOf(row) } : row));
  }

  async #insert(query: Query, before: Rows): Promise<Rows> {
    const random = this.#random;
    const verb = random.pick(['INSERT', 'INSERT IGNORE', 'REPLACE', 'upsert']);
    const tuples: string[] = [];
    let [rows, columns, collides] = [before, '', false];
    for (let left = 1 + random.below(8); left > 0; left--) {
      const given = {
        id: random.below(KEYS),
        code: this.#valueOf('int', KEYS),
        ...this.#values(),
      } as ScratchRow;
      const rivals = rows.filter(
        ({ id, code }) => id === given.id || (!this.#isPartitioned && code !== null && code === given.code),
      );
      // The manual does not say which of two rows an upsert changes.
      if (verb === 'upsert' && rivals.length > 1) continue;
      const tag = random.below(10);
      const document = `JSON_OBJECT('tags', JSON_ARRAY(${tag}, 10), 'rest', REPEAT('.', ${random.pick([1, 1, 9000])}))`;
      columns = Object.keys(given).join();
      tuples.push(`(${Object.values(given).map(literal).join()}, ${document})`);
      collides ||= rivals.length > 0;
      if (rivals.length === 0 || verb === 'REPLACE')
        rows = [...rows.filter((row) => !rivals.includes(row)), { ...given, tag }];
      else if (verb === 'upsert')
        rows = rows.map((row) =>
          row === rivals[0] ? { ...row, amount: given.amount, note: given['note'] ?? null } : row,
        );
    }
    if (tuples.length === 0) return before;
    const into = `INTO ${this.#name} (${columns}, document) VALUES ${tuples.join()}`;
    const sent = query(
      verb === 'upsert'
        ? `INSERT ${into} ON DUPLICATE KEY UPDATE amount = VALUES(amount), note = VALUES(note)`
        : `${verb} ${into}`,
    );
    if (verb !== 'INSERT' || !collides) return await sent.then(() => rows);
    if (await isDuplicate(sent)) return before;
    throw this.#violation('a duplicate key was accepted');
  }

  /** Compares a random search with the model. A search for the ids alone need not visit the rows. */
  #search(query: Query, rows: Rows, who: string, lock = ''): Promise<void> {
    const [name, random] = [this.#name, this.#random];
    const [test, holds] = this.#condition();
    const order = random.pick(['', '', 'ORDER BY id DESC', 'ORDER BY amount DESC']);
    // The hint `INDEX_MERGE` is known to produce empty results.
    const hint = random.pick(['SKIP_SCAN', 'MRR', 'NO_ICP']);
    const select = random
      .pick([selectOf(name), `SELECT id FROM ${name}`])
      .replace(' ', ` /*+ ${hint}(${name}) */ `);
    return this.#compare(query, rows, who, [`${test} ${order} ${lock}`, holds], select);
  }

  async #compare(
    query: Query,
    rows: Rows,
    who: string,
    [test, holds]: Condition,
    select = selectOf(this.#name),
  ): Promise<void> {
    const sql = `${select} WHERE ${test}`;
    const [found, expected] = [await query(sql), completed(rows.filter(holds))];
    for (const column of ['id', ...Object.keys(expected[0] ?? {}).filter((one) => one in (found[0] ?? {}))]) {
      const [is, should] = [found, expected].map((some) => JSON.stringify(valuesOf(some, column)));
      if (is !== should)
        throw this.#violation(`${who} found ${column} ${is} instead of ${should} with ${sql}`);
    }
  }

  #violation(problem: string): Error {
    const message = `in ${this.#name}, ${problem}. The last write was ${this.#lastWrite}. The table was defined by ${this.#definitions.join('; ')}`;
    return wrongResult(message.replaceAll(/(\d)\1{19,}/g, (all, digit: string) => `${digit}×${all.length}`));
  }
}

const isDuplicate = (sent: Promise<unknown>): Promise<boolean> =>
  sent.then(
    () => false,
    (error: Error) => error.message.startsWith('Duplicate entry') || Promise.reject(error),
  );

/**
 * Creates and changes scratch tables for about `ms`, and throws a `Violation` if one differs from its model.
 *
 * @param reader a session at repeatable read with the same server as `writer`
 */
export async function changeScratchTables(
  writer: Session,
  reader: Session,
  ms: number,
  { settings, time, signal }: SystemContext,
): Promise<void> {
  const random = seeded(time.now() / 1000);
  const query: Query = (sql) => reader.query(sql, [], signal);
  for (const end = time.now() + ms * 1e6; time.now() < end;) {
    // A group with several primaries rejects cascading foreign keys.
    const table = new ScratchTable(random, settings.options['mode'] !== 'multi-primary');
    const write = () => table.write(writer, signal);
    await table.create(query);
    for (let left = ALTERATIONS; ; left--) {
      await table.underSnapshot(reader, signal, () => write().then(write));
      if (left === 0 || time.now() > end) break;
      await table.alter(query, write);
    }
  }
}

/**
 * Compares each scratch table with the checksums that its last transaction stored, and returns the names of the tables.
 *
 * @param session a session at repeatable read
 */
export const checkScratchTables = (
  session: Session,
  server: string,
  signal: AbortSignal,
): Promise<readonly string[]> =>
  session.transaction(async (query) => {
    const predictions = (await query('SELECT * FROM predictions')) as readonly {
      name: string;
      checksums: string;
    }[];
    for (const { name, checksums } of predictions) {
      const found = checksumsOf(await query(selectOf(name)));
      // A column may have been added or dropped since that transaction.
      for (const [column, expected] of Object.entries(JSON.parse(checksums) as object))
        if (column in found && found[column] !== expected)
          throw wrongResult(
            `at ${server}, the column ${column} of ${name} does not have the values that were committed`,
          );
    }
    return predictions.map(({ name }) => name);
  }, signal);
