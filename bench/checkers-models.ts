/**
 * Measures how checking each consistency model scales with the size of the history. The histories come from simulated
 * stores that satisfy the model but no stronger one. Each check runs in a new process and reads its history from a
 * file. The program fails on a wrong verdict, and also if the current checkout cannot reach a verdict on a history.
 *
 *     node bench/checkers-models.ts [rows] [--sizes 1e4,1e5] [--with keys=20,partition=5000] [--violation]
 *       [--times N] [--seconds 60] [--awdit FILE] [--against FOLDER]
 *
 * - `rows` is a regular expression that selects rows by name.
 * - `--with` overrides the numeric fields of `ReplicatedLoad`.
 * - `--violation` adds a violation near the end of each history.
 * - `--against` also measures a checkout of another commit.
 * - `--seconds` limits the CPU time of each check.
 *
 * The output shows the median CPU time of the check, the CPU time for reading the file, and the peak memory of the
 * process.
 */
import { strict as assert } from 'node:assert';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type * as Knossos from 'knossos-js';
import { replicatedHistory, type ReplicatedLoad } from '../checkers/src/testing/replicated-history.ts';
import {
  simulatedTransactions,
  type SimulatedTransaction,
} from '../checkers/src/testing/transaction-history.ts';
import { timeCommand } from './commands.ts';
import { writeLines } from './write-lines.ts';

interface Row {
  readonly load: Omit<ReplicatedLoad, 'transactions' | 'seed'>;
  /** Generates the history. The default is `replicatedHistory`. */
  readonly history?: (load: ReplicatedLoad) => SimulatedTransaction[];
  readonly checker: (knossos: typeof Knossos) => Knossos.Checker;
  /** The name that the AWDIT checker uses for this isolation level. */
  readonly awdit?: string;
  /**
   * The name of another benchmark case that serves as a baseline. The time and memory of this case are also printed
   * relative to the baseline.
   */
  readonly beside?: string;
  /** Whether the model allows the anomaly that `--violation` adds. */
  readonly allowsViolation?: boolean;
}

const FOUR_GUARANTEES = [
  'read your writes',
  'monotonic reads',
  'monotonic writes',
  'writes follow reads',
] as const;

/**
 * Generates a history of list appends under snapshot isolation, including write skew. Because lists keep growing, ten
 * keys are in use at a time, and each is retired after 32 appends.
 */
function listHistory(load: ReplicatedLoad): SimulatedTransaction[] {
  const { transactions, seed, clients = 10, timeouts: crashed } = load;
  const history = simulatedTransactions({
    kind: 'append',
    isolation: 'snapshot',
    transactions,
    seed,
    clients,
    crashed,
  });
  if (!load.hasViolation) return history;
  const fracturedRead: SimulatedTransaction['ops'][] = [
    [
      ['a', -1, 1],
      ['a', -2, 1],
    ],
    [
      ['r', -1, [1]],
      ['r', -2, []],
    ],
  ];
  const end = 2 * history.length;
  return history.concat(
    fracturedRead.map((ops, k) => ({ p: end + k, t: 'ok', i: end + 2 * k, e: end + 2 * k + 1, ops })),
  );
}

const rows: Readonly<Record<string, Row>> = {
  linearizable: {
    load: { store: 'serializable', replicas: 1 },
    checker: ({ linearizable, register }) => linearizable(register),
  },
  sequential: { load: { store: 'serializable' }, checker: ({ sequential }) => sequential() },
  causal: { load: { store: 'CCv' }, checker: ({ causal }) => causal(), awdit: 'causal' },
  'weak causal': {
    load: { store: 'CC' },
    checker: ({ causal }) => causal({ level: 'CC' }),
    beside: 'causal',
  },
  'causal memory': {
    load: { store: 'CM' },
    checker: ({ causal }) => causal({ level: 'CM' }),
    beside: 'causal',
  },
  PRAM: {
    load: { store: 'CM' },
    checker: ({ sessions }) => sessions({ guarantees: ['PRAM'] }),
    beside: 'causal',
    allowsViolation: true,
  },
  'session guarantees': {
    load: { store: 'CCv' },
    checker: ({ sessions }) => sessions({ guarantees: FOUR_GUARANTEES }),
    beside: 'causal',
  },
  'session guarantees, replicas diverge': {
    load: { store: 'CM' },
    checker: ({ sessions }) => sessions({ guarantees: FOUR_GUARANTEES }),
    beside: 'causal',
  },
  serializable: { load: { store: 'serializable', steps: 4 }, checker: ({ rwRegister }) => rwRegister() },
  'snapshot isolation': {
    load: { store: 'snapshot', steps: 4 },
    checker: ({ rwRegister }) => rwRegister({ level: 'snapshot isolation' }),
    beside: 'serializable',
  },
  'list-append, snapshot isolation': {
    load: { store: 'snapshot', steps: 4 },
    history: listHistory,
    checker: ({ listAppend }) => listAppend({ level: 'snapshot isolation' }),
  },
  'causal transactions': {
    load: { store: 'CCv', steps: 4 },
    checker: ({ causal }) => causal(),
    awdit: 'causal',
  },
  'read atomic': {
    load: { store: 'read atomic', steps: 4 },
    checker: ({ rwRegister }) => rwRegister({ level: 'read atomic' }),
  },
  'read atomic with sessions': {
    load: { store: 'read atomic', steps: 4 },
    checker: ({ causal }) => causal({ level: 'read atomic' }),
    awdit: 'read-atomic',
  },
  'read committed': {
    load: { store: 'read committed', steps: 4 },
    checker: ({ rwRegister }) => rwRegister({ level: 'read committed' }),
    allowsViolation: true,
  },
  'read committed with sessions': {
    load: { store: 'read committed', steps: 4 },
    checker: ({ causal }) => causal({ level: 'read committed' }),
    awdit: 'read-committed',
  },
};

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    sizes: { type: 'string', default: '1e4,1e5,1e6' },
    with: { type: 'string', default: '' },
    violation: { type: 'boolean', default: false },
    times: { type: 'string', default: '1' },
    seconds: { type: 'string', default: '60' },
    awdit: { type: 'string' },
    against: { type: 'string' },
    /**
     * The checkout of Labrys to measure. The benchmark passes this option to its own child processes, and users do not
     * set it.
     */
    child: { type: 'string' },
  },
});

interface Measured {
  readonly valid: boolean | 'unknown';
  /** The number of operations in the counterexample. */
  readonly proof: number;
  readonly checking: number;
  readonly reading: number;
  readonly megabytes: number;
}

function processorSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

async function measureHere(checkout: string, row: Row, file: string): Promise<Measured> {
  const knossos = (await import(join(checkout, 'checkers/src/index.ts'))) as typeof Knossos;
  const began = processorSeconds();
  const { history } = knossos.readHistory(readFileSync(file));
  const loaded = processorSeconds();
  const limits = { seconds: Number(values.seconds), now: () => 1000 * processorSeconds() };
  const { valid, anomalies } = await knossos.check(history, row.checker(knossos), limits);
  return {
    valid,
    proof: anomalies[0]?.operations.length ?? 0,
    checking: processorSeconds() - loaded,
    reading: loaded - began,
    megabytes: process.resourceUsage().maxRSS / 1000,
  };
}

function measure(checkout: string, name: string, file: string): Measured {
  const command = [import.meta.filename, '--child', checkout, '--seconds', values.seconds, name, file];
  const { stdout, stderr, status } = spawnSync(process.execPath, command, { encoding: 'utf8' });
  assert.equal(status, 0, stderr);
  return JSON.parse(stdout) as Measured;
}

function median<T>(run: () => T, by: (result: T) => number): T {
  const results = Array.from({ length: Number(values.times) }, run).toSorted((a, b) => by(a) - by(b));
  return results[results.length >> 1] as T;
}

function describe({ valid, proof, checking, reading, megabytes }: Measured): string {
  const verdict = valid === 'unknown' ? 'undecided after ' : valid ? '' : `a proof of ${proof} in `;
  return `${verdict}${checking.toFixed(2)} s (reading ${reading.toFixed(2)} s), ${megabytes.toFixed(0)} MB`;
}

/**
 * Yields the lines of a history file. If `isSingle` is true, each line is one operation in Labrys' neutral format.
 * Otherwise, each line is one transaction.
 */
function* linesOf(history: readonly SimulatedTransaction[], isSingle: boolean): Generator<string> {
  for (const { ops, ...row } of history) {
    const [f, k, value = null] = ops[0] ?? [];
    const single = f === 'w' ? { a: value, o: null } : { a: null, o: row.t === 'ok' ? value : null };
    yield JSON.stringify(isSingle ? { ...row, f, k, ...single } : { ...row, ops });
  }
}

/** Formats transactions as `history.jsonl` events, a format that earlier commits can read too. */
function eventLinesOf(history: readonly SimulatedTransaction[]): string[] {
  const lines: string[] = [];
  for (const { p: process, t, i, e, ops } of history) {
    const event = (index: number, type: string): string => {
      const value = ops.map(([f, key, result]) => [f, key, f === 'r' && type !== 'ok' ? null : result]);
      return JSON.stringify({ index, time: index, process, type, f: 'txn', value });
    };
    lines[i] = event(i, 'invoke');
    if (e !== null) lines[e] = event(e, t);
  }
  return lines;
}

/**
 * Yields a history in Plume's format. That format cannot express unknown outcomes, so a transaction with an unknown
 * outcome is written as committed, with only its writes.
 */
function* plumeLinesOf(history: readonly SimulatedTransaction[]): Generator<string> {
  for (const [id, { p, t, ops }] of history.entries())
    for (const [f, key, value] of ops)
      if (f === 'w' || t === 'ok') yield `${f}(${key},${Number(value ?? 0)},${p},${t === 'fail' ? -1 : id})`;
}

function measureAwdit(program: string, level: string, file: string, valid: boolean): string {
  const limits = ['prlimit', `--cpu=${values.seconds}`, '--as=6000000000'];
  const command = ['/usr/bin/time', '-f', '%M kB', ...limits, resolve(program), 'check', '-i', level, file];
  const { output, seconds } = median(
    () => timeCommand(command),
    (result) => result.seconds,
  );
  const megabytes = Number(/(\d+) kB$/m.exec(output)?.[1]) / 1000;
  const verdict = output.includes(valid ? 'Consistent.' : 'Inconsistent.') ? '' : 'no verdict after ';
  return `AWDIT ${verdict}${seconds.toFixed(2)} s including reading, ${megabytes.toFixed(0)} MB`;
}

async function measureSize(transactions: number, folder: string): Promise<void> {
  const file = join(folder, 'history');
  const changes = values.with.split(',').map((change) => change.split('='));
  const shape = Object.fromEntries(changes.map(([name, number]) => [name, Number(number)])) as object;
  const measured = new Map<string | undefined, Measured>();
  for (const [name, row] of Object.entries(rows)) {
    if (!new RegExp(positionals[0] ?? '').test(name)) continue;
    const load = { transactions, seed: 1, keys: 1000, timeouts: 0.02, ...row.load, ...shape };
    const history = (row.history ?? replicatedHistory)({ ...load, hasViolation: values.violation });
    await writeLines(file, linesOf(history, (load.steps ?? 1) === 1));
    const inCheckout = (checkout: string): Measured =>
      median(
        () => measure(resolve(checkout), name, file),
        ({ checking }) => checking,
      );
    const ours = inCheckout(join(import.meta.dirname, '..'));
    measured.set(name, ours);
    const valid = !values.violation || row.allowsViolation === true;
    const parts = [describe(ours)];
    const other = measured.get(row.beside);
    if (other)
      parts.push(
        `${(ours.checking / other.checking).toFixed(1)} × the time and ${(ours.megabytes / other.megabytes).toFixed(1)} × the memory of ${row.beside}`,
      );
    if (values.against !== undefined) {
      if ((load.steps ?? 1) > 1) await writeLines(file, eventLinesOf(history));
      parts.push(`other checkout ${describe(inCheckout(values.against))}`);
    }
    if (values.awdit !== undefined && row.awdit !== undefined) {
      await writeLines(file, plumeLinesOf(history));
      parts.push(measureAwdit(values.awdit, row.awdit, file, valid));
    }
    console.log(`${name}, ${transactions.toLocaleString('en')}: ${parts.join('; ')}`);
    if ('staleBy' in shape) assert.notEqual(ours.valid, 'unknown');
    else assert.equal(ours.valid, valid);
  }
}

if (values.child === undefined) {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-models-'));
  try {
    for (const size of values.sizes.split(',')) await measureSize(Number(size), folder);
  } finally {
    rmSync(folder, { recursive: true });
  }
} else {
  const [name = '', file = ''] = positionals;
  console.log(JSON.stringify(await measureHere(values.child, rows[name] as Row, file)));
}
