/**
 * Queries Node's real `node:sqlite`, so that the simulation behaves like the running version of Node. This does not
 * open any files.
 */
import { internalBinding, type Internal } from '../internals.ts';

let NativeDatabase: Internal;

/** Saves Node's real `Database` class. This must be called before the binding is replaced. */
export const keepNative = (database: Internal): void => void (NativeDatabase = database);

/** Validates the arguments by throwing whatever the real `Database` constructor would throw for them. */
export function checkArguments(path: unknown, options: unknown): void {
  internalBinding('sqlite');
  void new NativeDatabase(
    path,
    Object(options) === options ? { ...(options as object), open: false } : options,
  );
}

interface Traits {
  readonly isDefensive: boolean;
  readonly bindsBooleans: boolean;
  readonly bindsUndefined: boolean;
  /**
   * Whether `Statement.get` reports a failed commit. If so, it throws even though the statement has already
   * produced a row.
   */
  readonly reportsCommits: boolean;
}

let known: Traits | undefined;

/** Detects the behaviors of `node:sqlite` that differ between Node versions. */
export function traits(): Traits {
  if (known) return known;
  const db = new NativeDatabase(':memory:');
  db.exec('create table a(k primary key); create table b(k references a deferrable initially deferred)');
  const succeeds = (sql: string, value: unknown): boolean => {
    try {
      return Boolean(db.prepare(sql).get(value));
    } catch {
      return false;
    }
  };
  known = {
    isDefensive: 'enableDefensive' in db,
    bindsBooleans: succeeds('select ?', true),
    bindsUndefined: succeeds('select ?', undefined),
    reportsCommits: !succeeds('insert into b values (?) returning k', 1),
  };
  db.close();
  return known;
}
