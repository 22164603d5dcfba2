import type { Anomaly, CheckContext, Checker, Precedence, Verdict } from '../../checker.ts';
import { UNKNOWN_CALL_TIME } from '../../history/format/missing-calls.ts';
import type { History } from '../../history.ts';
import { defineChecker } from '../../define-checker.ts';
import { EXTRA_MS, extraBudget, tooLarge, whyUnknown } from '../../tools/budget.ts';
import { anomaly, examplesOf, verdictFrom } from '../../verdict-from.ts';
import { extentOfExamples } from '../../extent.ts';
import { FAIL, INFO, OK } from '../../history/outcome-codes.ts';
import { TransactionsBuilder } from '../builder.ts';
import type { Transactions } from '../columns.ts';
import { combineTables, provenOnly } from './by-table.ts';
import { goneBy, likelySources, type Sources } from './likely-sources.ts';
import {
  implies,
  LEVELS,
  requirementOf,
  type Consistency,
  type Level,
  needsCoordination,
} from '../levels.ts';
import type { TransactionOptions } from '../lists/list-append.ts';
import { checkRwRegister } from '../registers/rw-register.ts';
import { NO_READS, summary, type TransactionVerdict } from '../verdict.ts';
import {
  describePredicate,
  describeStep,
  findRowMismatch,
  matches,
  rowStepsOf,
  valuesOfRows,
  type Predicate,
  type Rows,
  type RowTransaction,
} from './steps.ts';
import { anomaliesWithinTransactions, ISOLATIONS, type Isolation } from './within-transaction.ts';
import { strongestLevel } from '../supported-steps.ts';
import { someList } from '../../history/values.ts';
import {
  phrase,
  joinPhrases,
  asTransaction,
  reasonOf,
  explained,
  because,
  type Words,
} from '../../phrase.ts';
import { printed } from '../../phrases.ts';
import { mismatches } from '../../supported-operations.ts';

/**
 * Returns a checker for transactions that insert, write, delete and read rows, and that select rows by a predicate (see
 * {@link RowStep}). The key of an operation names its table, and an `init` operation gives the rows that a table has
 * before any transaction runs. The default level is serializable.
 *
 * ```
 * A  |─ select even values → {}, insert a 2 ─|      phantom (G2): each transaction missed the row of the other
 * B  |─ select even values → {}, insert b 4 ─|
 * ```
 *
 * A select also says something about each row that it did not return, namely that the row did not match (Adya 1999,
 * section 4.4; Elle's `closed-predicate`). Both the returned and the missing rows are turned into reads of registers,
 * which {@link checkRwRegister} then checks. The number of reads is the number of selects times the number of rows in
 * their table. Repeatable read and the levels below read atomic allow phantoms, so for them only the returned rows
 * count, along with the findings of {@link anomaliesWithinTransactions}.
 *
 * If rows are updated or deleted, a select may miss a row either because it does not exist yet or because it is already
 * gone. The likely reasons are tried first (see {@link likelySources}). If they do not explain the history, each table
 * is checked separately with a search over the other reasons.
 */
export function predicates({ level = 'serializable' }: TransactionOptions = {}): Checker {
  const name = `predicates ${level}`;
  return defineChecker({
    name,
    id: 'predicates',
    needsCoordination: needsCoordination(level),
    operations: { init: { values: valuesOfRows }, txn: { values: valuesOfRows } },
    findMalformed: (history) => mismatches(history, findRowMismatch),
    excusable: 'all',
    suggestedBy: ({ input, values }) => someList(input, values, hasRowStep),
    defaultLevel: strongestLevel,
    isSafety: true,
    check: (history, context) => ({ ...check(history, level, context), checker: name }),
  });
}

/** The memory needed for one read of a register, in bytes. */
const READ_BYTES = 100;
/** Once this many tables have been found to have a violation, the remaining tables are not checked. */
const VIOLATED_TABLES_MAX = 5;

function check(history: History, level: Level, context: CheckContext): Verdict {
  const all = Array.from(history, (operation): RowTransaction => ({
    operation,
    steps: rowStepsOf(operation) ?? [],
  }));
  const byTable = Map.groupBy(all, ({ operation }) => operation.key);
  const violation = (anomalies: readonly Anomaly[], disproves: readonly Level[]): Verdict =>
    verdictFrom('', {
      anomalies: examplesOf(anomalies),
      disproves,
      extents: extentOfExamples(anomalies, all.length, 'transactions'),
    });
  const wrong = all.flatMap(wrongRows);
  if (wrong.length > 0) return violation(wrong, LEVELS);
  const within = (isolation: Isolation): Anomaly[] =>
    [...byTable.values()].flatMap((users) => anomaliesWithinTransactions(users, isolation));
  if (within('repeatable read').length === 0) return checkTables(all, byTable, level, context);
  // Each of these levels forbids all the anomalies of the levels before it, so the first level with an anomaly is the
  // weakest one that is violated.
  let [weakest, anomalies]: [Isolation, Anomaly[]] = ['repeatable read', []];
  for (weakest of ISOLATIONS) {
    anomalies = within(weakest);
    if (anomalies.length > 0) break;
  }
  const refuted = LEVELS.filter((each) => implies(each, weakest));
  if (refuted.includes(level)) return violation(anomalies, refuted);
  const verdict = checkTables(all, byTable, level, context) as TransactionVerdict;
  return verdict.valid === true ? provenOnly(verdict.levels, (each) => !refuted.includes(each)) : verdict;
}

/** Checks the transactions by converting them into transactions on registers. See {@link asRegisters}. */
function checkTables(
  all: readonly RowTransaction[],
  byTable: ReadonlyMap<unknown, readonly RowTransaction[]>,
  level: Level,
  context: CheckContext,
): Verdict {
  const tables = new Map(Array.from(byTable, ([key, users]) => [key, tableOf(users)]));
  const reads = [...tables.values()].reduce((sum, { values, selects }) => sum + values.size * selects, 0);
  const limit = tooLarge(READ_BYTES * reads, context);
  if (limit !== undefined) {
    const advice = 'more tables with fewer rows';
    return verdictFrom('', {
      reason: whyUnknown({ limit, after: `0 of ${all.length} transactions`, advice }),
    });
  }
  const database = { tables, callTime: Float64Array.from(all, ({ operation }) => operation.callTime) };
  const together = (some: readonly RowTransaction[]): TransactionVerdict =>
    judgeTogether(some, all, database, level, context);
  const facts = { transactions: all.length, tables: tables.size };
  // If no row is ever updated or deleted, it is known which write each read returned, so no guessing is needed.
  const changesRows = all.some(({ steps }) => steps.some(([f]) => f === 'w' || f === 'delete'));
  if (!changesRows) return withFacts(together(all), facts);
  const guessed = (some: readonly RowTransaction[]): TransactionVerdict | undefined => {
    const withMissing = forbidsPhantoms(level);
    const { valid, levels, isMapDeferred } = checkRwRegister(
      asRegisters(some, database, withMissing, likelySources(some)),
      { level },
      context,
    );
    return valid === true ? { ...passAt(level, levels), ...(isMapDeferred && { isMapDeferred }) } : undefined;
  };
  const proof = guessed(all);
  if (proof) return withFacts(proof, facts);
  const verdicts: TransactionVerdict[] = [];
  let violated = 0;
  for (const users of byTable.values()) {
    verdicts.push(guessed(users) ?? together(users));
    if (verdicts.at(-1)?.valid === false && ++violated === VIOLATED_TABLES_MAX) break;
  }
  const verdict = combineTables(verdicts, tables.size, level, all.length);
  const needsSessions =
    verdict.valid === 'unknown' && tables.size > 1 && requirementOf(level).family === 'process';
  return withFacts(needsSessions ? together(all) : verdict, facts);
}

/**
 * Builds a passing verdict from the results of checking `level`. If `level` allows phantoms, the check ignored the rows
 * that selects did not return, so it proves nothing about the levels that forbid phantoms.
 */
function passAt(level: Level, levels: Consistency): TransactionVerdict {
  return provenOnly(levels, (each) => forbidsPhantoms(level) || !forbidsPhantoms(each));
}

function withFacts(verdict: TransactionVerdict, facts: Verdict['facts']): TransactionVerdict {
  return { ...verdict, facts: { ...facts, ...summary(verdict.levels) } };
}

/**
 * Checks the transactions in `some` as one history. For each table, `some` must include either all of the table's
 * transactions or none.
 */
function judgeTogether(
  some: readonly RowTransaction[],
  all: readonly RowTransaction[],
  database: Database,
  level: Level,
  context: CheckContext,
): TransactionVerdict {
  const judge = (withMissing: boolean, limits: CheckContext): TransactionVerdict =>
    checkRwRegister(asRegisters(some, database, withMissing), { level }, limits);
  // There are two checks. One also counts a select as having read the rows that it did not return, and the other
  // ignores those rows. Start with the check that decides the requested level. The second check only helps to classify
  // an anomaly and to fill in the results for the remaining levels.
  const began = context.now();
  const first = judge(forbidsPhantoms(level), context);
  if (context.defersMap && first.valid === true)
    return { ...passAt(level, first.levels), isMapDeferred: true };
  const limits = first.valid === 'unknown' ? context : extraBudget(context, began, EXTRA_MS);
  const second = judge(!forbidsPhantoms(level), { ...limits, defersMap: false });
  const [returned, complete] = forbidsPhantoms(level) ? [second, first] : [first, second];
  const levels = Object.fromEntries(
    LEVELS.map((each) => {
      const decides = forbidsPhantoms(each)
        ? returned.levels[each] === 'refuted'
        : returned.reason !== NO_READS;
      // The levels that allow phantoms constrain only the rows that were returned. If no row was ever returned, those
      // levels cannot have been violated.
      const rest = forbidsPhantoms(each)
        ? complete.levels[each]
        : complete.reason === NO_READS
          ? 'unknown'
          : 'proven';
      return [each, decides ? returned.levels[each] : rest];
    }),
  ) as Consistency;
  const isPhantom = forbidsPhantoms(level) && returned.valid !== false;
  const { valid, anomalies, extents, reason } = isPhantom ? complete : returned;
  const forbidden = valid === false ? anomalies : [];
  const verdict = verdictFrom('', {
    anomalies: isPhantom ? examplesOf(forbidden.map((each) => asPhantom(each, all, level))) : forbidden,
    reason: levels[level] === 'unknown' ? reason : undefined,
    disproves: LEVELS.filter((each) => levels[each] === 'refuted'),
    extents: isPhantom ? extents?.map((each) => ({ ...each, kinds: ['phantom'] })) : extents,
  });
  return { ...verdict, levels } as TransactionVerdict;
}

function forbidsPhantoms(level: Level): boolean {
  return level !== 'repeatable read' && implies(level, 'read atomic');
}

function wrongRows({ operation, steps }: RowTransaction): Anomaly[] {
  if (operation.outcome !== 'ok') return [];
  return steps.flatMap(([f, predicate, found]) => {
    if (f !== 'rp') return [];
    const wrong = Object.entries(found ?? {}).find(([, value]) => !matches(predicate, value));
    if (!wrong) return [];
    const explanation = phrase`${asTransaction(operation.id)} selected ${describePredicate(predicate)} and got ${wrong[0]}, whose value is ${printed(wrong[1])}.`;
    return anomaly('wrong row', [operation], explanation);
  });
}

/** The tables of a history, indexed by key, and the time at which each operation was called, indexed by its ID. */
interface Database {
  readonly tables: ReadonlyMap<unknown, Table>;
  readonly callTime: Float64Array;
}

interface Table {
  readonly hasInit: boolean;
  /** For each row, all the values that it may have had, including `null` if it may have been missing. */
  readonly values: ReadonlyMap<string, readonly unknown[]>;
  /** The distinct predicates of the successful selects, keyed by their descriptions. */
  readonly predicates: ReadonlyMap<string, Predicate>;
  readonly selects: number;
}

function tableOf(users: readonly RowTransaction[]): Table {
  const values = new Map<string, unknown[]>();
  const used = new Map<string, Predicate>();
  const inits = users.filter(({ operation }) => operation.f === 'init' && operation.outcome === 'ok');
  let selects = 0;
  for (const { steps } of inits) for (const [, row] of steps) values.set(String(row), []);
  for (const { operation, steps } of users)
    for (const [f, subject, value = null] of operation.outcome === 'fail' ? [] : steps) {
      if (f === 'rp' && operation.outcome === 'ok') {
        used.set(describePredicate(subject), subject);
        selects++;
      }
      if (f === 'rp' || f === 'r') continue;
      const known = values.get(String(subject)) ?? [null];
      if (!known.includes(value)) known.push(value);
      values.set(String(subject), known);
    }
  return { hasInit: inits.length > 0, values, predicates: used, selects };
}

/**
 * Converts transactions on rows into transactions on registers, with one register per row. If `withMissing` is true, a
 * select also reads each row that it did not return:
 *
 * - If only one of the row's possible values fails to match the predicate, the select must have read that value.
 * - Otherwise, it reads `null` from a view of the row. A view is an additional register that is written together with
 *   the row, and holds the row's value if it matches and `null` if it does not.
 *
 * If `sources` is given, each write that makes a row disappear gets a unique value, and `sources` guesses which of them
 * a read saw. A pass is then still a proof, but a violation may only mean that a guess was wrong.
 */
function asRegisters(
  all: readonly RowTransaction[],
  { tables, callTime }: Database,
  withMissing: boolean,
  sources?: Sources,
): Transactions {
  const builder = new TransactionsBuilder();
  for (const transaction of all) {
    const { operation, steps } = transaction;
    const { id, session, f: kind, key, outcome, call } = operation;
    const table = tables.get(key) as Table;
    const register = (row: unknown): string => (key === undefined ? String(row) : `${key}.${String(row)}`);
    const view = (row: unknown, predicate: Predicate): string =>
      `${register(row)} among ${describePredicate(predicate)}`;
    const unmatched = (row: unknown, predicate: Predicate): readonly unknown[] | undefined => {
      const values = table.values.get(String(row)) ?? [];
      const others = values.filter((value) => !matches(predicate, value));
      // If the row never has a value that matches the predicate, a select that omits the row carries no information.
      return others.length < values.length ? others : undefined;
    };
    const source = (row: unknown, predicate: Predicate, step: number): unknown =>
      sources?.(transaction, step, String(row), predicate) ?? null;
    const select = (predicate: Predicate, found: Rows, step: number): void => {
      for (const [row, value] of Object.entries(found)) builder.read(register(row), value);
      for (const row of withMissing ? table.values.keys() : []) {
        const others = Object.hasOwn(found, row) ? undefined : unmatched(row, predicate);
        if (others && others.length > 1) builder.read(view(row, predicate), source(row, predicate, step));
        else if (others) builder.read(register(row), others[0] ?? source(row, true, step));
      }
    };
    const write = (row: unknown, value: unknown, isInsert: boolean): void => {
      const gone = sources ? goneBy(id) : null;
      builder.write(register(row), value ?? gone);
      for (const predicate of withMissing ? table.predicates.values() : [])
        if ((unmatched(row, predicate)?.length ?? 0) > 1) {
          if (matches(predicate, value)) builder.write(view(row, predicate), value);
          // The row's new value does not match the predicate. Record this in the row's view, an extra register that
          // tracks whether the row matches. An insert need not update the view, because the row usually did not match
          // before the insert either.
          else if (!sources || !isInsert) builder.write(view(row, predicate), gone);
        }
    };
    builder.begin(
      id,
      session,
      outcome === 'ok' ? OK : outcome === 'fail' ? FAIL : INFO,
      callTime[id] === UNKNOWN_CALL_TIME ? undefined : call,
      Number.isFinite(operation.return) ? operation.return : undefined,
    );
    // Make every transaction read a value that `init` wrote, so that it is ordered after `init` at every isolation
    // level.
    if (table.hasInit && kind === 'init' && outcome === 'ok') builder.write(register('(table)'), 'created');
    else if (table.hasInit && outcome === 'ok') builder.read(register('(table)'), 'created');
    for (const [step, [f, subject, value = null]] of steps.entries()) {
      if (f !== 'r' && f !== 'rp') write(subject, value, f === 'insert');
      else if (outcome !== 'ok') continue;
      else if (f === 'rp') select(subject, value as Rows, step);
      else builder.read(register(subject), value ?? source(subject, true, step));
    }
  }
  return { ...builder.finish(), callTime };
}

/**
 * Rewrites an anomaly as a phantom. The anomaly was found after translating rows into registers, and it depends on a
 * row that a select did not return. The new explanation refers to the original transactions.
 */
function asPhantom({ operations, cycle }: Anomaly, all: readonly RowTransaction[], level: Level): Anomaly {
  const members = joinPhrases(
    operations.map((id) => phrase`${asTransaction(id)}: ${all[id].steps.map(describeStep).join(', ')}`),
    '; ',
  );
  const steps = cycle?.map((step) => ({ ...step, ...because(missedRow(step, all) ?? reasonOf(step)) }));
  const why = steps
    ? phrase`${joinPhrases(steps.map(reasonOf), '; ')}. This is a cycle, so these transactions have no serial order.`
    : `No order of the writes explains which rows the selects returned, so this is not ${level}.`;
  const { key } = all[operations[0]].operation;
  return {
    kind: 'phantom',
    key,
    operations,
    ...explained(phrase`${members}. ${why}`),
    cycle: steps,
  };
}

/**
 * Explains an anti-dependency that arises because a select missed a matching row that the other transaction inserted.
 * Returns `undefined` for any other edge.
 */
function missedRow({ from, to, kind }: Precedence, all: readonly RowTransaction[]): Words | undefined {
  for (const [f, predicate, found] of kind === 'rw' ? all[from].steps : [])
    for (const [g, row, value] of all[to].steps)
      if (f === 'rp' && g === 'insert' && matches(predicate, value) && !Object.hasOwn(found ?? {}, row))
        return phrase`${asTransaction(from)} selected ${describePredicate(predicate)} and did not get ${row}, which ${asTransaction(to)} inserted with the value ${printed(value)}`;
  return undefined;
}

/**
 * Returns whether a transaction has a select, an insert or a delete. These steps occur only in transactions on rows,
 * never in those on registers or lists.
 */
function hasRowStep(steps: unknown): boolean {
  return (
    Array.isArray(steps) &&
    steps.some((step) => Array.isArray(step) && ['rp', 'insert', 'delete'].includes(step[0]))
  );
}
