/**
 * Measures the checks of histories whose values repeat: containers, and transactions on registers.
 *
 * node bench/checkers-repeated.ts [rows] [--export FOLDER]
 *
 * Prints the median processor time of the rounds, including an assertion of each verdict, and that of the first
 * round. `rows` selects by name. The histories come from `checkers/src/testing` with fixed seeds. `--export` writes
 * those of containers in the format of fptlin (Lee and Mathur, PLDI 2026), to compare with it. That requires that
 * every operation returned.
 */
import { strict as assert } from 'node:assert';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { linearizable, models, type History, type Verdict } from 'knossos-js';
import { containerHistory, type ContainerLoad } from '../checkers/src/testing/container-history.ts';
import { fromSimulation, simulatedTransactions } from '../checkers/src/testing/transaction-history.ts';
import { checkRwRegister } from '../checkers/src/transactions/registers/rw-register.ts';
import type { Level } from '../checkers/src/transactions/levels.ts';

const { values, positionals } = parseArgs({
  options: { export: { type: 'string' } },
  allowPositionals: true,
});
const [selection = ''] = positionals;

/** The names of fptlin. */
const FPTLIN = {
  queue: ['queue', 'ENQ', 'DEQ'],
  stack: ['stack', 'PUSH', 'POP'],
  'priority-queue': ['priorityqueue', 'INSERT', 'POLL'],
} as const;

interface ContainerRow extends Omit<ContainerLoad, 'seed'> {
  /** Whether a late take returns another element. */
  readonly changed?: boolean;
  readonly valid: boolean;
  readonly rounds?: number;
}

const queue = { kind: 'queue', clients: 5, elements: 10 } as const;
const containers: readonly ContainerRow[] = [
  { ...queue, operations: 43, valid: true, rounds: 200 },
  { ...queue, operations: 43, changed: true, valid: false, rounds: 200 },
  { ...queue, operations: 1000, valid: true, rounds: 50 },
  { ...queue, operations: 1000, changed: true, valid: false, rounds: 50 },
  { ...queue, operations: 1000, crashed: 0.01, valid: true, rounds: 50 },
  { ...queue, operations: 100_000, valid: true },
  { ...queue, operations: 100_000, changed: true, valid: false },
  { ...queue, operations: 100_000, elements: 1000, crashed: 0.01, valid: true },
  { kind: 'stack', clients: 5, elements: 10, operations: 43, valid: true, rounds: 50 },
  { kind: 'priority-queue', clients: 5, elements: 10, operations: 1000, valid: true, rounds: 20 },
  { kind: 'priority-queue', clients: 5, elements: 10, operations: 100_000, valid: true },
];

for (const row of containers) {
  const { kind, operations, clients, elements = 0, crashed = 0, changed = false, valid } = row;
  const name = `${kind}, ${operations} operations, ${clients} clients, ${elements} elements${crashed > 0 ? `, ${crashed * 100} % crashed` : ''}${changed ? ', a violation' : ''}`;
  if (!name.includes(selection)) continue;
  const history = containerHistory({ ...row, seed: 1 });
  const model = models.get(kind)!;
  if (changed) changeLateTake(history, model.container?.take, elements);
  if (values.export !== undefined && crashed === 0) exportTo(values.export, name, kind, history);
  const limits = { deadline: Infinity, now: () => performance.now(), memoryBytes: 2e9 };
  measureRounds(name, row.rounds ?? 5, () => {
    const verdict = linearizable(model, { proof: false, explained: 0 }).check(history, limits) as Verdict;
    assert.equal(verdict.valid, valid, verdict.reason);
  });
}

const transactions: readonly [Level, 'serializable' | 'snapshot', valid: boolean][] = [
  ['strict serializable', 'serializable', true],
  ['serializable', 'serializable', true],
  ['snapshot isolation', 'snapshot', true],
  ['strict serializable', 'snapshot', false],
];
for (const [level, isolation, valid] of transactions) {
  const name = `1,000 transactions, 10 sessions, 10 values a key, ${level}, store with ${isolation}`;
  if (!name.includes(selection)) continue;
  const load = { kind: 'register', transactions: 1000, clients: 10, seed: 1, writesPerKey: 1e9 } as const;
  const rows = simulatedTransactions({ ...load, isolation });
  for (const { ops } of rows) for (const step of ops) if (typeof step[2] === 'number') step[2] = step[2] % 10;
  const txns = fromSimulation(rows);
  measureRounds(name, 9, () => assert.equal(checkRwRegister(txns, { level }).valid, valid));
}

function measureRounds(name: string, rounds: number, check: () => void): void {
  const times = Array.from({ length: rounds }, () => {
    const began = process.cpuUsage();
    check();
    const { user, system } = process.cpuUsage(began);
    return (user + system) / 1000;
  });
  const median = times.toSorted((a, b) => a - b)[rounds >> 1] as number;
  const memory = (process.memoryUsage().rss / 1e6).toFixed(0);
  console.log(`${name}: ${median.toFixed(2)} ms, first round ${times[0]?.toFixed(0)} ms; ${memory} MB`);
}

/** Changes the answer of a take in the last tenth of the history. */
function changeLateTake(history: History, take: string | undefined, elements: number): void {
  for (let row = Math.floor(history.length * 0.9); row < history.length; row++) {
    const output = history.output[row] as number;
    if (history.names[history.f[row] as number] !== take || output < 0 || output >= elements) continue;
    history.output[row] = (output + 1) % elements;
    return;
  }
}

function exportTo(folder: string, name: string, kind: ContainerLoad['kind'], history: History): void {
  const [header, put, take] = FPTLIN[kind];
  const lines = Array.from(history, (op) => {
    const isPut = op.input !== undefined;
    const element = isPut ? op.input : op.output;
    // Its priority queue returns the largest element first, and −1 is its empty answer.
    const value = element === null ? -1 : (kind === 'priority-queue' ? -2 : 1) * (1 + Number(element));
    return `${op.process} ${op.call + 1} ${op.return + 1} ${isPut ? put : take} ${value}`;
  });
  writeFileSync(join(folder, `${name.replaceAll(/[ ,]+/g, '-')}.log`), `# ${header}\n${lines.join('\n')}\n`);
}
