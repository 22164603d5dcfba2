/** The forms of statements that are specific to PostgreSQL. */
import { type Connection, type Forms, NotApplied, type Settings } from 'labrys';
import type { BallastTable } from '../../shared/sql/sql-ballast.ts';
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
  subkeyOf,
  whereOf,
} from '../../shared/sql/sql-forms.ts';
import { columnsOf, tableOf, type WorkloadTable } from '../../shared/sql/sql-variations.ts';
import { conditionOf, enabledIndexes, possibleIndexes } from './indexes.ts';

const OWN_FORMS = [
  'returning',
  'merge',
  'cte',
  'join',
  'insert-first',
  'row-address',
  'cursor',
  'for-update',
  'for-share',
  'for-key-share',
  'in-list',
  'key-range',
  'overlapping-conditions',
  'row-comparison',
  'renamed-key',
  'immediate-constraints',
  'read-only',
  'deferrable',
];

const WATCH_FORMS = ['several-keys', 'rollback-to-savepoint', 'back-pressure'];

/** Returns the names of the forms. See {@link System.forms}. */
export const forms = (options: Settings['options'], workload: string): readonly string[] =>
  workload === 'watch' && options['subscriber'] !== 'postgres'
    ? WATCH_FORMS
    : tableOf(workload)
      ? [...COMMON_FORMS, ...OWN_FORMS, ...possibleIndexes(options).map(([name]) => name)]
      : [];

/** Maps the settings of each run to the major version of its servers, which `setup` finds out. */
export const majorVersions = new WeakMap<Settings, number>();

export const majorVersionOf = (settings: Settings): number => majorVersions.get(settings) ?? 12;

/** The first element of a list serves as the value of a filler row. */
export const ballastIn = (table: WorkloadTable, { options }: Pick<Settings, 'options'>): BallastTable => ({
  ...table,
  value: table.name === 'lists' ? 'elements[1]' : table.value,
  blank: (options['padding'] ?? '0') === '0' ? undefined : 'padding',
});

const append = (list: string, element: string): string => `array_append(${list}, ${element}::int)`;

/** Returns the values of a new row. Their types are explicit, because a parameter may appear in several contexts. */
const valuesOf = (table: WorkloadTable): string =>
  columnsOf(table)
    .map((column, i) =>
      column === 'elements'
        ? `ARRAY[$${i + 1}::int]`
        : `$${i + 1}::${i === 0 || column === 'name' ? 'text' : 'int'}`,
    )
    .join(', ');

const intoOf = (table: WorkloadTable): string => `INSERT INTO ${table.name} (${columnsOf(table).join(', ')})`;
const insert = (table: WorkloadTable): string => `${intoOf(table)} VALUES (${valuesOf(table)})`;

const GIVEN = '(VALUES ($1::text)) AS given (wanted)';
const mergeOf = (access: Access): string =>
  `MERGE INTO ${access.table.name} USING ${GIVEN} ON ${access.table.key} = wanted${subkeyOf(access)}`;

export function dialectOf({ settings }: Connection): SqlDialect {
  const { isolation = 'serializable', reads, partitions = 'none' } = settings.options;
  const version = majorVersionOf(settings);
  const indexes = enabledIndexes(settings, version);
  const ifMerge = (sql: string): string | undefined => (version >= 15 ? sql : undefined);

  function selects(access: Access, { isReadOnly, mayLock, pause }: FormContext): Forms<Statement> {
    const select = selectOf(access);
    // A standby cannot lock rows. Several locked rows would not come from one snapshot at read committed.
    const locking = (mode: string): string | undefined =>
      mayLock && isOneRow(access) && !(isReadOnly && reads === 'own') ? `${select} FOR ${mode}` : undefined;
    return {
      'for-update': locking('UPDATE'),
      'for-share': locking('SHARE'),
      'for-key-share': locking('KEY SHARE'),
      cte: `WITH found AS MATERIALIZED (${select}) SELECT * FROM found`,
      // The cursor returns the rows as they were when it was declared.
      async cursor(query, values) {
        await query(`DECLARE found SCROLL CURSOR FOR ${select}`, values);
        await pause();
        await query('MOVE ALL FROM found');
        const rows = await query('FETCH BACKWARD ALL FROM found');
        await query('CLOSE found');
        return rows;
      },
    };
  }

  function writes(access: Access): Forms<Statement> {
    const { kind, table, usual = insert(table) } = access;
    const notMatched = `WHEN NOT MATCHED THEN INSERT (${columnsOf(table).join(', ')}) VALUES (${valuesOf(table)})`;
    const returning = `${usual} RETURNING ${table.value}`;
    // No two operations insert the same row, so a conflict can only be with a row that should not exist.
    if (kind === 'insert')
      return {
        returning,
        merge: ifMerge(`${mergeOf({ ...access, hasSubkey: true })} ${notMatched}`),
        cte: `WITH added AS (${returning}) SELECT * FROM added`,
        'insert-first': `${insert(table)} ON CONFLICT (${table.key}, ${table.subkey}) DO NOTHING`,
      };
    const set = assignmentOf(table, `$${columnsOf(table).length}::int`, { append });
    const update = `${headOf(table, set)} ${whereOf(access)}`;
    return {
      returning,
      merge: ifMerge(`${mergeOf(access)} WHEN MATCHED THEN UPDATE SET ${set} ${notMatched}`),
      cte: `WITH changed AS (${update} RETURNING 1)
        ${intoOf(table)} SELECT ${valuesOf(table)} WHERE NOT EXISTS (SELECT FROM changed)`,
      async 'insert-first'(query, values) {
        const primaryKey = columnsOf(table).slice(0, -1).join(', ');
        const added = await query(`${insert(table)} ON CONFLICT (${primaryKey}) DO NOTHING`, values);
        const rows = added.length > 0 ? added : await query(update, values);
        if (rows.length === 0) throw new NotApplied('the row was deleted in the meantime');
        return rows;
      },
    };
  }

  return {
    conditions: ({ key, subkey }) => ({
      'in-list': `${key} IN ('absent', $1::text, 'unused')`,
      'key-range': `${key} >= $1::text AND ${key} < $1::text || ' '`,
      'overlapping-conditions': `${key} IN ('absent', $1::text) AND ${key} IN ($1::text, 'unused') AND ${key} >= '' AND ${key} >= $1::text`,
      'row-comparison': subkey && `(${key}, ${subkey}) > ($1::text, '-2000000000') AND ${key} <= $1::text`,
      ...Object.fromEntries(indexes.map(([name, index]) => [name, conditionOf(index, key, '$1::text')])),
    }),
    statements: (access, context) => (access.kind === 'select' ? selects(access, context) : writes(access)),
    changes(access, set) {
      const { table, test = '' } = access;
      const [head, where] = [headOf(table, set), whereOf(access)];
      return {
        returning: `${head} ${where} RETURNING ${table.value}`,
        cte: `WITH changed AS (${head} ${where} RETURNING 1) SELECT * FROM changed`,
        join: `${head} ${set ? 'FROM' : 'USING'} ${GIVEN} WHERE ${table.key} = wanted${subkeyOf(access)}${test}`,
        merge: ifMerge(`${mergeOf(access)} WHEN MATCHED${test} THEN ${set ? `UPDATE SET ${set}` : 'DELETE'}`),
        // The lock keeps the row at its address.
        async 'row-address'(query, values) {
          const [row] = await query(
            `SELECT tableoid, ctid FROM ${table.name} ${where} FOR NO KEY UPDATE`,
            values,
          );
          if (row === undefined) return [];
          const { length } = values;
          return await query(`${head} WHERE tableoid = $${length + 1} AND ctid = $${length + 2}`, [
            ...values,
            row['tableoid'],
            row['ctid'],
          ]);
        },
        // `CURRENT OF` rejects a cursor that has skipped some partitions.
        cursor:
          partitions === 'none'
            ? async (query, values) => {
                await query(`DECLARE locked CURSOR FOR ${selectOf(access)} FOR UPDATE`, values);
                const found = await query('FETCH locked');
                const rows = found.length > 0 ? await query(`${head} WHERE CURRENT OF locked`, values) : [];
                await query('CLOSE locked');
                return rows;
              }
            : undefined,
      };
    },
    preludes: (access) => ({
      'immediate-constraints': 'SET CONSTRAINTS ALL IMMEDIATE',
      // Changing the key updates every index, and may move the row to another partition.
      'renamed-key':
        access.kind === 'insert'
          ? undefined
          : async (query, values) => {
              const { table } = access;
              const { key } = table;
              await query(
                `${headOf(table, `${key} = ${key} || '~'`)} WHERE {key}${subkeyOf(access)}`,
                values,
              );
              const renamed = `${key} = $1::text || '~'${subkeyOf(access)}`;
              return await query(`${headOf(table, `${key} = $1::text`)} WHERE ${renamed}`, values);
            },
    }),
    readOnly: {
      'read-only': 'SET TRANSACTION READ ONLY',
      deferrable: 'SET TRANSACTION READ ONLY DEFERRABLE',
    },
    append,
    insert,
    ballastIn: (table) => ballastIn(table, settings),
    repeatsReads: isolation !== 'read-committed',
    errorsAbort: true,
  };
}
