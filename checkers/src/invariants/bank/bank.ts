import type { Anomaly, CheckContext, Checker, Verdict } from '../../checker.ts';
import { decimalSum } from '../../decimal-sum.ts';
import { atLeast, extent } from '../../extent.ts';
import type { History, Operation } from '../../history.ts';
import { print } from '../../linearizable/models/print.ts';
import { rowsByKey } from '../../history/table.ts';
import { atTime, count, joinNames, keyPhrase, clientName, subject } from '../../phrases.ts';
import { linearizable } from '../../linearizable/linearizable.ts';
import { impossibleReads, unexplainedChange } from './impossible-reads.ts';
import { balancesOf, BALANCES, BALANCES_IF_ANY, withoutBalances } from './balances.ts';
import { findAccounts, findIncomplete, requestedAccounts, type Snapshot } from './missing-accounts.ts';
import { accounts, coveredAccounts, transferOf } from './order-of-transfers.ts';
import { Examples, examplesOf, verdictFrom, anomaly } from '../../verdict-from.ts';
import { extraBudget } from '../../tools/budget.ts';
import { defineChecker } from '../../define-checker.ts';
import { having } from '../../checker-description.ts';
import { UPDATE } from '../../forms.ts';
import { FAIL, OK } from '../../history/outcome-codes.ts';
import { malformedTransactions } from '../../transactions/supported-steps.ts';
import { phrase, type Words } from '../../phrase.ts';

export interface BankOptions {
  /**
   * The expected sum of all balances. The default is the most frequent sum among the reads that returned all accounts.
   */
  readonly total?: number;
  /**
   * The names of all accounts, which must exist from the start. By default, they are the accounts that the first read
   * returned, plus any account that a transfer refers to.
   */
  readonly accounts?: readonly (string | number)[];
  /** Whether an account may be overdrawn. The default is `false`. */
  readonly mayBeNegative?: boolean;
  /**
   * Whether every read must also return the latest balances, which reflect all transfers that completed before the read
   * and some of those concurrent with it. Strict serializability requires this, but snapshot isolation does not. The
   * check also finds overdrafts that no read shows.
   *
   * The time is exponential in the number of transfers that are concurrent or have an unknown outcome. With
   * `if decidable`, this check does not affect the verdict unless it reaches a decision within 10 s. The default is
   * `false`.
   */
  readonly latest?: boolean | 'if decidable';
  /**
   * Whether a balance may change only through transfers that have begun, each applied at most once. Every isolation
   * level requires this, but Jepsen's test does not check it. The option applies only without `latest`, and the default
   * is `false`.
   */
  readonly exactTransfers?: boolean;
}

/**
 * Checks that transfers between accounts keep the total balance constant. `transfer` moves money, and `read` returns
 * the balances of all accounts at one moment.
 *
 * ```
 * transfer 10 a→b   |───────────────────|        before: a: 60, b: 40
 * read                 |─ a: 50, b: 40 ─|        wrong total: 90 instead of 100, only the debit is visible
 * read                                     |─ a: -10, b: 110 ─|     negative balance
 * ```
 *
 * The checker is based on Jepsen's bank test. If most later reads return the correct total again, a wrong total is read
 * skew (A5A in Berenson et al., 1995), meaning that only part of a transaction was visible. Otherwise it is usually a
 * lost update (P4). The check takes one pass, unless `latest` is set.
 *
 * A read must return the accounts that its input names, or all accounts if it names none. Some banks create an account
 * with the first transfer to it, and remove it when it is empty. So unless {@link BankOptions.accounts} is given, an
 * empty account may be missing from reads until some read has returned it with a balance of 0.
 */
export function bank(options: BankOptions = {}): Checker {
  return defineChecker({
    name: 'bank',
    needsCoordination: true,
    operations: { transfer: UPDATE, read: { output: BALANCES }, txn: { output: BALANCES_IF_ANY } },
    findMalformed: malformedTransactions,
    suggestedBy: having(['transfer', 'read']),
    findUnsuitable: withoutBalances,
    bytesPerOperation: 200,
    isSafety: true,
    check: (history, context) => {
      const verdict = check(history, options);
      if (options.exactTransfers && !options.latest && verdict.valid !== false)
        return checkChanges(history, verdict);
      // A history without transfers proves too little to pass. Still check that the reads returned the latest balances,
      // because it is a violation if a balance changes without a transfer.
      return options.latest && (verdict.valid === true || verdict.facts['transfers'] === 0)
        ? checkOrder(history, verdict, options, context)
        : verdict;
    },
  });
}

/** The time allowed for checking {@link BankOptions.latest} when it is `if decidable`, in ms. */
const EXTRA_MS = 10_000;

type Kind = 'wrong total' | 'negative balance' | 'missing balance' | 'unexpected account';

function check(history: History, options: BankOptions): Verdict {
  const counts = {
    reads: 0,
    'reads of some accounts only': 0,
    transfers: 0,
    'wrong total': 0,
    'negative balance': 0,
    'missing balance': 0,
    'unexpected account': 0,
  };
  const totals: number[] = [];

  const anomalies: Anomaly[] = [];
  const examples = new Examples(history.length);
  let reason: string | undefined;
  let largeBalances = 0;
  let unanswered = 0;
  for (const { rows } of rowsByKey(history)) {
    const snapshots = snapshotsOf(history, rows);

    counts.reads += snapshots.length;
    counts.transfers += countTransfers(history, rows);
    /**
     * If the options do not list the accounts, infer them from the history. Each account is mapped to an operation that
     * proves its existence.
     */
    const evidence = options.accounts ? undefined : findAccounts(history, rows, snapshots);
    const accounts = options.accounts?.map(String) ?? [...(evidence?.keys() ?? [])];
    const complete = snapshots.filter(({ balances }) => accounts.every((account) => balances.has(account)));

    const total = options.total ?? mostFrequentTotal(complete);
    if (total !== undefined) totals.push(total);
    const report = (kind: Kind, { row }: Snapshot, explain: () => Anomaly): void => {
      counts[kind]++;
      if (examples.admits(kind, [row])) anomalies.push(explain());
    };
    const knownAccounts = new Set(accounts);
    for (const snapshot of snapshots) {
      const read = history.operation(snapshot.row);
      for (const [account, balance] of snapshot.balances) {
        if (!knownAccounts.has(account))
          report('unexpected account', snapshot, () => {
            const [first = snapshot.row] = evidence?.values() ?? [];
            return invalidBalance('unexpected account', [read, history.operation(first)], account, balance);
          });
        else if (typeof balance === 'bigint') largeBalances++;
        else if (typeof balance !== 'number')
          report('missing balance', snapshot, () =>
            invalidBalance('missing balance', [read], account, balance),
          );
        else if (balance < 0 && !options.mayBeNegative)
          report('negative balance', snapshot, () =>
            invalidBalance('negative balance', [read], account, balance),
          );
      }
    }
    const reference = complete.find(({ sum }) => sum === total);
    for (const { snapshot, missing, proof } of findIncomplete(history, snapshots, accounts, reference))
      if (options.accounts || proof)
        report('missing balance', snapshot, () => {
          const rows = [snapshot.row, proof?.row, evidence?.get(missing[0])];
          const operations = rows.flatMap((row) => (row === undefined ? [] : [history.operation(row)]));
          return missingAccounts(operations, missing, snapshot, proof?.sum ?? options.total);
        });
      else {
        counts['reads of some accounts only']++;
        if (snapshot.requested) unanswered++;
      }
    for (const snapshot of complete)
      if (total !== undefined && snapshot.sum !== undefined && snapshot.sum !== total)
        report('wrong total', snapshot, () =>
          wrongTotal(history, complete, snapshot, total, options.total === undefined ? reference : undefined),
        );
  }
  if (largeBalances > 0)
    reason = `${largeBalances} balances exceed 2⁵³, so their sums are not exact; use smaller balances`;
  if (unanswered > 0)
    reason ??= `${count(unanswered, 'read')} did not return a requested account, which was either empty or lost`;
  reason ??= missingEvidence(counts);
  const effects = {
    'wrong total': 'showed a wrong total',
    'negative balance': 'showed a negative balance',
    'missing balance': 'did not include a balance',
    'unexpected account': 'showed an unknown account',
  };
  return verdictFrom('bank', {
    anomalies,
    reason,
    isSuspicious: unanswered > 0 || largeBalances > 0,
    ...(largeBalances > 0 && anomalies.length === 0 && { reasonKind: 'malformed operation' }),
    disproves: ['serializable', 'snapshot isolation'],
    extents: Object.entries(effects).flatMap(([kind, effect]) =>
      extent(counts[kind as Kind], counts.reads, 'reads', effect, kind),
    ),
    facts: {
      ...counts,
      ...(totals.length > 0 && { total: totals.length === 1 ? totals[0] : totals.join(', ') }),
    },
  });
}

/** Checks that whenever an account's balance differs between two reads, the transfers can explain the difference. */
function checkChanges(history: History, verdict: Verdict): Verdict {
  const all = [...history];
  if (all.some(({ f, input, outcome }) => f !== 'read' && outcome !== 'fail' && !transferOf(input)))
    return verdict;
  const anomalies = Array.from(rowsByKey(history)).flatMap(({ rows }) => {
    const { account, reads = [] } = unexplainedChange(history, rows) ?? {};
    if (account === undefined) return [];
    const [first, second] = reads.map((row) => all[row]);
    const balanceIn = ({ output }: Operation): string => print(balancesOf(output)?.get(account));
    const explanation = phrase`${describeRead(second)} a balance of ${balanceIn(second)} in account ${account}, and ${clientName(first)} found ${balanceIn(first)}${atTime(first.callTime)}. The transfers that had begun by then and did not fail cannot explain the difference.`;
    return anomaly('impossible balances', [first, second], explanation);
  });
  if (anomalies.length === 0) return verdict;
  return verdictFrom('bank', {
    anomalies: examplesOf(anomalies),
    disproves: ['serializable', 'snapshot isolation'],
    extents: atLeast(
      extent(anomalies.length, Number(verdict.facts['reads']), 'reads', 'showed impossible balances'),
    ),
    facts: verdict.facts,
  });
}

/**
 * Checks that a single order of the transfers respects real time and explains all reads. Unless overdrafts are allowed,
 * that order must also never overdraw an account.
 */
function checkOrder(
  history: History,
  verdict: Verdict,
  { latest, mayBeNegative }: BankOptions,
  context: CheckContext,
): Verdict {
  const undecided = (reason: string): Verdict =>
    latest === true
      ? { ...verdict, valid: 'unknown', reason: `all totals are correct, but ${reason}` }
      : { ...verdict, facts: { ...verdict.facts, 'latest balances': `undecided, because ${reason}` } };
  for (const { id, f, input, outcome } of history)
    if (f !== 'read' && outcome !== 'fail' && !transferOf(input))
      return undecided(
        `operation ${id} (${f} ${print(input)}) is not of the form [from, to, amount] or {from, to, amount}`,
      );
  const limits = latest === true ? context : extraBudget(context, context.now(), EXTRA_MS);
  // The cast is safe because this checker is synchronous.
  const found = linearizable(mayBeNegative ? accounts : coveredAccounts, { proof: false }).check(
    history,
    limits,
  ) as Verdict;
  if (found.valid === true) return verdict;
  if (found.valid === 'unknown') return undecided(`no order of the transfers was found: ${found.reason}`);
  const { reason: _, ...rest } = verdict;
  let impossible = 0;
  for (const { rows } of rowsByKey(history)) impossible += impossibleReads(history, rows);
  return {
    ...rest,
    valid: false,
    disproves: ['strict serializable'],
    anomalies: found.anomalies.map((each) => ({ ...each, kind: 'impossible balances' })),
    extents: atLeast(
      extent(Math.max(1, impossible), Number(verdict.facts['reads']), 'reads', 'showed impossible balances'),
    ),
  };
}

function snapshotsOf(history: History, rows: Int32Array): Snapshot[] {
  const snapshots: Snapshot[] = [];

  for (const row of rows) {
    if (history.outcome[row] !== OK) continue;
    const operation = history.operation(row);
    const { f, output } = operation;
    const balances = f === 'read' || f === 'txn' ? balancesOf(output) : undefined;
    if (!balances) continue;
    let sum: number | undefined = 0;
    for (const balance of balances.values())
      sum = sum !== undefined && typeof balance === 'number' ? sum + balance : undefined;
    const requested = requestedAccounts(operation);
    snapshots.push({ row, balances, requested, sum: sum === undefined ? undefined : decimalSum(sum) });
  }
  return snapshots;
}

/** Counts the operations that moved money or may have done so. */
function countTransfers(history: History, rows: Int32Array): number {
  let found = 0;
  for (const row of rows) {
    const name = history.names[history.f[row]];
    if (name === 'read' || history.outcome[row] === FAIL) continue;
    if (name !== 'txn' || !balancesOf(history.operation(row).output ?? history.operation(row).input)) found++;
  }
  return found;
}

/** Returns the total that appeared most often in reads. In a tie, the earliest total wins. */
function mostFrequentTotal(snapshots: readonly Snapshot[]): number | undefined {
  const votes = new Map<number, number>();
  for (const { sum } of snapshots) if (sum !== undefined) votes.set(sum, (votes.get(sum) ?? 0) + 1);
  let mostFrequent: number | undefined;
  for (const [sum, number] of votes)
    if (mostFrequent === undefined || number > (votes.get(mostFrequent) as number)) mostFrequent = sum;
  return mostFrequent;
}

function missingEvidence(counts: Readonly<Record<string, number>>): string | undefined {
  if (counts['reads'] === 0)
    return 'no read of balances succeeded, so no violation could be observed; read the balances while transfers run';
  if (counts['reads of some accounts only'] === counts['reads'])
    return 'no read returned all accounts, so the total is unknown; read all accounts at once, or pass the list of accounts';
  if (counts['transfers'] === 0)
    return 'there were no transfers, so no violation could be observed; run transfers while the balances are read';
  return undefined;
}

function invalidBalance(
  kind: Kind,
  operations: readonly Operation[],
  account: string,
  balance: unknown,
): Anomaly {
  const what =
    kind === 'unexpected account'
      ? `an unknown account ${account} with balance ${print(balance)}`
      : kind === 'missing balance'
        ? `${print(balance)} for the balance of ${account}`
        : `a balance of ${print(balance)} in account ${account}`;
  return anomaly(kind, operations, phrase`${describeRead(operations[0])} ${what}.`);
}

function missingAccounts(
  operations: readonly Operation[],
  missing: readonly string[],
  { requested, sum }: Snapshot,
  total: number | undefined,
): Anomaly {
  const others =
    requested || sum === undefined || total === undefined || sum === total
      ? ''
      : `; the others add up to ${sum} instead of ${total}`;
  const found = `${describeRead(operations[0])} no balance for ${joinNames(missing)}`;
  return anomaly('missing balance', operations, `${found}${others}.`);
}

function wrongTotal(
  history: History,
  complete: readonly Snapshot[],
  { row, sum }: Snapshot,
  total: number,
  reference: Snapshot | undefined,
): Anomaly {
  const read = history.operation(row);
  const later = complete.filter((other) => history.call[other.row] > read.return);
  const correctLater = later.filter((other) => other.sum === total).length;
  const laterReads =
    later.length === 0
      ? 'no later read shows whether the total recovered'
      : correctLater === 0
        ? `${later.length === 1 ? 'the next read did not find' : `none of ${later.length} later reads found`} the correct total`
        : 2 * correctLater > later.length
          ? `${later.length === 1 ? 'the next read' : `${correctLater} of ${count(later.length, 'later read')}`} found the correct total again, so this read saw only part of a transfer`
          : // Lost updates can both create and destroy money, so the total may be correct again by chance.
            `only ${correctLater} of ${later.length} later reads found the correct total, which suggests lost updates`;
  const expected =
    reference === undefined
      ? `instead of ${total}`
      : `while another read (by ${clientName(history.operation(reference.row))}) found ${total}`;
  return anomaly(
    'wrong total',
    [read, ...(reference ? [history.operation(reference.row)] : [])],
    phrase`${describeRead(read)} a total of ${sum}${reference === undefined ? '' : ','} ${expected}; ${laterReads}.`,
  );
}

function describeRead(read: Operation): Words {
  return phrase`${subject(read)} read${keyPhrase(read)}${atTime(read.callTime)} and found`;
}
