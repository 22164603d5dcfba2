/**
 * Simulates `node:sqlite`. Node's built-in SQLite would access the real disk, so the same interface is implemented on
 * top of a separate copy of SQLite.
 */
import { fileURLToPath } from 'node:url';
import { refusing, type Replacements } from '../bindings.ts';
import { textOf, type Path } from '../descriptors.ts';
import { define, type Internal } from '../internals.ts';
import { block, refuse, resets } from '../kernel.ts';
import { defineAggregate, defineFunction } from './functions.ts';
import { expectType, invalidState, library, OK } from './library.ts';
import { checkArguments, keepNative, traits } from './native.ts';
import { applyChangeset, SqliteSession } from './sessions.ts';
import { Statement, tagStore, type SqliteConnection, type StatementSettings } from './statement.ts';

const [READ_ONLY, READ_WRITE_CREATE, URI] = [1, 6, 0x40];
const CONFIG = { foreignKeys: 1002, defensive: 1010, quotesInQueries: 1013, quotesInSchema: 1014 };
/** The names of SQLite's run-time limits, in the order of their numeric IDs. */
const LIMITS =
  'length sqlLength column exprDepth compoundSelect vdbeOp functionArg attach likePatternLength variableNumber triggerDepth'.split(
    ' ',
  );
const FREE_AND_RESIZE = 3;
const DENY = 1;

/** The file path of each open database, or null if it has no file. */
const opened = new Map<SqliteConnection, string | null>();
resets.push(() => opened.clear());

/**
 * Reports this thread's open databases, and aborts the run if another thread has one of them open. Each thread has its
 * own copy of SQLite, so SQLite's locks would not provide mutual exclusion between threads.
 */
function reportOpened(): void {
  const [, shared] = block((id) => ['databases', id, [...opened.values()].filter((path) => path !== null)]);
  if (shared) refuse('sharedDatabase', shared as string);
}

const settingsOf = (
  options: Partial<StatementSettings>,
  defaults?: StatementSettings,
): StatementSettings => ({
  readBigInts: options.readBigInts ?? defaults?.readBigInts ?? false,
  returnArrays: options.returnArrays ?? defaults?.returnArrays ?? false,
  allowBareNamedParameters: options.allowBareNamedParameters ?? defaults?.allowBareNamedParameters ?? true,
  allowUnknownNamedParameters:
    options.allowUnknownNamedParameters ?? defaults?.allowUnknownNamedParameters ?? false,
});

export let connectionOf: (database: Database) => SqliteConnection;

export class Database {
  readonly #sqlite = library();
  readonly #path: string;
  readonly #options: Internal;
  #connection: SqliteConnection | undefined;

  static {
    connectionOf = (database) => database.#open();
  }

  constructor(path: Path | URL, options: Internal = {}) {
    checkArguments(path, options);
    this.#path = path instanceof URL ? (path.search ? path.href : fileURLToPath(path)) : textOf(path);
    this.#options = options;
    define(this, Symbol.for('sqlite-type'), 'node:sqlite');
    if (options.open ?? true) Database.prototype.open.call(this);
  }

  get isOpen(): boolean {
    return this.#connection !== undefined;
  }

  get isTransaction(): boolean {
    return this.#sqlite.c.sqlite3_get_autocommit(this.#db) === 0;
  }

  get limits(): object {
    const limit = (id: number, value = -1): unknown =>
      this.#sqlite.c.sqlite3_limit(this.#db, id, Math.min(value, 2 ** 31 - 1));
    const limits = {};
    for (const [id, name] of LIMITS.entries())
      Object.defineProperty(limits, name, {
        enumerable: true,
        get: () => limit(id),
        set(value) {
          limit(id, value);
        },
      });
    return limits;
  }

  open(): void {
    if (this.#connection) throw invalidState('database is already open');
    const [sqlite, options] = [this.#sqlite, this.#options];
    const { c, memory, out } = sqlite;
    const flags = URI | (options.readOnly ? READ_ONLY : READ_WRITE_CREATE);
    // Select the `unix` VFS explicitly, because the default VFS of this build does not take locks.
    const code = sqlite.with('unix', (vfs) =>
      sqlite.with(this.#path, (path) => c.sqlite3_open_v2(path, out, flags, vfs)),
    );
    const db = memory.get(out);
    try {
      sqlite.check(code, db);
    } catch (error) {
      c.sqlite3_close_v2(db);
      throw error;
    }
    this.#connection = { db, onClose: new Set() };
    opened.set(this.#connection, this.location());
    reportOpened();
    this.#configure('foreignKeys', options.enableForeignKeyConstraints ?? true);
    this.#configure('quotesInQueries', options.enableDoubleQuotedStringLiterals ?? false);
    this.#configure('quotesInSchema', options.enableDoubleQuotedStringLiterals ?? false);
    this.#configure('defensive', options.defensive ?? traits().isDefensive);
    c.sqlite3_busy_timeout(db, options.timeout ?? 0);
    // Use Node's default page size. The default of this SQLite build is 8192.
    this.#exec('pragma page_size = 4096');
    Object.assign(this.limits, options.limits);
  }

  close(): void {
    const { db, onClose } = this.#open();
    for (const free of onClose) free();
    opened.delete(this.#open());
    this.#connection = undefined;
    this.#sqlite.check(this.#sqlite.c.sqlite3_close_v2(db));
    reportOpened();
  }

  [Symbol.dispose](): void {
    if (this.#connection) this.close();
  }

  exec(sql: string): void {
    this.#exec(sql);
  }

  prepare(sql: string, options: Partial<StatementSettings> = {}): Statement {
    const connection = this.#open();
    expectType('string', 'sql', sql);
    return new Statement(connection, sql, settingsOf(options, settingsOf(this.#options)));
  }

  createTagStore(capacity = 1000): object {
    this.#open();
    return tagStore(this, capacity);
  }

  location(schema = 'main'): string | null {
    const { c, memory } = this.#sqlite;
    return (
      this.#sqlite.with(schema, (name) => memory.textOrNull(c.sqlite3_db_filename(this.#db, name))) || null
    );
  }

  function(name: string, ...rest: unknown[]): void {
    defineFunction(this.#db, name, rest.length > 1 ? rest[0] : {}, rest.at(-1));
  }

  aggregate(name: string, options: object): void {
    defineAggregate(this.#db, name, options);
  }

  createSession(options = {}): SqliteSession {
    return new SqliteSession(this.#open(), options);
  }

  applyChangeset(changes: Uint8Array, options = {}): boolean {
    return applyChangeset(this.#db, changes, options);
  }

  setAuthorizer(authorize: ((...args: unknown[]) => number) | null): void {
    const sqlite = this.#sqlite;
    const callback = (_: number, action: number, ...texts: number[]): unknown =>
      authorize?.(action, ...texts.map((text) => sqlite.memory.textOrNull(text)));
    sqlite.c.sqlite3_set_authorizer(
      this.#db,
      authorize ? sqlite.pointerTo([6, 1], callback, () => DENY) : 0,
      0,
    );
  }

  enableDefensive(isOn: boolean): void {
    this.#configure('defensive', isOn);
  }

  /** Does nothing, because `loadExtension` itself is not supported. */
  enableLoadExtension(): void {}

  serialize(schema = 'main'): Uint8Array {
    const { c, memory, out } = this.#sqlite;
    const address = this.#sqlite.with(
      schema,
      (name) => c.sqlite3_serialize(this.#db, name, out, 0) as number,
    );
    const length = memory.get(out);
    this.#sqlite.check(address === 0 && length !== 0 ? DENY : OK, this.#db);
    const bytes = memory.copy(address, length);
    c.sqlite3_free(address);
    return bytes;
  }

  deserialize(bytes: Uint8Array, { dbName = 'main' } = {}): void {
    const [sqlite, { db, onClose }] = [this.#sqlite, this.#open()];
    for (const free of onClose) free();
    const [address, length] = sqlite.put(bytes);
    sqlite.with(dbName, (name) =>
      sqlite.check(
        sqlite.c.sqlite3_deserialize(db, name, address, BigInt(length), BigInt(length), FREE_AND_RESIZE),
        db,
      ),
    );
  }

  #open(): SqliteConnection {
    if (this.#connection === undefined) throw invalidState('database is not open');
    return this.#connection;
  }

  get #db(): number {
    return this.#open().db;
  }

  #exec(sql: string): void {
    const [sqlite, db] = [this.#sqlite, this.#db];
    expectType('string', 'sql', sql);
    sqlite.with(sql, (text) => sqlite.check(sqlite.c.sqlite3_exec(db, text, 0, 0, 0), db));
  }

  #configure(name: keyof typeof CONFIG, isOn: boolean): void {
    this.#sqlite.c['sqlite3__wasm_db_config_ip'](this.#db, CONFIG[name], isOn, 0);
  }
}

export const sqlite: Replacements = {
  sqlite(native) {
    // In the first releases of Node 26, the classes are called `DatabaseSync` and `StatementSync`.
    const suffix = 'Database' in native ? '' : 'Sync';
    keepNative(native[`Database${suffix}`]);
    const classes: Record<string, Internal> = {
      [`Database${suffix}`]: Database,
      [`Statement${suffix}`]: Statement,
      Session: SqliteSession,
    };
    for (const [name, { prototype }] of Object.entries(classes))
      for (const method of Object.getOwnPropertyNames(native[name]?.prototype ?? {}))
        if (!(method in prototype)) define(prototype, method, refusing(`sqlite.${name}.${method}`));
    return classes;
  },
};
