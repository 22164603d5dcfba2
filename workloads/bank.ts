import { bank, type History } from 'knossos-js';
import type { Random } from '../harness/random.ts';
import type { Invocation, Workload } from '../harness/workload.ts';
import { writesWereKept, type Values } from './shared/kept-writes.ts';
import { CATCH_UP_MS, lastWriteWasSeen, withLastWrite, type LastWrite } from './shared/last-write.ts';
import { milliseconds, numberFrom, wholeNumber } from './shared/options.ts';

/**
 * The initial balance of every account. A system must assume this balance for accounts that have not been involved in a
 * transfer yet.
 */
export const INITIAL_BALANCE = 20;

/** The operations of the `bank` workload. Each key identifies a bank, whose accounts are numbered from 0. */
export type BankOps = {
  /** Moves `amount` from one account to another. Returns `false` if the balance is insufficient. */
  transfer: { in: readonly [from: number, to: number, amount: number]; out: boolean };
  /** Returns a consistent snapshot of the balances of the first `in` accounts. */
  read: { in: number; out: readonly number[] };
};

export interface BankOptions {
  /** The number of accounts. */
  readonly accounts: number;
  /** The fraction of operations that are reads. */
  readonly read: number;
  /** How soon a transfer must reach every node in the final phase, in ms. */
  readonly within: number;
}

const KEY = 'bank';
const READS = 20;
/**
 * The number of extra banks, each of which receives exactly one transfer. The transfers are spread over the run, at
 * operations 1, 2, 4, 8 and so on. The main bank cannot reveal a lost transfer, because its total stays the same. Only
 * the extra banks can therefore show that a transfer reached other nodes or survived a kill.
 */
const SINGLE_BANKS = 10;
const singleBank = (number: number): string => `single${number}`;

const workload: Workload<BankOps, BankOptions> = {
  name: 'bank',
  about: 'transfers money between accounts and reads all balances; the total must stay constant',
  defaults: { accounts: 6, read: 0.5, within: CATCH_UP_MS },
  reads: ['read'],
  allowedValues: {
    accounts: wholeNumber(2, 1000),
    read: numberFrom({ above: 0, below: 1 }),
    within: milliseconds(),
  },
  main: transfers,
  final: ({ accounts, within }) => withLastWrite(readAll(accounts), lastTransfer(accounts), within),
  finalWaitMs: ({ within }) => within,
  checkers: ({ accounts }) => [
    bank({ total: accounts * INITIAL_BALANCE, accounts: Array.from({ length: accounts }, (_, i) => i) }),
  ],
  sometimes: ({ accounts, within }, size) => ({
    ...writesWereKept(size, TRANSFERS),
    ...lastWriteWasSeen(lastTransfer(accounts), within),
    'a transfer succeeded': (history) => hasTransfer(history, true),
    'a transfer was rejected': (history) => hasTransfer(history, false),
  }),
};

export default workload;

const TRANSFERS: Values<BankOps> = {
  written: ({ f, key }) => (f === 'transfer' && key !== KEY ? [key] : []),
  seen: ({ f, key, output }) => (f === 'read' && showsTransfer(output) ? [key] : []),
};

function showsTransfer(balances: unknown): boolean {
  return Array.isArray(balances) && balances.some((balance) => balance !== INITIAL_BALANCE);
}

const lastTransfer = (accounts: number): LastWrite<BankOps> => ({
  write: (key) => ({ f: 'transfer', key, value: [0, 1, 1] }),
  read: (key) => ({ f: 'read', key, value: accounts }),
  isShownBy: showsTransfer,
});

function* readAll(accounts: number): Iterable<Invocation<BankOps>> {
  for (let i = 0; i < READS; i++) yield { f: 'read', key: KEY, value: accounts };
  for (let i = 0; i < 3 * SINGLE_BANKS; i++)
    yield { f: 'read', key: singleBank(Math.floor(i / 3)), value: accounts };
}

function* transfers({ accounts, read }: BankOptions, random: Random): Iterable<Invocation<BankOps>> {
  for (let i = 1; ; i++) {
    if (Number.isInteger(Math.log2(i)) && Math.log2(i) < SINGLE_BANKS)
      yield { f: 'transfer', key: singleBank(Math.log2(i)), value: [0, 1, 1] };
    const from = random.below(accounts);
    const to = (from + 1 + random.below(accounts - 1)) % accounts;
    if (random.fraction() < read) yield { f: 'read', key: KEY, value: accounts };
    else yield { f: 'transfer', key: KEY, value: [from, to, 1 + random.below(INITIAL_BALANCE)] };
  }
}

function hasTransfer(history: History<BankOps>, succeeded: boolean): boolean {
  for (const { f, outcome, output } of history)
    if (f === 'transfer' && outcome === 'ok' && output === succeeded) return true;
  return false;
}
