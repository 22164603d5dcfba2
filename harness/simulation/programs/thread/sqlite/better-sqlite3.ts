/** Simulates the native add-on of the better-sqlite3 package. The package's JavaScript code runs unchanged. */
import { builtin, type Internal } from '../internals.ts';
import { refuse } from '../kernel.ts';
import { connectionOf, Database as NodeDatabase } from './database.ts';
import { defineAggregate, defineFunction } from './functions.ts';
import { library, ROW } from './library.ts';
import { columnsOf, type SqliteConnection } from './statement.ts';

const CANNOT_OPEN = 14;
/** A special value of the `safeIntegers` argument. It means that the database's default setting should be used. */
const DEFAULT = 2;

/** The error class of better-sqlite3, which the package passes to the add-on. */
let SqliteError: Internal;

/** Runs `work`, and converts any SQLite error that it throws into better-sqlite3's error class. */
function translated<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    const { code, message, errcode } = error as Internal;
    if (code !== 'ERR_SQLITE_ERROR') throw error;
    const { c, memory } = library();
    const { resultCodes } = JSON.parse(memory.text(c['sqlite3__wasm_enum_json']()));
    throw new SqliteError(
      message,
      Object.keys(resultCodes).find((name) => resultCodes[name] === errcode) ??
        `UNKNOWN_SQLITE_ERROR_${errcode}`,
    );
  }
}

/** Converts a value that was read from SQLite, with integers as bigints, to the form that better-sqlite3 returns. */
function converted(value: unknown, hasSafeIntegers: boolean): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value.buffer);
  return typeof value === 'bigint' && !hasSafeIntegers ? Number(value) : value;
}

const isPlain = (value: unknown): value is Record<string, unknown> =>
  Object(value) === value && [null, Object.prototype].includes(Object.getPrototypeOf(value));

/** The state that a database shares with its statements. */
interface State {
  readonly database: NodeDatabase;
  readonly log: ((sql: string) => void) | null;
  hasSafeIntegers: boolean;
  isUnsafe: boolean;
  iterators: number;
  hasChosenSync: boolean;
}

/**
 * Returns the database's connection. Throws if the database is closed. If `writes` is true, it also throws while an
 * iterator is open, unless the database is in unsafe mode.
 */
function open({ database, iterators, isUnsafe }: State, writes = false): SqliteConnection {
  if (!database.isOpen) throw new TypeError('The database connection is not open');
  if (writes && iterators > 0 && !isUnsafe)
    throw new TypeError('This database connection is busy executing a query');
  return connectionOf(database);
}

/**
 * Emulates a compile-time default of the real better-sqlite3 add-on. In WAL mode, that add-on does not sync on every
 * commit, unless the program has set the `synchronous` pragma itself.
 */
function applyDefaultSync(state: State, sql: string): void {
  state.hasChosenSync ||= /pragma\s+(main\.)?synchronous\s*[=(]/i.test(sql);
  if (state.hasChosenSync || !/journal_mode/i.test(sql)) return;
  try {
    const { journal_mode: mode } = state.database.prepare('pragma journal_mode').get() as Internal;
    if (mode === 'wal') state.database.exec('pragma synchronous = normal');
  } catch {
    // The database file cannot be read. The program's own statement will report that error.
  }
}

class Statement {
  readonly reader: boolean;
  readonly readonly: boolean;
  readonly source: string;
  readonly database: unknown;
  busy = false;
  readonly #sqlite = library();
  readonly #state: State;
  readonly #handle: number;
  #shape: 'flat' | 'pluck' | 'expand' | 'raw' = 'flat';
  #hasSafeIntegers: boolean;
  #isBound = false;

  constructor(state: State, source: string, database: unknown, isPragma: boolean) {
    const sqlite = this.#sqlite;
    const { c, memory, out } = sqlite;
    const { db, onClose } = open(state, isPragma);
    const rest = sqlite.with(source, (text) => {
      translated(() => sqlite.check(c.sqlite3_prepare_v2(db, text, -1, out, out + 4), db));
      return memory.text(memory.get(out + 4));
    });
    const handle = memory.get(out);
    onClose.add(() => void c.sqlite3_finalize(handle));
    if (handle === 0) throw new RangeError('The supplied SQL string contains no statements');
    if (/[^\s;]/.test(rest.replaceAll(/--.*|\/\*[^]*?(\*\/|$)/g, '')))
      throw new RangeError('The supplied SQL string contains more than one statement');
    [this.#state, this.#handle, this.#hasSafeIntegers] = [state, handle, state.hasSafeIntegers];
    [this.source, this.database] = [source, database];
    this.reader = isPragma || c.sqlite3_column_count(handle) > 0;
    this.readonly = c.sqlite3_stmt_readonly(handle) !== 0;
  }

  run(...parameters: unknown[]): object {
    const { c } = this.#sqlite;
    const { db } = open(this.#state, true);
    const before: unknown = c.sqlite3_total_changes64(db);
    this.#start(parameters, false);
    c.sqlite3_step(this.#handle);
    const code = this.#end();
    translated(() => this.#sqlite.check(code, db));
    return {
      changes: c.sqlite3_total_changes64(db) === before ? 0 : c.sqlite3_changes(db),
      lastInsertRowid: converted(c.sqlite3_last_insert_rowid(db), this.#hasSafeIntegers),
    };
  }

  get(...parameters: unknown[]): unknown {
    this.#start(parameters);
    try {
      return this.#step() ? this.#row() : undefined;
    } finally {
      // Resetting the statement may trigger a commit. As in the real add-on, an error from that commit is not reported.
      this.#end();
    }
  }

  all(...parameters: unknown[]): unknown[] {
    return [...this.iterate(...parameters)];
  }

  iterate(...parameters: unknown[]): IterableIterator<unknown> {
    this.#start(parameters);
    this.busy = true;
    this.#state.iterators++;
    let isDone = false;
    const end = (): IteratorResult<unknown> => {
      if (!isDone) {
        [isDone, this.busy] = [true, false];
        this.#state.iterators--;
        this.#end();
      }
      return { value: undefined, done: true };
    };
    const next = (): IteratorResult<unknown> => {
      try {
        return !isDone && this.#step() ? { value: this.#row(), done: false } : end();
      } catch (error) {
        end();
        throw error;
      }
    };
    const iterator = { next, return: end, statement: this, [Symbol.iterator]: () => iterator };
    return iterator;
  }

  bind(...parameters: unknown[]): this {
    if (this.#isBound) throw new TypeError('The bind() method can only be invoked once per statement object');
    this.#bind(parameters);
    this.#isBound = true;
    return this;
  }

  pluck(isOn = true): this {
    return this.#setShape('pluck', isOn);
  }

  expand(isOn = true): this {
    return this.#setShape('expand', isOn);
  }

  raw(isOn = true): this {
    return this.#setShape('raw', isOn);
  }

  safeIntegers(isOn = true): this {
    this.#hasSafeIntegers = isOn;
    return this;
  }

  columns(): object[] {
    open(this.#state);
    return columnsOf(this.#handle).map(({ name, column, table, database, type }) => ({
      name,
      column,
      table,
      database,
      type,
    }));
  }

  toString(): string {
    return this.#isBound ? this.#sqlite.expandedSql(this.#handle) : this.source;
  }

  #setShape(shape: 'pluck' | 'expand' | 'raw', isOn: boolean): this {
    if (!this.reader) throw new TypeError(`The ${shape}() method is only for statements that return data`);
    if (isOn || this.#shape === shape) this.#shape = isOn ? shape : 'flat';
    return this;
  }

  #start(parameters: readonly unknown[], mustRead = true): void {
    if (mustRead && !this.reader)
      throw new TypeError('This statement does not return data. Use run() instead');
    open(this.#state);
    if (this.busy) throw new TypeError('This statement is busy executing a query');
    if (!this.#isBound) this.#bind(parameters);
    else if (parameters.length > 0) throw new TypeError('This statement already has bound parameters');
    this.#state.log?.call(this.database, this.#sqlite.expandedSql(this.#handle));
  }

  /** Resets the statement and returns SQLite's result code. */
  #end(): number {
    const code = this.#sqlite.c.sqlite3_reset(this.#handle) as number;
    if (code === 0 && /^\s*pragma/i.test(this.source)) applyDefaultSync(this.#state, this.source);
    return code;
  }

  /** Binds the statement's parameters. Arrays are flattened, and at most one object may supply the named parameters. */
  #bind(parameters: readonly unknown[]): void {
    const [sqlite, handle] = [this.#sqlite, this.#handle];
    const { db } = open(this.#state);
    const [named, second] = parameters.filter(isPlain);
    if (second) throw new TypeError('You cannot specify named parameters in two different objects');
    const anonymous = parameters.flatMap((value) => (isPlain(value) ? [] : value));
    const valueOf = (name: string | null): unknown => {
      if (name === null && anonymous.length === 0)
        throw new RangeError('Too few parameter values were provided');
      if (name === null) return anonymous.shift();
      if (named === undefined && anonymous.length > 0)
        throw new RangeError('Too many parameter values were provided');
      if (named === undefined) throw new TypeError('Missing named parameters');
      if (!Object.hasOwn(named, name.slice(1)))
        throw new RangeError(`Missing named parameter "${name.slice(1)}"`);
      return named[name.slice(1)];
    };
    for (const [i, name] of sqlite.parameterNames(handle).entries()) {
      const code = sqlite.write('bind', valueOf(name) ?? null, handle, i + 1);
      if (code === undefined)
        throw new TypeError('SQLite3 can only bind numbers, strings, bigints, buffers, and null');
      translated(() => sqlite.check(code, db));
    }
    if (anonymous.length > 0) throw new RangeError('Too many parameter values were provided');
  }

  #step(): boolean {
    const { db } = open(this.#state);
    return translated(() => this.#sqlite.check(this.#sqlite.c.sqlite3_step(this.#handle), db)) === ROW;
  }

  #row(): unknown {
    const [sqlite, handle] = [this.#sqlite, this.#handle];
    const values = sqlite.row(handle, true).map((value) => converted(value, this.#hasSafeIntegers));
    if (this.#shape === 'pluck') return values[0];
    if (this.#shape === 'raw') return values;
    if (this.#shape === 'flat')
      return Object.fromEntries(values.map((value, i) => [sqlite.columnName(handle, i), value]));
    const tables: Internal = {};
    for (const [i, { table, name }] of columnsOf(handle).entries())
      (tables[table ?? '$'] ??= {})[name] = values[i];
    return tables;
  }
}

class Database {
  readonly name: string;
  readonly memory: boolean;
  readonly readonly: boolean;
  readonly #state: State;

  constructor(...[path, name, isAnonymous, readOnly, mustExist, timeout, log, bytes, fd]: Internal[]) {
    if (typeof fd === 'number') refuse('sqlite', 'a database from a descriptor');
    [this.name, this.memory, this.readonly] = [name, isAnonymous, readOnly];
    const database = translated(() => {
      if (!mustExist || isAnonymous || builtin('fs').existsSync(path))
        return new NodeDatabase(path, { readOnly: readOnly && !bytes, timeout });
      library().check(CANNOT_OPEN);
    }) as NodeDatabase;
    if (bytes) database.deserialize(bytes);
    database.enableDefensive(true);
    this.#state = {
      database,
      log,
      hasSafeIntegers: false,
      isUnsafe: false,
      iterators: 0,
      hasChosenSync: false,
    };
    applyDefaultSync(this.#state, 'journal_mode');
  }

  get open(): boolean {
    return this.#state.database.isOpen;
  }

  get inTransaction(): boolean {
    return this.open && this.#state.database.isTransaction;
  }

  prepare(source: string, database: unknown, isPragma: boolean): Statement {
    if (typeof source !== 'string') throw new TypeError('Expected first argument to be a string');
    return new Statement(this.#state, source, database, isPragma);
  }

  exec(sql: string): void {
    open(this.#state, true);
    this.#state.log?.(sql);
    translated(() => this.#state.database.exec(sql));
    applyDefaultSync(this.#state, sql);
  }

  close(): void {
    if (this.open && open(this.#state, true)) this.#state.database.close();
  }

  serialize(schema: string): Buffer {
    return Buffer.from(translated(() => this.#state.database.serialize(schema)));
  }

  function(compute: Internal, name: string, ...settings: Internal[]): void {
    const [options, wrap] = this.#optionsOf(settings);
    translated(() => defineFunction(open(this.#state, true).db, name, options, wrap(compute, 0)));
  }

  aggregate(...[start, step, inverse, result, name, ...settings]: Internal[]): void {
    const [options, wrap] = this.#optionsOf(settings);
    /**
     * An aggregate's step function may modify its accumulator in place and return nothing. In that case, keep the
     * accumulator.
     */
    const updating = (update: Internal) =>
      wrap((state: unknown, ...args: unknown[]) => {
        const next: unknown = update(state, ...args);
        return next === undefined ? state : next;
      }, 1);
    const callbacks = {
      start,
      step: updating(step),
      inverse: inverse && updating(inverse),
      result: result ?? undefined,
    };
    translated(() => defineAggregate(open(this.#state, true).db, name, { ...options, ...callbacks }));
  }

  defaultSafeIntegers(isOn = true): void {
    this.#state.hasSafeIntegers = isOn;
  }

  unsafeMode(isOn = true): void {
    this.#state.isUnsafe = isOn;
    this.#state.database.enableDefensive(!isOn);
  }

  backup(): never {
    refuse('sqliteBackup');
  }

  table(): never {
    refuse('sqlite', 'a virtual table in JavaScript');
  }

  loadExtension(path: string): never {
    refuse('sqlite', path);
  }

  /**
   * Returns the options for a user-defined SQL function, and a wrapper that converts a callback's arguments. The
   * wrapper leaves the first `own` arguments unchanged.
   */
  #optionsOf([arity, safeIntegers, deterministic, directOnly]: Internal[]): [object, Internal] {
    const hasSafeIntegers = safeIntegers === DEFAULT ? this.#state.hasSafeIntegers : Boolean(safeIntegers);
    const wrap = (callback: Internal, own: number): unknown =>
      Object.defineProperty(
        (...args: unknown[]) =>
          callback(...args.map((arg, i) => (i < own ? arg : converted(arg, hasSafeIntegers)))),
        'length',
        { value: arity + own },
      );
    return [{ deterministic, directOnly, varargs: arity < 0, useBigIntArguments: true }, wrap];
  }
}

const setErrorConstructor = (Type: unknown): void => void (SqliteError = Type);
/** Creates the add-on's exports. Later versions of the package call `initialize` instead of `setErrorConstructor`. */
const newAddOn = (): object => ({ Database, setErrorConstructor, initialize: setErrorConstructor });

/** Returns the simulated exports if `file` is the add-on of better-sqlite3, and undefined otherwise. */
export const betterSqlite3 = (file: string): object | undefined =>
  /better_sqlite3\.node$|[/\\]better-sqlite3[/\\]prebuilds[/\\][^/\\]+$/.test(file) ? newAddOn() : undefined;

/**
 * Supplies the simulated add-on to versions of better-sqlite3 before 13. These versions search the disk for the
 * compiled add-on, which exists only if their install script has run. The simulation does not need that file.
 */
export function supplyAddOn(module: Internal, file: string): void {
  if (!/[/\\]better-sqlite3[/\\]lib[/\\]database\.js$/.test(file)) return;
  const load = module.require.bind(module);
  module.require = (name: string): unknown => (name === 'bindings' ? newAddOn : load(name));
}
