/** The forms of statements that are specific to MySQL and MariaDB. */
import { type Connection, type Forms, NotApplied, type Settings } from 'labrys';
import {
  type Access,
  assignmentOf,
  COMMON_FORMS,
  type FormContext,
  headOf,
  isOneRow,
  selectOf,
  type SqlDialect,
  type Statement,
  whereOf,
} from '../sql/sql-forms.ts';
import { columnsOf, tableOf, type WorkloadTable } from '../sql/sql-variations.ts';

/**
 * Maps the name of a form to a generated column, through whose index the form finds a row. InnoDB does not store a virtual
 * column, so it must recompute old values whenever it purges or rolls back an entry of the index.
 */
export const GENERATED_COLUMNS = {
  'by-virtual-column': {
    column: 'reversed',
    type: 'varchar(64)',
    storage: 'VIRTUAL',
    of: (key: string) => `REVERSE(${key})`,
  },
  'by-stored-column': {
    column: 'hashed',
    type: 'bigint',
    storage: 'STORED',
    of: (key: string) => `CRC32(${key})`,
  },
};

const OWN_FORMS = [
  'replace',
  'insert-first',
  'insert-select',
  'join',
  'limit',
  'for-update',
  'for-share',
  'in-list',
  'key-range',
];

/** Returns the names of the forms. See {@link System.forms}. */
export const mysqlForms = (_: Settings['options'], workload: string): readonly string[] =>
  tableOf(workload) ? [...COMMON_FORMS, ...OWN_FORMS, ...Object.keys(GENERATED_COLUMNS)] : [];

const append = (list: string, element: string): string => `CONCAT(${list}, ',', ${element})`;
const intoOf = (table: WorkloadTable): string => `INTO ${table.name} (${columnsOf(table).join(', ')})`;
const valuesOf = (table: WorkloadTable): string =>
  columnsOf(table)
    .map((_, i) => `$${i + 1}`)
    .join(', ');
const rowOf = (table: WorkloadTable): string => `${intoOf(table)} VALUES (${valuesOf(table)})`;

const takesLocks = (sql: string): boolean =>
  !sql.startsWith('SELECT ') || / (FOR UPDATE|IN SHARE MODE)$/.test(sql);

const ONE_ROW = 'JOIN (SELECT 1 AS one) AS given';

export function mysqlDialect({ settings }: Connection): SqlDialect {
  const { isolation = 'repeatable-read' } = settings.options;

  function selects(access: Access, { isAlone }: FormContext): Forms<Statement> {
    const select = selectOf(access);
    // At repeatable read, a locking read sees later commits than the other reads of its transaction.
    const mayLock = isOneRow(access) && (isAlone || isolation !== 'repeatable-read');
    return {
      'for-update': mayLock ? `${select} FOR UPDATE` : undefined,
      'for-share': mayLock ? `${select} LOCK IN SHARE MODE` : undefined,
      join: select.replace(' WHERE ', ` ${ONE_ROW} WHERE `),
    };
  }

  function writes(access: Access): Forms<Statement> {
    const { kind, table } = access;
    const fromSelect = `INSERT ${intoOf(table)} SELECT ${valuesOf(table)} FROM DUAL`;
    const replace = `REPLACE ${rowOf(table)}`;
    // No two operations insert the same row.
    if (kind === 'insert')
      return { replace, 'insert-first': `INSERT IGNORE ${rowOf(table)}`, 'insert-select': fromSelect };
    const given = `$${columnsOf(table).length}`;
    const set = assignmentOf(table, given, { append });
    return {
      replace: set === `${table.value} = ${given}` ? replace : undefined,
      'insert-select': `${fromSelect} ON DUPLICATE KEY UPDATE ${set}`,
      async 'insert-first'(query, values) {
        const added = await query(`INSERT IGNORE ${rowOf(table)}`, values);
        const rows =
          added.length > 0 ? added : await query(`${headOf(table, set)} ${whereOf(access)}`, values);
        if (rows.length === 0) throw new NotApplied('the row was deleted in the meantime');
        return rows;
      },
    };
  }

  return {
    conditions: ({ key }, sql) => ({
      // These conditions may use an index that includes the value. At read committed, a statement that takes locks can
      // then miss a row whose value is changing.
      ...((isolation !== 'read-committed' || !takesLocks(sql)) && {
        'in-list': `${key} IN ('absent', $1, 'unused')`,
        'key-range': `${key} >= $1 AND ${key} < CONCAT($1, '0') AND LENGTH(${key}) = LENGTH($1)`,
      }),
      ...Object.fromEntries(
        Object.entries(GENERATED_COLUMNS).map(([name, { column, of }]) => [
          name,
          `${column} = ${of('$1')} AND CONCAT(${key}) = $1`,
        ]),
      ),
    }),
    statements: (access, context) => (access.kind === 'select' ? selects(access, context) : writes(access)),
    changes(access, set) {
      const { table } = access;
      const joined = `${table.name} ${ONE_ROW}`;
      return {
        join: `${set ? `UPDATE ${joined} SET ${set}` : `DELETE ${table.name} FROM ${joined}`} ${whereOf(access)}`,
        limit: `${headOf(table, set)} ${whereOf(access)} ORDER BY ${table.key} LIMIT 1`,
      };
    },
    append,
    insert: (table) => `INSERT ${rowOf(table)}`,
    ballastIn: (table) => table,
    repeatsReads: isolation !== 'read-committed',
    errorsAbort: false,
  };
}
