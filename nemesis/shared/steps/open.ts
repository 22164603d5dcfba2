/**
 * The implementation of {@link ScenarioCluster}. Each file in this directory contains one kind of step. A step makes a
 * change, pushes the function that undoes it onto the {@link UndoStack}, records itself in the history, and adds the
 * result of its probe to the {@link Observations}.
 */
import type { ClientControl, Evidence, FaultContext } from '../../../harness/fault.ts';
import type { Capability } from '../../../harness/runtime.ts';
import type { ScenarioCluster } from '../scenario-cluster.ts';
import { allLinks } from '../shapes.ts';
import { skewClock } from './clocks.ts';
import { commandSteps } from './commands.ts';
import { diskSteps } from './disks.ts';
import { linkSteps } from './links.ts';
import { RemovedMembers } from './members.ts';
import { nodeSteps } from './nodes.ts';
import { Observations } from './observations.ts';
import { quorumSteps } from './quorums.ts';
import type { ScenarioState } from './state.ts';
import { UndoStack } from './undo-stack.ts';
import { waitingSteps } from './waiting.ts';

/** The cluster for one injection of a scenario, together with a record of what the scenario has done to it. */
export interface OpenScenarioCluster {
  readonly cluster: ScenarioCluster;
  /** The names of the nodes that the steps have affected so far. */
  readonly affected: ReadonlySet<string>;
  /** Returns the evidence that the probes have collected so far. */
  readonly evidence: () => Evidence;
  /**
   * Undoes everything that is still in effect. Returns an error message for each effect that could not be undone, and
   * retries those effects on the next call.
   */
  readonly undoAll: () => Promise<readonly string[]>;
}

export async function openScenarioCluster(
  context: FaultContext,
  needs: readonly Capability[],
): Promise<OpenScenarioCluster> {
  const { nodes, random, time, scenario } = context;
  // Start the traffic shaper now, so that the first step that uses it is not delayed.
  if (needs.includes('shape')) await (await context.shape(allLinks(nodes.map(({ name }) => name))))();
  const state: ScenarioState = {
    context,
    healthy: nodes.filter(({ name }) => !context.impaired.has(name)),
    effects: new UndoStack(),
    observations: new Observations(),
    affected: new Set(),
    down: new Set(),
    unblocks: [],
    // The previous fault may have ended just now.
    returns: { count: 1, checked: 0 },
  };
  const ofNodes = nodeSteps(state);
  const members = new RemovedMembers(state);
  return {
    cluster: {
      nodes: state.healthy,
      random,
      time,
      successorMs: scenario.successorMs,
      tolerated: scenario.tolerated,
      hasElections: scenario.hasElections,
      isSimulated: scenario.realNodes === undefined,
      pace: 1,
      hasMembership: context.features.members !== undefined,
      progress: scenario.progress?.promise ?? 'none',
      serves: context.serves,
      keepsMajority: context.quorum === 'never',
      clients: undoneAtEnd(context.clients, state.effects),
      burst: (options) => context.clients.burst(options),
      ...ofNodes,
      ...linkSteps(state),
      ...diskSteps(state, ofNodes),
      ...quorumSteps(state),
      ...waitingSteps(state),
      ...commandSteps(state),
      rarePathsAt: async ({ name }) => (await context.features.rarePathsAt?.(name)) ?? [],
      skewClock: (clock, skew, ...on) => skewClock(state, clock, skew, on),
      removeMember: (node, at) => members.remove(node, at),
      isRemoved: (node, at) => members.isRemoved(node, at),
      returnMember: (node, as, onAccepted) => members.return(node, as, onAccepted),
    },
    affected: state.affected,
    evidence: () => state.observations.evidence(context.signal.aborted),
    async undoAll() {
      const failures = await state.effects.undoAll();
      await state.observations.settled();
      return [...failures, ...(await members.returnAll())];
    },
  };
}

/**
 * Returns a wrapper around `clients` that registers every change on the undo stack. Any change that is still in effect
 * is then undone when the scenario ends.
 */
function undoneAtEnd(clients: ClientControl, effects: UndoStack): ScenarioCluster['clients'] {
  const registered = (undo: () => void): (() => void) => {
    const end = (): void => {
      undo();
      effects.delete(end);
    };
    effects.set(end, async () => end());
    return end;
  };
  return {
    pause: (nodes) => registered(clients.pause(nodes)),
    readOnly: (nodes) => registered(clients.readOnly(nodes)),
    redirect: (nodes) => registered(clients.redirect(nodes)),
    limitRate: (perSecond) => registered(clients.limitRate(perSecond)),
    fullSpeed: () => registered(clients.fullSpeed()),
    allowBlockedWrites: () => registered(clients.allowBlockedWrites()),
  };
}
