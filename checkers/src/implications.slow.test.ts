import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verdict } from './checker.ts';
import { historyFromPicture } from './testing/history-from-picture.ts';
import { registerHistory } from './testing/register-history.ts';
import { fromSimulation, simulatedTransactions } from './testing/transaction-history.ts';
import type { History, HistoryEvent } from './history.ts';
import { linearizable } from './linearizable/linearizable.ts';
import { onFixedSeed, runs, unlimited } from './linearizable/testing/reference-comparison.ts';
import { appendList, casRegister } from './linearizable/models/index.ts';
import { anyHistory } from './history/table.ts';
import { tabulate } from './history/tabulate.ts';
import { checkListAppend } from './transactions/lists/list-append.ts';
import { checkRwRegister } from './transactions/registers/rw-register.ts';
import { implies, LEVELS } from './transactions/levels.ts';
import { transactionsOf } from './transactions/from-history.ts';
import type { Transactions } from './transactions/columns.ts';
import { GUARANTEES, checkSessions } from './sessions/sessions.ts';
import { futureReads } from './sessions/future-reads.ts';
import { checkCausal } from './causal/causal.ts';
import { INFO, OK } from './history/outcome-codes.ts';
import { checkSequential } from './sequential/sequential.ts';

type Answers = Readonly<Record<string, Verdict['valid']>>;

/**
 * For each consistency model, the weaker models that it implies. The checkers for these models do not share code, so
 * their verdicts can be tested against each other.
 *
 * ```
 *  linearizable ═ strict serializable (transactions of one step) ─┐
 *  sequential ═ strong session serializable ─┬─ strong session parallel snapshot isolation ── CCv ─┬─ CC ── session guarantees
 *                                            └─ CM ── PRAM                                          └─ strong session read committed
 * ```
 */
const IMPLIED_MODELS: Readonly<Record<string, readonly string[]>> = {
  ...Object.fromEntries(
    LEVELS.map((strong) => [
      strong,
      LEVELS.filter((weak) => weak !== strong && implies(strong, weak)) as string[],
    ]),
  ),
  linearizable: ['strict serializable'],
  'strict serializable': ['strong session serializable', 'strong snapshot isolation'],
  'strong session serializable': ['sequential', 'strong session snapshot isolation'],
  sequential: ['strong session serializable', 'CCv', 'CM'],
  'strong session parallel snapshot isolation': ['CCv', 'strong session read committed'],
  CCv: ['CC', 'strong session read committed', 'read atomic'],
  CM: ['CC', 'PRAM'],
  CC: ['read your writes', 'monotonic writes', 'writes follow reads'],
  PRAM: ['read your writes', 'monotonic reads', 'monotonic writes'],
};

function implied(strong: string): Set<string> {
  const found = new Set(IMPLIED_MODELS[strong]);
  for (const each of found) for (const weaker of IMPLIED_MODELS[each] ?? []) found.add(weaker);
  return found;
}

/** Lists the cases in which one model was proven, but a weaker model that it implies was refuted. */
function contradictions(answers: Answers): string[] {
  return Object.keys(answers).flatMap((strong) =>
    answers[strong] === true
      ? [...implied(strong)].filter((weak) => answers[weak] === false).map((weak) => `${strong}, not ${weak}`)
      : [],
  );
}

const levelsOf = (levels: Readonly<Record<string, string>>): Answers =>
  Object.fromEntries(
    Object.entries(levels).map(([level, proof]) => [
      level,
      proof === 'unknown' ? 'unknown' : proof === 'proven',
    ]),
  );

function answersOf(txns: Transactions): Answers {
  // The checkers of the session models apply this rule before they call the functions below.
  const isTimely = futureReads(txns).count === 0;
  return {
    ...levelsOf(checkRwRegister(txns).levels),
    sequential: isTimely && checkSequential(txns, unlimited()).valid,
    ...Object.fromEntries(
      (['CCv', 'CM', 'CC'] as const).map((level) => [level, isTimely && checkCausal(txns, { level }).valid]),
    ),
    ...Object.fromEntries(
      GUARANTEES.map((guarantee) => [
        guarantee,
        isTimely && checkSessions(txns, { guarantees: [guarantee] }).valid,
      ]),
    ),
  };
}

const answersByModel: Record<string, Set<unknown>> = {};
function record(answers: Answers): Answers {
  for (const [name, answer] of Object.entries(answers)) (answersByModel[name] ??= new Set()).add(answer);
  return answers;
}

test('transactions over registers: no checker refutes a model that a proven one implies', async () => {
  const load = fc.record({
    seed: fc.nat(),
    isolation: fc.constantFrom('serializable', 'snapshot', 'read committed', 'dirty' as const),
    corrupted: fc.constantFrom(0, 0, 0.05, 0.2),
    transactions: fc.integer({ min: 2, max: 20 }),
    clients: fc.integer({ min: 1, max: 5 }),
    keys: fc.integer({ min: 1, max: 3 }),
    steps: fc.integer({ min: 1, max: 4 }),
    crashed: fc.constantFrom(0, 0.1),
    failed: fc.constantFrom(0, 0.1),
  });
  await fc.assert(
    fc.property(load, (options) => {
      const txns = fromSimulation(simulatedTransactions({ kind: 'register', ...options }));
      expect(contradictions(record(answersOf(txns)))).toEqual([]);
    }),
    { numRuns: runs(200) },
  );
});

test('registers: linearizability equals strict serializability of one-step transactions', async () => {
  const load = fc.record({
    seed: fc.nat(),
    operations: fc.integer({ min: 2, max: 30 }),
    clients: fc.integer({ min: 1, max: 5 }),
    keys: fc.integer({ min: 1, max: 3 }),
    crashed: fc.constantFrom(0, 0.1),
    cas: fc.boolean(),
    values: fc.constantFrom(undefined, 4),
    reusesProcesses: fc.boolean(),
    changes: fc.array(fc.record({ at: fc.nat(), value: fc.nat() }), { maxLength: 2 }),
  });
  await fc.assert(
    fc.property(load, ({ changes, values, reusesProcesses, ...options }) => {
      const { history } = registerHistory({ ...options, ...(values !== undefined && { values }) });
      const reads = Array.from(history.f.keys()).filter(
        (row) => history.names[history.f[row]] === 'read' && history.outcome[row] === OK,
      );
      for (const { at, value } of changes) {
        const row = reads[at % reads.length];
        if (row !== undefined) history.output[row] = 1 + (value % (values ?? options.operations));
      }
      if (reusesProcesses) reuseProcesses(anyHistory(history), options.clients);
      const linearizableAnswer = (linearizable(casRegister).check(history, unlimited()) as Verdict).valid;
      const answers = record({
        linearizable: linearizableAnswer,
        ...answersOf(transactionsOf(anyHistory(history))),
      });
      expect(contradictions(answers)).toEqual([]);
      // A rejected compare-and-set has no equivalent in a transaction, so we cannot compare histories that contain one.
      const refused = [...history].some(({ f, output }) => f === 'cas' && output === false);
      if (!refused && answers['strict serializable'] === true) expect(linearizableAnswer).toBe(true);
    }),
    { numRuns: runs(200) },
  );
});

test('a compare-and-set of unknown outcome explains a read only if it found its expected value', () => {
  const strict = (picture: string): unknown =>
    checkRwRegister(transactionsOf(anyHistory(historyFromPicture(picture)))).levels['strict serializable'];
  const open = '|─ x: cas [3,4] ─?';
  expect(strict(`A |─ x: write 4 ─| |─ x: write 2 ─| ${open}\nB${' '.repeat(60)}|─ x: read → 4 ─|`)).not.toBe(
    'proven',
  );
  expect(strict(`A |─ x: write 4 ─| |─ x: write 3 ─| ${open}\nB${' '.repeat(60)}|─ x: read → 4 ─|`)).toBe(
    'proven',
  );
});

test('lists: linearizability equals strict serializability of one-step transactions', async () => {
  const load = fc.record({
    seed: fc.nat(),
    isolation: fc.constantFrom('serializable', 'read committed' as const),
    corrupted: fc.constantFrom(0, 0, 0.05, 0.2),
    transactions: fc.integer({ min: 2, max: 20 }),
    clients: fc.integer({ min: 1, max: 5 }),
    keys: fc.integer({ min: 1, max: 3 }),
    crashed: fc.constantFrom(0, 0.1),
    failed: fc.constantFrom(0, 0.1),
  });
  await fc.assert(
    fc.property(load, (options) => {
      const rows = simulatedTransactions({ kind: 'append', steps: 1, ...options });
      const { valid: strict } = checkListAppend(fromSimulation(rows), { level: 'strict serializable' });
      const linearizableAnswer = (
        linearizable(appendList).check(listsOf(rows) as never, unlimited()) as Verdict
      ).valid;
      record({ 'lists, linearizable': linearizableAnswer });
      expect(strict === 'unknown' ? linearizableAnswer : strict).toBe(linearizableAnswer);
    }),
    { numRuns: runs(200) },
  );
});

/**
 * Rewrites a history so that each client keeps its process id after an operation with an unknown outcome. Normally, the
 * client would continue under a new id.
 */
function reuseProcesses({ length, outcome, process }: History, clients: number): void {
  const successors: number[] = [];
  for (let row = 0; row < length; row++) {
    const client = process[row];
    if (client >= clients) process[row] = successors[client - clients];
    if (outcome[row] === INFO) successors.push(process[row]);
  }
}

/** Converts single-step transactions into operations on lists. */
function listsOf(rows: ReturnType<typeof simulatedTransactions>): History {
  const events = rows.flatMap(({ p: process, t: type, i, e, ops }): HistoryEvent[] => {
    const [f, key, value] = ops[0];
    const common = { process, f: f === 'r' ? 'read' : 'append', key };
    const call = { ...common, index: i, time: i, type: 'invoke' as const, ...(f !== 'r' && { value }) };
    if (e === null) return [call];
    return [call, { ...common, index: e, time: e, type, ...(f === 'r' && type === 'ok' && { value }) }];
  });
  return tabulate(events.toSorted((a, b) => a.index - b.index)).history;
}

test('the histories include valid and invalid ones for every model', () => {
  onFixedSeed(() => {
    expect(
      Object.entries(answersByModel).filter(([, answers]) => !(answers.has(true) && answers.has(false))),
    ).toEqual([]);
  });
});
