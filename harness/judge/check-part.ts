/** What a worker thread does with one part of a long history. See in-parts.ts. */
import { phaseAnnotation, type Annotation } from '../record/annotations.ts';
import { readPart, type Part } from '../record/long/parts.ts';
import type { Plan } from '../record/plan.ts';
import { recordedFaults } from '../record/recorded-faults.ts';
import { check, type Subject } from './check.ts';
import type { Checked } from './checked.ts';
import { endStateOf, type EndState } from './end-state.ts';
import { isolatedWrites, type IsolatedWrites } from './health.ts';
import { requiredEvents, type SeenEvents } from './statistics.ts';

export interface PartToCheck {
  readonly path: string;
  readonly part: Part;
  readonly annotations: readonly Annotation[];
  readonly plan: Pick<Plan, 'nodes' | 'clients' | 'requires'>;
  /** The results of the required events in the earlier parts. An event that has occurred need not be looked for again. */
  readonly seen: SeenEvents;
  /** The time limit for each checker, in milliseconds. */
  readonly ms: number;
  readonly memoryBytes: number;
}

/**
 * The results of the checkers for one part, and the statistics that need all operations on its keys. Operations are
 * identified by the ids that they have in the whole history.
 */
export interface CheckedPart {
  readonly checks: readonly Checked[];
  readonly endState: EndState;
  readonly isolated: IsolatedWrites;
  /** The results of the required events in this part and the earlier ones. */
  readonly seen: SeenEvents;
}

export async function checkPart(subject: Subject, request: PartToCheck): Promise<CheckedPart> {
  const { workload, options, models } = subject;
  const { path, part, annotations, plan, seen, ms, memoryBytes } = request;
  const { origin: ids, ...history } = readPart(path, part);
  const checks: Checked[] = [];
  for (const checker of workload.checkers(options, models).keys()) {
    const budget = { deadline: Date.now() + ms, memoryBytes, defersMap: true };
    checks.push(await check(subject, checker, { history, annotations, ids }, budget));
  }
  const faults = recordedFaults(annotations);
  const events = Object.entries(requiredEvents(workload, options, models, plan, annotations, faults));
  return {
    checks,
    endState: endStateOf(history, workload.reads, phaseAnnotation(annotations, 'final')?.time ?? Infinity),
    isolated: isolatedWrites(history, annotations, faults, plan.nodes, workload.reads).map(([node, rows]) => [
      node,
      rows.map((row) => ids?.[row] ?? row),
    ]),
    seen: Object.fromEntries(
      events.map(([what, occurred]) => {
        const here = seen[what] === true || occurred(history);
        return [what, here === 'not applicable' ? (seen[what] ?? here) : here];
      }),
    ),
  };
}
