import type { CheckContext, Mark, Operations, ReadHistory } from 'knossos-js';
import type { Workload } from '../workload.ts';
import { checkedOf, type Checked } from './checked.ts';
import { countMessages } from './count-messages.ts';
import { survey, type Survey } from './survey.ts';

export interface Budget {
  /** When to stop, in ms since the epoch. */
  readonly deadline: number;
  readonly memoryBytes: number;
}

export interface CheckPart extends Budget {
  /** The index of the workload's checker. */
  readonly checker: number;
}

export type AnyWorkload = Workload<Operations, Readonly<Record<string, unknown>>>;

/** Collect the facts about the run in a folder that do not depend on a consistency model. */
export function surveyRun(
  folder: string,
  { history, marks, torn }: ReadHistory,
  workload: AnyWorkload,
  options: Readonly<Record<string, unknown>>,
  plan: Parameters<typeof survey>[4],
): Survey {
  const surveyed = survey(history, marks, workload, options, plan);
  const messages = countMessages(folder);
  const metrics = { ...surveyed.metrics, ...(messages !== undefined && { messages }) };
  return { ...surveyed, metrics, ...(torn && { torn }) };
}

/** Check a history with one of the workload's checkers. */
export async function checkHistory(
  workload: AnyWorkload,
  options: Readonly<Record<string, unknown>>,
  { history, marks }: ReadHistory,
  { checker, nodes, ...budget }: CheckPart & { readonly nodes: readonly string[] },
): Promise<Checked> {
  const selected = workload.checkers(options)[checker];
  if (selected === undefined) throw new RangeError(`${workload.name} has no checker ${checker}`);
  const context = { ...checkContext(budget), nodes, healedAt: healedAt(marks) };
  return checkedOf(await selected.check(history, context), history, marks);
}

/** The final phase begins when all faults are healed. A history without phases says nothing about it. */
function healedAt(marks: readonly Mark[]): number {
  const phases = marks.filter(({ name }) => name === 'phase');
  return phases.length === 0 ? -Infinity : (phases.find(({ what }) => what === 'final')?.time ?? Infinity);
}

export function checkContext({ deadline, memoryBytes }: Budget): CheckContext {
  return { deadline: deadline - performance.timeOrigin, now: () => performance.now(), memoryBytes };
}
