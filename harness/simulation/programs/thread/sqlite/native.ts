/** What is taken from Node's own `node:sqlite`, so that the simulation follows the running version. It opens no file. */
import { internalBinding, type Internal } from '../internals.ts';

let NativeDatabase: Internal;

/** Call it before the binding is replaced. */
export const keepNative = (binding: Internal): void => void (NativeDatabase = binding.DatabaseSync);

/** Throws what the constructor of `DatabaseSync` throws for these arguments. */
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
  /** Whether `get` throws if the commit after its row fails. */
  readonly reportsCommits: boolean;
}

let known: Traits | undefined;

/** In what the versions differ. */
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
