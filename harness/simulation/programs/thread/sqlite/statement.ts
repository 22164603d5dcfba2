/** Simulates the classes `Statement` and `SQLTagStore` of `node:sqlite`. */
import type { Internal } from '../internals.ts';
import { errorOf, expectType, invalidState, library, ROW } from './library.ts';
import { traits } from './native.ts';

export interface StatementSettings {
  readBigInts: boolean;
  returnArrays: boolean;
  allowBareNamedParameters: boolean;
  allowUnknownNamedParameters: boolean;
}

/** An open connection to an SQLite database. */
export interface SqliteConnection {
  readonly db: number;
  /** Functions that free the connection's statements and sessions when it is closed. */
  readonly onClose: Set<() => void>;
}

const COLUMN_FIELDS = {
  column: 'origin_name',
  database: 'database_name',
  name: 'name',
  table: 'table_name',
  type: 'decltype',
};

const withoutPrototype = (entries: readonly (readonly [string, unknown])[]): object =>
  Object.setPrototypeOf(Object.fromEntries(entries), null) as object;

export function columnsOf(statement: number): Internal[] {
  const { c, memory } = library();
  return Array.from({ length: c.sqlite3_column_count(statement) }, (_, i) =>
    withoutPrototype(
      Object.entries(COLUMN_FIELDS).map(([field, getter]) => [
        field,
        memory.textOrNull(c[`sqlite3_column_${getter}`](statement, i)),
      ]),
    ),
  );
}

export class Statement {
  readonly #sqlite = library();
  readonly #db: number;
  readonly #settings: StatementSettings;
  #handle: number;
  /**
   * How many times the statement has been executed. An iterator becomes invalid when the statement is executed again.
   */
  #starts = 0;

  constructor({ db, onClose }: SqliteConnection, sql: string, settings: StatementSettings) {
    const sqlite = this.#sqlite;
    const { c, memory, out } = sqlite;
    sqlite.with(sql, (text) => sqlite.check(c.sqlite3_prepare_v2(db, text, -1, out, 0), db));
    [this.#db, this.#settings, this.#handle] = [db, settings, memory.get(out)];
    onClose.add(() => {
      c.sqlite3_finalize(this.#handle);
      this.#handle = 0;
    });
  }

  get sourceSQL(): string {
    return this.#sqlite.memory.text(this.#sqlite.c.sqlite3_sql(this.#open()));
  }

  get expandedSQL(): string {
    return this.#sqlite.expandedSql(this.#open());
  }

  run(...parameters: unknown[]): object {
    const { c } = this.#sqlite;
    this.#start(parameters);
    c.sqlite3_step(this.#handle);
    this.#sqlite.check(this.#reset(), this.#db);
    const convert = this.#settings.readBigInts ? BigInt : Number;
    return {
      changes: convert(c.sqlite3_changes64(this.#db)),
      lastInsertRowid: convert(c.sqlite3_last_insert_rowid(this.#db)),
    };
  }

  get(...parameters: unknown[]): unknown {
    this.#start(parameters);
    try {
      const row = this.#next();
      if (traits().reportsCommits) this.#sqlite.check(this.#reset(), this.#db);
      return row;
    } finally {
      this.#reset();
    }
  }

  all(...parameters: unknown[]): unknown[] {
    this.#start(parameters);
    try {
      const rows = [];
      for (let row = this.#next(); row !== undefined; row = this.#next()) rows.push(row);
      return rows;
    } finally {
      this.#reset();
    }
  }

  iterate(...parameters: unknown[]): Iterator<unknown> {
    this.#start(parameters);
    const starts = this.#starts;
    let isDone = false;
    const end = (): IteratorResult<unknown> => {
      this.#open();
      if (!isDone) this.#reset();
      isDone = true;
      return withoutPrototype(Object.entries({ done: true, value: null })) as IteratorResult<unknown>;
    };
    const next = (): unknown => {
      this.#open();
      if (isDone) return end();
      if (starts !== this.#starts)
        throw invalidState(
          'iterator was invalidated by calling get(), all(), run(), or iterate() on the backing statement',
        );
      const value = this.#next();
      return value === undefined ? end() : withoutPrototype(Object.entries({ done: false, value }));
    };
    return Object.assign(Object.create(Iterator.prototype), { next, return: end }) as Iterator<unknown>;
  }

  columns(): object[] {
    return columnsOf(this.#open());
  }

  setReadBigInts(isOn: boolean): void {
    this.#set('readBigInts', isOn);
  }

  setReturnArrays(isOn: boolean): void {
    this.#set('returnArrays', isOn);
  }

  setAllowBareNamedParameters(isOn: boolean): void {
    this.#set('allowBareNamedParameters', isOn);
  }

  setAllowUnknownNamedParameters(isOn: boolean): void {
    this.#set('allowUnknownNamedParameters', isOn);
  }

  #set(name: keyof StatementSettings, isOn: boolean): void {
    this.#open();
    expectType('boolean', name, isOn);
    this.#settings[name] = isOn;
  }

  #open(): number {
    if (this.#handle === 0) throw invalidState('statement has been finalized');
    return this.#handle;
  }

  #reset(): number {
    return this.#sqlite.c.sqlite3_reset(this.#handle) as number;
  }

  /**
   * Resets the statement and binds its parameters. The first parameter may be an object that supplies the named
   * parameters.
   */
  #start(parameters: readonly unknown[]): void {
    const handle = this.#open();
    this.#starts++;
    this.#reset();
    this.#sqlite.c.sqlite3_clear_bindings(handle);
    const names = this.#sqlite.parameterNames(handle);
    const [first] = parameters;
    const hasNamed = Object(first) === first && !ArrayBuffer.isView(first);
    if (hasNamed) this.#bindNamed(first as object, names);
    let index = 0;
    for (const value of parameters.slice(Number(hasNamed))) {
      while (names[index]?.startsWith('?') === false) index++;
      this.#bind(++index, value);
    }
  }

  #bindNamed(values: object, names: readonly (string | null)[]): void {
    const { allowBareNamedParameters, allowUnknownNamedParameters } = this.#settings;
    const fullNames = new Map<string, string>();
    for (const name of allowBareNamedParameters ? names.filter((one) => one !== null) : []) {
      const [bare, other] = [name.slice(1), fullNames.get(name.slice(1))];
      if (other !== undefined)
        throw invalidState(
          `Cannot create bare named parameter '${bare}' because of conflicting names '${other}' and '${name}'.`,
        );
      fullNames.set(bare, name);
    }
    for (const [name, value] of Object.entries(values)) {
      const index = names.indexOf(fullNames.get(name) ?? name);
      if (index !== -1) this.#bind(index + 1, value);
      else if (!allowUnknownNamedParameters) throw invalidState(`Unknown named parameter '${name}'`);
    }
  }

  #bind(index: number, given: unknown): void {
    let value = given;
    if (value === undefined && traits().bindsUndefined) value = null;
    if (typeof value === 'boolean' && traits().bindsBooleans) value = BigInt(value);
    const code = this.#sqlite.write('bind', value, this.#handle, index);
    if (code === undefined)
      throw errorOf(
        'ERR_INVALID_ARG_TYPE',
        `Provided value cannot be bound to SQLite parameter ${index}.`,
        TypeError,
      );
    this.#sqlite.check(code, this.#db);
  }

  /** Returns the next row, or undefined if there are no more rows. */
  #next(): unknown {
    const [sqlite, handle] = [this.#sqlite, this.#handle];
    if (sqlite.check(sqlite.c.sqlite3_step(handle), this.#db) !== ROW) return undefined;
    const values = sqlite.row(handle, this.#settings.readBigInts);
    if (this.#settings.returnArrays) return values;
    return withoutPrototype(values.map((value, i) => [sqlite.columnName(handle, i), value]));
  }
}

/**
 * Creates an `SQLTagStore`, whose methods are used as template literal tags. It caches the `capacity` most recently
 * used statements.
 */
export function tagStore(db: { prepare(sql: string): Statement }, capacity: number): object {
  const statements = new Map<string, Statement>();
  const tagged =
    (method: 'run' | 'get' | 'all' | 'iterate') =>
    (parts: readonly string[], ...values: unknown[]): unknown => {
      const sql = parts.join('?');
      const statement = statements.get(sql) ?? db.prepare(sql);
      statements.delete(sql);
      statements.set(sql, statement);
      if (statements.size > capacity) statements.delete(statements.keys().next().value as string);
      return statement[method]({}, ...values);
    };
  return {
    run: tagged('run'),
    get: tagged('get'),
    all: tagged('all'),
    iterate: tagged('iterate'),
    clear: () => statements.clear(),
    db,
    capacity,
    get size() {
      return statements.size;
    },
  };
}
