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

/** A context without limits. */
export function unlimited(): CheckContext {
  return { deadline: Infinity, now: () => performance.now(), memoryBytes: 2 ** 31 };
}

/** The number of cases for a property test, scaled by the percentage in `FC_RUNS`. */
export function runs(usual: number): number {
  return Math.ceil((usual * Number(process.env['FC_RUNS'] ?? 100)) / 100);
}

/**
 * Checks one history against the reference algorithm: the answers must agree, and the verdict's proof must
 * hold.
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

/** An operation for {@link histories}, with its possible inputs and outputs. */
export interface OperationChoices {
  readonly f: string;
  readonly inputs: readonly unknown[];
  /** Use each input at most once, in this order. There must be enough inputs. */
  readonly once?: boolean;
  /**
   * Candidate outputs. The correct one is the first that the model accepts; the others serve as wrong
   * answers.
   */
  readonly answers: readonly unknown[];
}

/**
 * Random histories of a few clients using one object. Most answers are those of a correct object; some are
 * replaced, some operations fail, and some never return, so that about half of the histories are legal.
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
    // Not `fc.double`, which prefers values near 0.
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

/** Invokes, applies and returns each operation, in random order. */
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

/** The answer of an object in this state: the first one that its model accepts. */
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
