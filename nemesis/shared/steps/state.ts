import type { FaultContext } from '../../../harness/fault.ts';
import type { Node } from '../../../harness/runtime.ts';
import { forEachNode } from '../for-each-node.ts';
import type { Undo } from '../scenario-cluster.ts';
import type { Observations } from './observations.ts';
import type { UndoStack } from './undo-stack.ts';

/** What all steps of one injection of a scenario share. */
export interface ScenarioState {
  readonly context: FaultContext;
  /** The nodes that no other fault affected when the scenario began. */
  readonly healthy: readonly Node[];
  readonly effects: UndoStack;
  readonly observations: Observations;
  /** The names of the nodes that the scenario has affected. */
  readonly affected: Set<string>;
  /** The nodes that it has killed or paused, and not yet brought back. */
  readonly down: Set<Node>;
  /** The functions that end its cuts and holds. They do nothing if that has happened already. */
  readonly unblocks: Undo[];
}

/** Record a step as `what`, followed by the names of its nodes. See {@link Step.actsAs}. */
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

/** Do something to these nodes at the same time. If that fails for some, it rejects with `could not VERB …` when all have finished. */
export async function actOn(
  verb: string,
  nodes: readonly Node[],
  action: (node: Node) => Promise<void>,
): Promise<void> {
  if (nodes.length === 0) return;
  const refused = await forEachNode(nodes, action);
  if (refused.length > 0) throw new Error(`could not ${verb} ${refused.join('; ')}`);
}
