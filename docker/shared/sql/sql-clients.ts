import type { Key, MicroOperation } from 'knossos-js';
import { type ClientBinding, clientsOn, type Connection, NotApplied } from 'labrys';
import bank, { INITIAL_BALANCE } from 'labrys/workloads/bank';
import counter from 'labrys/workloads/counter';
import listAppend from 'labrys/workloads/list-append';
import predicates, { type PredicateStep } from 'labrys/workloads/predicates';
import queue from 'labrys/workloads/queue';
import register from 'labrys/workloads/register';
import set from 'labrys/workloads/set';
import uniqueIds from 'labrys/workloads/unique-ids';
import { type Access, type Execute, type SqlDialect, StatementRunner } from './sql-forms.ts';
import type { SqlDatabase } from './sql-session.ts';
import { pacerOf, WORKLOAD_TABLES } from './sql-variations.ts';

/**
 * The tables whose definitions are the same in every product. The remaining tables need product-specific types; see
 * {@link Statements}.
 */
export const COMMON_TABLES = [
  'CREATE TABLE registers (name varchar(64) PRIMARY KEY, value int)',
  'CREATE TABLE elements (name varchar(64), element int, PRIMARY KEY (name, element))',
  'CREATE TABLE items (collection varchar(64), name varchar(64), value int, PRIMARY KEY (collection, name))',
  'CREATE INDEX items_by_value ON items (collection, value)',
  'CREATE TABLE counters (name varchar(64) PRIMARY KEY, sum int)',
  'CREATE TABLE accounts (bank varchar(64), number int, balance int, PRIMARY KEY (bank, number))',
];

/** The SQL statements that differ between products. Each comment lists the statement's parameters in order. */
export interface Statements {
  /** Writes a register. The parameters are its name and the value. */
  readonly writeRegister: string;
  /**
   * Performs a compare-and-set on a register. The parameters are its name, the expected value and the new value.
   * Returns a row if the register had the expected value.
   */
  readonly compareAndSet: string;
  /** Adds to a counter. The parameters are its name and the amount. */
  readonly addToCounter: string;
  /** Sets the balance of an account. The parameters are the bank, the account number and the balance. */
  readonly writeAccount: string;
  /** Appends to a list. The parameters are its name and the element. */
  readonly appendToList: string;
  /**
   * Reads a list, whose name is the only parameter. Returns the column `elements`, either as an array or as JSON text.
   */
  readonly readList: string;
  /** Removes the first element of a queue, whose name is the only parameter. Returns it in the column `element`. */
  readonly dequeue: string;
  /** Generates a unique id and returns it in the column `id`. It takes no parameters. */
  readonly nextId: string;
}

export interface SqlClientOptions {
  /** Opens the database for the `queue` workload, if that differs from the others. */
  readonly openQueue?: (connection: Connection) => SqlDatabase;
  /** Returns the product's forms of statements. Without them, the clients always send the same statements. */
  readonly dialect?: (connection: Connection) => SqlDialect;
}

const { register: REGISTERS, set: ELEMENTS, counter: COUNTERS, bank: ACCOUNTS } = WORKLOAD_TABLES;
const { 'list-append': LISTS, predicates: ITEMS } = WORKLOAD_TABLES;

/** Returns the clients for all workloads on a SQL database. */
export function sqlClients(
  statements: Statements,
  open: (connection: Connection) => SqlDatabase,
  { openQueue = open, dialect }: SqlClientOptions = {},
): readonly ClientBinding[] {
  const on = clientsOn(
    (connection) =>
      new StatementRunner(
        withPauses(open(connection), connection),
        connection,
        connection.settings.forms && dialect?.(connection),
      ),
  );
  return [
    on(register, (db) => ({
      async read(call) {
        const [row] = await db.run({ kind: 'select', table: REGISTERS }, [call.key], call);
        return row === undefined ? null : (row['value'] as number);
      },
      async write(call) {
        const access: Access = { kind: 'upsert', table: REGISTERS, usual: statements.writeRegister };
        await db.run(access, [call.key, call.value], call);
      },
      delete: async (call) => void (await db.run({ kind: 'delete', table: REGISTERS }, [call.key], call)),
      async cas(call) {
        const access: Access = {
          kind: 'update',
          table: REGISTERS,
          test: ' AND value = $2',
          usual: statements.compareAndSet,
        };
        return (await db.run(access, [call.key, ...call.value], call)).length === 1;
      },
    })),
    on(set, (db) => ({
      add: async (call) =>
        void (await db.run({ kind: 'insert', table: ELEMENTS }, [call.key, call.value], call)),
      async read(call) {
        const rows = await db.run({ kind: 'select', table: ELEMENTS }, [call.key], call);
        return rows.map(({ element }) => element as number);
      },
    })),
    // Runs each micro-operation as one statement, with all statements in the same transaction.
    on(listAppend, (db) => ({
      txn: (call) =>
        db.transaction(
          LISTS,
          call.value.every(([f]) => f === 'r'),
          call,
          async (execute) => {
            const results: MicroOperation[] = [];
            for (const step of call.value) {
              const [f, key, element] = step;
              if (f === 'r') {
                const [row] = await execute({ kind: 'select', table: LISTS, usual: statements.readList }, [
                  key,
                ]);
                results.push([f, key, listIn(row?.['elements'] ?? [])]);
              } else {
                await execute({ kind: 'upsert', table: LISTS, usual: statements.appendToList }, [
                  key,
                  element,
                ]);
                results.push(step);
              }
            }
            return results;
          },
        ),
    })),
    on(predicates, (db) => ({
      txn: (call) =>
        db.transaction(ITEMS, false, call, async (execute) => {
          const results: PredicateStep[] = [];
          for (const step of call.value) results.push(await onRows(execute, call.key, step));
          return results;
        }),
    })),
    on(counter, (db) => ({
      async read(call) {
        const [row] = await db.run({ kind: 'select', table: COUNTERS }, [call.key], call);
        return (row?.['sum'] ?? 0) as number;
      },
      async add(call) {
        await db.run(
          { kind: 'upsert', table: COUNTERS, usual: statements.addToCounter },
          [call.key, call.value],
          call,
        );
      },
    })),
    // A transfer reads both balances, computes the new ones, and writes them, as many applications do.
    on(bank, (db) => ({
      async read(call) {
        const rows = await db.run({ kind: 'select', table: ACCOUNTS }, [call.key], call);
        const stored = new Map(rows.map(({ number, balance }) => [number, balance as number]));
        return Array.from({ length: call.value }, (_, account) => stored.get(account) ?? INITIAL_BALANCE);
      },
      transfer: (call) =>
        db.transaction(ACCOUNTS, false, call, async (execute) => {
          const {
            key,
            value: [from, to, amount],
          } = call;
          const account = { table: ACCOUNTS, hasSubkey: true };
          const balanceOf = async (number: number): Promise<number> => {
            const [row] = await execute({ kind: 'select', ...account }, [key, number]);
            return (row?.['balance'] ?? INITIAL_BALANCE) as number;
          };
          const [source, target] = [(await balanceOf(from)) - amount, (await balanceOf(to)) + amount];
          if (source < 0) return false;
          // Lock the rows in the same order in all transactions, which prevents deadlocks.
          const changes = [
            [from, source],
            [to, target],
          ].toSorted(([a = 0], [b = 0]) => a - b);
          for (const change of changes)
            await execute({ kind: 'upsert', ...account, usual: statements.writeAccount }, [key, ...change]);
          return true;
        }),
    })),
    clientsOn(openQueue)(queue, (db) => ({
      async enqueue({ key, value, signal }) {
        await db.write('INSERT INTO jobs (queue, element) VALUES ($1, $2)', [key, value], signal);
      },
      async dequeue({ key, signal }) {
        const [row] = await db.write(statements.dequeue, [key], signal);
        return row === undefined ? null : (row['element'] as number);
      },
    })),
    clientsOn(open)(uniqueIds, (db) => ({
      async generate({ signal }) {
        const [row] = await db.write(statements.nextId, [], signal);
        return Number(row?.['id']);
      },
    })),
  ];
}

/** Converts a list, which is an array, JSON text, or the same text without its brackets. */
function listIn(stored: unknown): number[] {
  if (typeof stored !== 'string') return stored as number[];
  return JSON.parse(stored.startsWith('[') ? stored : `[${stored}]`) as number[];
}

/** Executes one step of a transaction in the `predicates` workload, and returns the step with its result. */
async function onRows(execute: Execute, collection: Key, step: PredicateStep): Promise<PredicateStep> {
  if (step[0] === 'rp') {
    const [, divisor, remainder] = step[1];
    const select: Access = { kind: 'select', table: ITEMS, test: ' AND value % $2 = $3' };
    const rows = await execute(select, [collection, divisor, remainder]);
    return [
      'rp',
      step[1],
      Object.fromEntries(rows.map(({ name, value }) => [String(name), value as number])),
    ];
  }
  const [f, name, value] = step;
  const item = { table: ITEMS, hasSubkey: true };
  if (f === 'insert') {
    await execute({ kind: 'insert', ...item }, [collection, name, value]);
    return step;
  }
  const [row] = await execute({ kind: 'select', ...item }, [collection, name]);
  if (f === 'r') return [f, name, (row?.['value'] ?? null) as number | null];
  if (row === undefined) throw new NotApplied('the row does not exist');
  await execute({ kind: f === 'w' ? 'update' : 'delete', ...item }, [collection, name, value]);
  return step;
}

/** Wraps a database so that its transactions pause after some statements, as specified by the `pauses` option. */
function withPauses(db: SqlDatabase, connection: Connection): SqlDatabase {
  const pace = pacerOf(connection);
  return {
    write: (...args) => db.write(...args),
    read: (...args) => db.read(...args),
    close: () => db.close(),
    transaction: (act, signal, options) =>
      db.transaction(
        (query) =>
          act(async (sql, values) => {
            const rows = await query(sql, values);
            await pace(signal);
            return rows;
          }),
        signal,
        options,
      ),
  };
}
