import type { FaultContext } from '../../../harness/fault.ts';
import type { Node } from '../../../harness/runtime.ts';
import { forEachNode } from '../for-each-node.ts';
import type { Undo } from '../scenario-cluster.ts';
import type { Observations } from './observations.ts';
import type { UndoStack } from './undo-stack.ts';

/** The state that all steps share during one injection of a scenario. */
export interface ScenarioState {
  readonly context: FaultContext;
  /** The nodes that were unaffected by other faults when the scenario began. */
  readonly healthy: readonly Node[];
  readonly effects: UndoStack;
  readonly observations: Observations;
  /** The names of the nodes that the scenario has affected. */
  readonly affected: Set<string>;
  /** The nodes that the scenario has killed or paused and has not yet brought back. */
  readonly down: Set<Node>;
  /**
   * For each group of links that the scenario has cut or held, the function that unblocks them. Calling such a function
   * a second time has no effect.
   */
  readonly unblocks: Undo[];
  /** The time until which messages may be on their way over links that were slow, in nanoseconds. */
  slowUntil?: number;
  /** True while a quorum is being made healthy, which must work without the links and the nodes that stay down. */
  keepsFaults?: boolean;
  /** How often nodes have been brought back or reconnected, and after how many of these times they were seen to be ready. */
  readonly returns: { count: number; checked: number };
}

/**
 * Records a scenario step in the history. The record consists of the string `what` and the names of the nodes on which
 * the step acts. See {@link Step.actsAs}.
 */
export function noteStep(
  { context }: ScenarioState,
  what: string,
  on: readonly Node[],
  actsAs?: string,
): void {
  const names = on.map(({ name }) => name);
  context.note(`${what} ${names.join(' ')}`, [...new Set(names)], { actsAs });
}

export function markAffected({ affected }: ScenarioState, nodes: readonly Node[]): void {
  for (const { name } of nodes) affected.add(name);
}

/**
 * Applies an action to the nodes in parallel. If it fails on any of them, the promise rejects with `could not VERB …`
 * once all have finished.
 */
export async function actOn(
  verb: string,
  nodes: readonly Node[],
  action: (node: Node) => Promise<void>,
): Promise<void> {
  if (nodes.length === 0) return;
  const refused = await forEachNode(nodes, action);
  if (refused.length > 0) throw new Error(`could not ${verb} ${refused.join('; ')}`);
}
