import * as fc from 'fast-check';
import { expect } from 'vitest';
import type { CheckContext, Verdict } from '../../checker.ts';
import type { History, HistoryEvent, Operations } from '../../history.ts';
import type { Model } from '../../model.ts';
import { tabulate } from '../../history/tabulate.ts';
import { linearizable } from '../linearizable.ts';
import { linearize } from '../reference.ts';
import { successors } from '../successors.ts';
import { verify } from '../verify/verify.ts';

/** Returns a context in which a checker has no deadline and plenty of memory. */
export function unlimited(): CheckContext {
  return { deadline: Infinity, now: () => performance.now(), memoryBytes: 2 ** 31 };
}

/**
 * Runs assertions about the cases that a property has tried, such as that some were valid and some were not. A random
 * sample can violate them by chance, so they apply only to the cases of seed 1, which `npm test` uses.
 */
export function onFixedSeed(assertions: () => void): void {
  if (fc.readConfigureGlobal().seed === 1) assertions();
}

/** Returns the number of cases for a property test, scaled by the percentage in the environment variable `FC_RUNS`. */
export function runs(usual: number): number {
  return Math.ceil((usual * Number(process.env['FC_RUNS'] ?? 100)) / 100);
}

/**
 * Checks a history with both the real checker and the reference algorithm. Asserts that they agree, and that the proof
 * in the verdict is valid.
 */
export function compareWithReference<Ops extends Operations, State>(
  history: History<Ops>,
  model: Model<Ops, State>,
): Verdict {
  const verdict = linearizable(model, { proof: true }).check(history, unlimited()) as Verdict;
  const order = linearize(model, [...history]);
  expect(verdict.valid).toBe(order !== false);
  expect(verify(verdict, history, model)).toBeUndefined();
  return verdict;
}

/** An operation that {@link histories} can generate, with its possible inputs and outputs. */
export interface OperationChoices {
  readonly f: string;
  readonly inputs: readonly unknown[];
  /** Whether each input is used at most once, in the given order. If so, there must be an input for every operation. */
  readonly once?: boolean;
  /**
   * The possible outputs. The first output that the model accepts is the correct one, and the others serve as wrong
   * results.
   */
  readonly answers: readonly unknown[];
}

/**
 * Generates random histories in which a few clients use one object. Most results are correct, but some are replaced,
 * some operations fail and some never return, so that about half of the histories are legal.
 */
export function histories<Ops extends Operations, State>(
  model: Model<Ops, State>,
  choices: readonly OperationChoices[],
  {
    operations = 7,
    clients = 4,
    correctShare = 0.85,
  }: { operations?: number; clients?: number; correctShare?: number } = {},
): fc.Arbitrary<History<Ops>> {
  const turn = fc.record({
    choice: fc.nat(1e6),
    input: fc.nat(1e6),
    // `fc.double` would be unsuitable here, because it prefers values near 0.
    errorDraw: fc.nat(999).map((n) => n / 1000),
    answer: fc.nat(1e6),
    outcome: fc.constantFrom('ok', 'ok', 'ok', 'ok', 'ok', 'fail', 'info', 'info that happened'),
    client: fc.nat(clients - 1),
  });
  return fc
    .record({
      turns: fc.array(turn, { minLength: 1, maxLength: operations }),
      order: fc.array(fc.nat(1e6), { minLength: 3 * operations, maxLength: 3 * operations }),
    })
    .map(({ turns, order }) => simulate(model, choices, turns, order, correctShare));
}

interface Turn {
  readonly choice: number;
  readonly input: number;
  readonly errorDraw: number;
  readonly answer: number;
  readonly outcome: string;
}

/** Builds a history by invoking, applying and completing each operation, with these steps interleaved at random. */
function simulate<Ops extends Operations, State>(
  model: Model<Ops, State>,
  choices: readonly OperationChoices[],
  turns: readonly Turn[],
  order: readonly number[],
  correctShare: number,
): History<Ops> {
  const events: HistoryEvent[] = [];
  const notInvoked = turns.map((turn, process) => ({
    turn,
    process,
    stage: 0,
    answer: undefined as unknown,
  }));
  const running: typeof notInvoked = [];
  let state = model.initial;
  let draw = 0;
  const answers = new Map<(typeof notInvoked)[number], unknown>();
  while (notInvoked.length + running.length > 0) {
    const pick =
      order[draw++ % order.length] %
      (running.length + (notInvoked.length > 0 && running.length < 4 ? 1 : 0) || 1);
    const op = running[pick] ?? (notInvoked.shift() as (typeof notInvoked)[number]);
    const choice = choices[op.turn.choice % choices.length];
    const input = choice.inputs[(choice.once ? op.process : op.turn.input) % choice.inputs.length];
    const common = { index: events.length, time: events.length * 1e6, process: op.process, f: choice.f };
    if (op.stage === 0) {
      events.push({ ...common, type: 'invoke', ...(input !== undefined && { value: input }) });
      running.push(op);
    } else if (op.stage === 1) {
      const { after, answer } = execute(model, state, choice, input, op.turn.answer);
      answers.set(op, answer);
      if (op.turn.outcome === 'ok' || op.turn.outcome === 'info that happened') state = after;
    } else {
      running.splice(running.indexOf(op), 1);
      const isWrong = op.turn.errorDraw > correctShare;
      const reported = isWrong ? choice.answers[op.turn.answer % choice.answers.length] : answers.get(op);
      const type = op.turn.outcome === 'ok' ? 'ok' : op.turn.outcome === 'fail' ? 'fail' : 'info';
      events.push({ ...common, type, ...(type === 'ok' && reported !== undefined && { value: reported }) });
    }
    op.stage++;
  }
  return tabulate<Ops>(events as HistoryEvent<Ops>[]).history;
}

/** Executes an operation in the given state. Returns the first output that the model accepts, and the next state. */
function execute<Ops extends Operations, State>(
  model: Model<Ops, State>,
  state: State,
  choice: OperationChoices,
  input: unknown,
  draw: number,
): { readonly after: State; readonly answer: unknown } {
  for (const answer of choice.answers) {
    const operation = {
      id: 0,
      process: 0,
      node: undefined,
      f: choice.f,
      key: undefined,
      input,
      output: answer,
      outcome: 'ok',
      call: 0,
      return: 1,
      callTime: 0,
      returnTime: 1,
      error: undefined,
    };
    const next = successors(model, state, operation as never);
    if (next.length > 0) return { after: next[draw % next.length], answer };
  }
  return { after: state, answer: choice.answers[0] };
}
