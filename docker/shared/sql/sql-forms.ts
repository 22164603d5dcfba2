/**
 * Runs the statements of the SQL clients in equivalent forms (see {@link Call.form}). This file has the forms that work in
 * any product, and a {@link SqlDialect} adds the product's own.
 */
import {
  type Call,
  type ChooseForm,
  type Connection,
  type Forms,
  NotApplied,
  type Random,
  seeded,
  Violation,
} from 'labrys';
import { slicesOf } from '../stored-data/ballast.ts';
import { type BallastTable, changeSlice, countSlices } from './sql-ballast.ts';
import type { Query, Row, SqlDatabase } from './sql-session.ts';
import { columnsOf, type WorkloadTable } from './sql-variations.ts';

/** The forms that this file provides for every product that has a {@link SqlDialect}. */
export const COMMON_FORMS = [
  'update-first',
  'read-modify-write',
  'lock-first',
  'descending',
  'repeated-read',
  'explicit-transaction',
  'savepoint',
  'many-savepoints',
  'rollback-to-savepoint',
  'failed-statement',
  'abort',
  'bulk-change',
  'bulk-count',
];

/**
 * What one statement does to a table. `$1` is always the key, and `$2` the subkey if there is one. An `insert` or an
 * `upsert` has one parameter for each column, and an `update` has the new value in `$3`.
 */
export interface Access {
  readonly kind: 'select' | 'insert' | 'upsert' | 'update' | 'delete';
  readonly table: WorkloadTable;
  /** Whether the statement concerns only the row with the subkey `$2`, rather than all rows with the key. */
  readonly hasSubkey?: boolean;
  /** A further condition on the rows, which begins with ` AND `. */
  readonly test?: string;
  /** The statement in its usual form. By default, it is derived from the other fields. */
  readonly usual?: string;
}

/**
 * A statement, or a function that sends several statements within a transaction. It returns the selected rows, or one
 * row for each row that it has changed. In SQL text, `{key}` stands for a condition that selects the rows with the key
 * `$1`, and parameters may be left unused.
 */
export type Statement = string | ((query: Query, values: readonly unknown[]) => Promise<readonly Row[]>);

export interface FormContext {
  readonly form: ChooseForm;
  /** Whether the statement is the only one of its operation. */
  readonly isAlone: boolean;
  /** Whether the statement's transaction changes nothing, so that it may be running on a replica. */
  readonly isReadOnly: boolean;
  /** False if the transaction has declared that it is read-only. */
  readonly mayLock: boolean;
  /** Waits for up to a tenth of a second, during which other transactions commit. */
  readonly pause: () => Promise<void>;
}

/** The forms that are specific to a product, for one client. */
export interface SqlDialect {
  /** Returns the conditions with which the statement `sql` may select the rows with the key `$1`, apart from the plain comparison. */
  conditions(table: WorkloadTable, sql: string): Forms<string>;
  /** Returns the forms of a select, an insert or an upsert. */
  statements(access: Access, context: FormContext): Forms<Statement>;
  /** Returns the forms of an update, which makes the assignment `set`, or of a deletion if there is none. */
  changes(access: Access, set: string | undefined): Forms<Statement>;
  /** Returns the statements that may precede a write, and have no lasting effect. */
  preludes?(access: Access): Forms<Statement>;
  /** The statements with which a transaction may declare that it is read-only. */
  readonly readOnly?: Forms<string>;
  /** Returns the expression that appends an element to a list. */
  append(list: string, element: string): string;
  /** Returns the plain insert of a row, with one parameter for each column. */
  insert(table: WorkloadTable): string;
  ballastIn(table: WorkloadTable): BallastTable;
  /** Whether a transaction sees the same data every time it reads. */
  readonly repeatsReads: boolean;
  /** Whether an error aborts the whole transaction, unless it rolls back to a savepoint. */
  readonly errorsAbort: boolean;
}

/** Runs a statement in a transaction. */
export type Execute = (access: Access, values: readonly unknown[]) => Promise<readonly Row[]>;

type Context = Pick<Call, 'form' | 'signal'>;
type Step = Exclude<Statement, string>;

/**
 * Only one write in this many may be surrounded by further statements, such as savepoints. They make a transaction hold its
 * locks for longer, and most races need many short transactions.
 */
const DETOURS = 5;
/** PostgreSQL keeps track of 64 subtransactions in memory, and needs other code for any more. */
const MANY_SAVEPOINTS = 70;
/** The longest pause of a form, in ms. A transaction that writes pauses only briefly, because others wait for its locks. */
const MAX_PAUSE_MS = { readOnly: 100, writing: 10 };

/** Returns the part of a `WHERE` clause that follows the condition on the key and selects a single row, if any. */
export const subkeyOf = ({ table, hasSubkey }: Access): string =>
  hasSubkey ? ` AND ${table.subkey} = $2` : '';

export const whereOf = (access: Access): string => `WHERE {key}${subkeyOf(access)}${access.test ?? ''}`;

/** Returns the beginning of an update that makes the assignment `set`, or of a deletion if there is none. */
export const headOf = ({ name }: WorkloadTable, set: string | undefined): string =>
  set === undefined ? `DELETE FROM ${name}` : `UPDATE ${name} SET ${set}`;

export const selectOf = (access: Access): string =>
  `SELECT ${columnsOf(access.table).slice(1).join(', ')} FROM ${access.table.name} ${whereOf(access)}`;

/** Whether a statement concerns at most one row. */
export const isOneRow = ({ table, hasSubkey }: Access): boolean =>
  hasSubkey === true || table.subkey === undefined;

/** Returns the assignment with which an upsert changes an existing row, given the expression for its input. */
export function assignmentOf(
  { name, value }: WorkloadTable,
  given: string,
  dialect: Pick<SqlDialect, 'append'>,
): string {
  const old = `${name}.${value}`;
  return `${value} = ${name === 'lists' ? dialect.append(old, given) : name === 'counters' ? `${old} + ${given}` : given}`;
}

const stepOf = (statement: Statement): Step =>
  typeof statement === 'string' ? (query, values) => query(statement, values) : statement;

/** Runs the statements of one client. Without a dialect, it always uses their usual forms. */
export class StatementRunner {
  readonly #db: SqlDatabase;
  readonly #connection: Connection;
  readonly #dialect: SqlDialect | undefined;
  readonly #random: Random;

  constructor(db: SqlDatabase, connection: Connection, dialect?: SqlDialect) {
    this.#db = db;
    this.#connection = connection;
    this.#dialect = dialect;
    this.#random = seeded(connection.process).fork('forms');
  }

  /** Runs a statement that is a whole operation. */
  async run(access: Access, values: readonly unknown[], call: Context): Promise<readonly Row[]> {
    const { form, signal } = call;
    const isReadOnly = access.kind === 'select';
    const frame = this.#chooseFrame(access.table, isReadOnly, form);
    const statement = this.#choose(access, this.#contextOf(call, true, isReadOnly, frame));
    const isAutocommit =
      typeof statement === 'string' && !frame && form({ plain: true, 'explicit-transaction': false });
    if (isAutocommit) {
      const send: Query = (sql, used = []) => this.#db[isReadOnly ? 'read' : 'write'](sql, used, signal);
      return await this.#expanding(send, access.table, form)(statement, values);
    }
    const act = (query: Query) => stepOf(statement)(this.#expanding(query, access.table, form), values);
    return await this.#db.transaction(
      (query) => (frame ? frame(query, () => act(query)) : act(query)),
      signal,
      {
        readOnly: isReadOnly,
      },
    );
  }

  /** Runs a transaction whose statements concern one table. */
  transaction<T>(
    table: WorkloadTable,
    isReadOnly: boolean,
    call: Context,
    act: (execute: Execute) => Promise<T>,
  ): Promise<T> {
    const frame = this.#chooseFrame(table, isReadOnly, call.form);
    const context = this.#contextOf(call, false, isReadOnly, frame);
    return this.#db.transaction(
      (query) => {
        const expanding = this.#expanding(query, table, call.form);
        const all = () => act((access, values) => stepOf(this.#choose(access, context))(expanding, values));
        return frame ? frame(query, all) : all();
      },
      call.signal,
      { readOnly: isReadOnly },
    );
  }

  close(): void {
    this.#db.close();
  }

  #contextOf(
    { form, signal }: Context,
    isAlone: boolean,
    isReadOnly: boolean,
    frame: Frame | null,
  ): FormContext {
    const longestMs = MAX_PAUSE_MS[isReadOnly ? 'readOnly' : 'writing'];
    const pause = () => this.#connection.time.sleep(longestMs * this.#random.fraction() ** 3, signal);
    return { form, isAlone, isReadOnly, mayLock: !(isReadOnly && frame), pause };
  }

  /** Returns a value once in `times` calls on average. Expensive forms are offered only that often. */
  #rarely<T>(times: number, value: T): T | undefined {
    return this.#random.below(times) === 0 ? value : undefined;
  }

  /** Returns a function that replaces `{key}` in a statement, and removes the parameters that it does not use. */
  #expanding(query: Query, table: WorkloadTable, form: ChooseForm): Query {
    return (text, values = []) => {
      const { sql, used } = renumbered(
        text.replaceAll('{key}', () =>
          form({ plain: `${table.key} = $1`, ...this.#dialect?.conditions(table, text) }),
        ),
      );
      return query(
        sql,
        used.map((number) => values[number - 1]),
      );
    };
  }

  /** Chooses what a transaction does before or after the statements of its operation, if anything. */
  #chooseFrame(table: WorkloadTable, isReadOnly: boolean, form: ChooseForm): Frame | null {
    const dialect = this.#dialect;
    if (dialect === undefined) return null;
    const slices = slicesOf(this.#connection.settings);
    const beginnings = Object.entries((isReadOnly && dialect.readOnly) || {}).map(
      ([name, sql]) =>
        [
          name,
          sql === undefined ? sql : this.#rarely<Frame>(4, (query, act) => query(sql).then(act)),
        ] as const,
    );
    const abort: Frame = async (_, act) => {
      await act();
      throw new NotApplied('the client aborted the transaction on purpose');
    };
    const bulk: Frame = (query, act) =>
      changeSlice(query, dialect.ballastIn(table), this.#random.below(slices)).then(act);
    const count: Frame = (query, act) =>
      countSlices(query, table, this.#random.below(slices), form({ plain: false, descending: true })).then(
        act,
      );
    return form<Frame | null>({
      plain: null,
      ...Object.fromEntries(beginnings),
      abort: isReadOnly ? undefined : this.#rarely(8, abort),
      'bulk-change': isReadOnly || slices === 0 ? undefined : this.#rarely(80, bulk),
      'bulk-count': isReadOnly && slices > 0 ? this.#rarely(4, count) : undefined,
    });
  }

  #choose(access: Access, context: FormContext): Statement {
    const dialect = this.#dialect;
    if (dialect === undefined) return usualOf(access);
    const statement = this.#chooseStatement(access, context, dialect);
    if (access.kind === 'select' || this.#random.below(DETOURS) > 0) return statement;
    const step = stepOf(statement);
    const after =
      (prelude: Statement): Step =>
      async (query, values) => {
        await stepOf(prelude)(query, values);
        return await step(query, values);
      };
    const inSavepoints =
      (count: number): Step =>
      async (query, values) => {
        for (let i = 0; i < count; i++) await query(`SAVEPOINT level${i}`);
        const rows = await step(query, values);
        await query('RELEASE SAVEPOINT level0');
        return rows;
      };
    const undone: Step = async (query, values) => {
      await query('SAVEPOINT attempt');
      await step(query, access.kind === 'delete' ? values : withPoison(values));
      return await query('ROLLBACK TO SAVEPOINT attempt');
    };
    const inserts = access.kind === 'insert' || access.kind === 'upsert';
    const preludes = Object.entries(dialect.preludes?.(access) ?? {}).map(
      ([name, prelude]) => [name, prelude === undefined ? prelude : after(prelude)] as const,
    );
    return context.form<Statement>({
      plain: statement,
      savepoint: inSavepoints(1),
      'many-savepoints': this.#rarely(10, inSavepoints(MANY_SAVEPOINTS)),
      'rollback-to-savepoint': after(undone),
      'failed-statement': inserts ? after(failingInsert(access.table, dialect)) : undefined,
      ...Object.fromEntries(preludes),
    });
  }

  #chooseStatement(access: Access, context: FormContext, dialect: SqlDialect): Statement {
    const { kind, table } = access;
    const { form } = context;
    const change = (set: string | undefined, usual = `${headOf(table, set)} ${whereOf(access)}`): Statement =>
      form<Statement>({
        plain: usual,
        'lock-first': async (query, values) =>
          (await query(`${selectOf(access)} FOR UPDATE`, values)).length > 0
            ? await query(usual, values)
            : [],
        ...dialect.changes(access, set),
      });
    if (kind === 'delete') return change(undefined);
    if (kind === 'update') return change(`${table.value} = $3`);
    const own = dialect.statements(access, context);
    if (kind === 'insert') return form<Statement>({ plain: usualOf(access), ...own });
    if (kind === 'select')
      return form<Statement>({
        plain: usualOf(access),
        descending: `${selectOf(access)} ORDER BY ${columnsOf(table)
          .slice(0, table.subkey ? 2 : 1)
          .map((one) => `${one} DESC`)
          .join(', ')}`,
        'repeated-read': dialect.repeatsReads ? this.#rarely(4, repeatedRead(access, context)) : undefined,
        ...own,
      });
    const given = `$${columnsOf(table).length}`;
    return form<Statement>({
      plain: usualOf(access),
      // If two clients find no row and insert it, one of them fails.
      'update-first': async (query, values) => {
        const rows = await stepOf(change(assignmentOf(table, given, dialect)))(query, values);
        return rows.length > 0 ? rows : await query(dialect.insert(table), values);
      },
      'read-modify-write': async (query, values) => {
        const [row] = await query(`${selectOf(access)} FOR UPDATE`, values);
        if (row === undefined) return await query(dialect.insert(table), values);
        const value = combined(table, row[table.value], values.at(-1) as number);
        const rows = await stepOf(change(`${table.value} = ${given}`))(
          query,
          values.with(values.length - 1, value),
        );
        if (rows.length !== 1)
          throw new Violation(`an update changed ${rows.length} rows after it had locked one`);
        return rows;
      },
      ...own,
    });
  }
}

interface Renumbered {
  readonly sql: string;
  /** The original number of each parameter. */
  readonly used: readonly number[];
}

const renumberedCache = new Map<string, Renumbered>();
const RENUMBERED_CACHE_SIZE = 1000;

/** Numbers the parameters of a statement consecutively. The result is cached, because clients repeat a few statements. */
function renumbered(text: string): Renumbered {
  const cached = renumberedCache.get(text);
  if (cached) return cached;
  const used: number[] = [];
  const sql = text.replaceAll(
    /\$(\d+)/g,
    (_, n) => `$${used.indexOf(Number(n)) + 1 || used.push(Number(n))}`,
  );
  if (renumberedCache.size >= RENUMBERED_CACHE_SIZE) renumberedCache.clear();
  renumberedCache.set(text, { sql, used });
  return { sql, used };
}

/** Surrounds the statements of an operation, which `act` sends. */
type Frame = <T>(query: Query, act: () => Promise<T>) => Promise<T>;

function usualOf(access: Access): string {
  const { kind, table, usual } = access;
  if (usual !== undefined) return usual;
  if (kind === 'select') return selectOf(access);
  if (kind !== 'insert')
    return `${headOf(table, kind === 'delete' ? undefined : `${table.value} = $3`)} ${whereOf(access)}`;
  const columns = columnsOf(table);
  return `INSERT INTO ${table.name} (${columns.join(', ')}) VALUES (${columns.map((_, i) => `$${i + 1}`).join(', ')})`;
}

/** Computes in the client what {@link assignmentOf} computes in the server. A list is an array or a text. */
function combined({ name }: WorkloadTable, old: unknown, given: number): unknown {
  if (name === 'counters') return Number(old) + given;
  if (name !== 'lists') return given;
  return Array.isArray(old) ? [...(old as number[]), given] : `${String(old)},${given}`;
}

/** Replaces the value of a write by one that no operation writes, so that a checker notices if it is ever read. */
const withPoison = (values: readonly unknown[]): readonly unknown[] =>
  values.with(values.length - 1, -1_000_000 - Math.abs(Number(values.at(-1))));

/** Returns a step that inserts the same row twice in one statement, which must fail and leave nothing behind. */
const failingInsert =
  (table: WorkloadTable, dialect: SqlDialect): Step =>
  async (query, values) => {
    if (dialect.errorsAbort) await query('SAVEPOINT attempt');
    const twice = dialect.insert(table).replace(/VALUES (.*)$/s, 'VALUES $1, $1');
    try {
      await query(twice, withPoison(values));
    } catch (error) {
      if (!/^duplicate (key|entry)/i.test((error as Error).message)) throw error;
      return dialect.errorsAbort ? await query('ROLLBACK TO SAVEPOINT attempt') : [];
    }
    throw new Violation(`${table.name} accepted two rows with the same primary key`);
  };

/** Returns a step that reads twice from a snapshot, possibly by different ways, while other transactions commit. */
const repeatedRead =
  (access: Access, { pause }: FormContext): Step =>
  async (query, values) => {
    const textOf = (rows: readonly Row[]): string =>
      rows
        .map((row) => JSON.stringify(row))
        .toSorted()
        .join();
    const first = await query(selectOf(access), values);
    await pause();
    const [before, after] = [textOf(first), textOf(await query(selectOf(access), values))];
    if (before === after) return first;
    throw new Violation(
      `one snapshot of ${access.table.name} returned [${before.slice(-100)}] and then [${after.slice(-100)}] for the key ${String(values[0])}`,
    );
  };
