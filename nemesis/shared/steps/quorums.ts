import type { FrozenFaults } from '../../../harness/fault.ts';
import { majorityOf } from '../../../harness/quorum.ts';
import { CLIENTS, type Link, type Node, type NodeState } from '../../../harness/runtime.ts';
import { ScenarioAborted, type ScenarioCluster } from '../scenario-cluster.ts';
import { noteStep, type ScenarioState } from './state.ts';
import type { Impairment } from './undo-stack.ts';
import { sleep, until } from './waiting.ts';

/** How long a scenario waits for nodes to rejoin their cluster, and how often it checks them. */
const REJOIN = { withinMs: 20_000, pollMs: 200 } as const;

/** Returns the steps that make a quorum healthy, and that check what it does while the other faults remain. */
export function quorumSteps(
  state: ScenarioState,
): Pick<ScenarioCluster, 'heal' | 'checkProgress' | 'checkGrowth'> {
  const { progress } = state.context.scenario;
  return {
    heal: (nodes) => heal(state, nodes),
    async checkProgress(quorum) {
      const { time } = state.context;
      const since = time.now();
      await progress?.check(() => freeze(state, quorum));
      // Let some time pass even if no check was possible. A loop of checks would otherwise never end in the simulation.
      if (time.now() - since < 1e6) await time.sleep(10);
    },
    checkGrowth: async () => progress?.checkGrowth(),
  };
}

/**
 * Returns a promise that resolves when another node may be taken down or cut off, or `undefined` if that is allowed now.
 * A cluster that expels its absent members needs some time to admit them again. If it cannot survive the loss of its
 * majority, all nodes that no step is keeping away must be ready first. The promise rejects with `ScenarioAborted` if
 * they do not become ready.
 */
export function untilRejoined(state: ScenarioState): Promise<unknown> | undefined {
  const { context, returns } = state;
  const { haveRejoined } = context.scenario;
  if (haveRejoined === undefined || returns.checked === returns.count) return undefined;
  const look = async (): Promise<true | undefined> => {
    const { count } = returns;
    if (await haveRejoined(largestHealthyGroup(context.nodes, await conditionOf(state))))
      returns.checked = count;
    else await sleep(state, REJOIN.pollMs);
    // Another node may have returned during the check.
    return returns.checked === returns.count || undefined;
  };
  return until(state, 'the return of all connected nodes to their cluster', look, REJOIN.withinMs);
}

/**
 * Throws `ScenarioAborted` if no connected majority would remain without these nodes. A cluster that expels its absent
 * members cannot recover from the death of such nodes, however soon they are restarted.
 */
export async function requireMajorityWithout(state: ScenarioState, dying: readonly Node[]): Promise<void> {
  const { nodes } = state.context;
  const others = nodes.filter((node) => !dying.includes(node));
  if (largestHealthyGroup(others, await conditionOf(state)).length < majorityOf(nodes.length))
    throw new ScenarioAborted(
      `a majority must stay up, and it needs ${dying.map(({ name }) => name).join(' ')}`,
    );
}

/** Implements {@link ScenarioCluster.heal}. */
async function heal(state: ScenarioState, nodes: readonly Node[]): Promise<boolean> {
  const ends = [CLIENTS, ...nodes.map(({ name }) => name)];
  const isInside = ({ from, to }: Link): boolean => ends.includes(from) && ends.includes(to);
  for (const { impairment, undo } of state.effects.active) {
    if (!impairment || !('links' in impairment) || !impairment.links.some(isInside)) continue;
    const others = impairment.links.filter((link) => !isInside(link));
    if (others.length > 0) await impairment.applyTo(others);
    await undo();
  }
  const bringBack = async (node: Node): Promise<void> => {
    for (const how of ['disk', 'down']) {
      const effect = state.effects.active.find(
        ({ impairment: one }) => one?.how === how && 'node' in one && one.node === node,
      );
      if (effect === undefined) continue;
      const verb = (await node.state()) === 'paused' ? 'resume' : 'restart';
      await effect.undo();
      if (how === 'down') noteStep(state, verb, [node], verb);
    }
  };
  state.keepsFaults = true;
  // The nodes start together, because each may be waiting for the others.
  const results = await Promise.allSettled(nodes.map(bringBack));
  state.keepsFaults = false;
  return results.every(({ status }) => status === 'fulfilled');
}

async function freeze(state: ScenarioState, wanted: readonly Node[] | undefined): Promise<FrozenFaults> {
  const { nodes, random, time } = state.context;
  // Clocks, failing disks and the traffic of clients return to normal everywhere.
  for (const { impairment, undo } of state.effects.active) if (!impairment) await undo();
  const order = random.shuffle(nodes);
  let core = wanted;
  if (core === undefined) {
    const largest = largestHealthyGroup(order, await conditionOf(state));
    core = [...new Set([...largest, ...order])].slice(0, Math.max(largest.length, majorityOf(nodes.length)));
  }
  await heal(state, core);
  const slowMs = ((state.slowUntil ?? 0) - time.now()) / 1e6;
  if (slowMs > 0) await time.sleep(slowMs);
  const condition = await conditionOf(state);
  const group = healthyGroup([...core, ...order], condition);
  return describeFaults(
    nodes.filter((node) => group.includes(node)),
    condition,
  );
}

/** Everything that is wrong with a cluster. `states` has an entry for every node. */
export interface Condition {
  readonly states: ReadonlyMap<Node, NodeState>;
  readonly impairments: readonly Impairment[];
}

async function conditionOf({ context, effects }: ScenarioState): Promise<Condition> {
  const states = new Map(
    await Promise.all(context.nodes.map(async (node) => [node, await node.state()] as const)),
  );
  return { states, impairments: effects.active.flatMap(({ impairment }) => impairment ?? []) };
}

const hasHungDisk = (node: Node, { impairments }: Condition): boolean =>
  impairments.some((one) => one.how === 'disk' && one.node === node);

function stateOfLink(from: Node, to: Node, { impairments }: Condition): 'blocked' | 'slow' | undefined {
  const isIt = (link: Link): boolean => link.from === from.name && link.to === to.name;
  return (['blocked', 'slow'] as const).find((how) =>
    impairments.some((one) => one.how === how && one.links.some(isIt)),
  );
}

/** Returns the largest {@link healthyGroup} that begins with one of the candidates. */
const largestHealthyGroup = (candidates: readonly Node[], condition: Condition): readonly Node[] =>
  candidates
    .map((node) => healthyGroup([node, ...candidates], condition))
    .toSorted((a, b) => b.length - a.length)[0] ?? [];

/**
 * Returns a group of healthy nodes whose links to each other work in both directions, and to which none of the other
 * candidates can be added. Earlier candidates are preferred.
 */
export function healthyGroup(candidates: readonly Node[], condition: Condition): readonly Node[] {
  const group: Node[] = [];
  for (const node of new Set(candidates)) {
    const isHealthy = condition.states.get(node) === 'running' && !hasHungDisk(node, condition);
    const isLinked = (other: Node): boolean =>
      !stateOfLink(node, other, condition) && !stateOfLink(other, node, condition);
    if (isHealthy && group.every(isLinked)) group.push(node);
  }
  return group;
}

/** Describes the nodes outside a quorum from the point of view of its members. */
export function describeFaults(quorum: readonly Node[], condition: Condition): FrozenFaults {
  const describe = ([node, state]: [Node, NodeState]): { readonly what: string; readonly isClean?: true } => {
    if (state !== 'running') return { what: `was ${state === 'dead' ? 'down' : state}`, isClean: true };
    const outgoing = quorum.map((member) => stateOfLink(node, member, condition));
    const incoming = quorum.map((member) => stateOfLink(member, node, condition));
    const links = [...outgoing, ...incoming];
    if (links.every((one) => one === 'blocked')) return { what: 'was cut off from them', isClean: true };
    const open = (some: typeof links): string =>
      quorum.flatMap(({ name }, i) => (some[i] === 'blocked' ? [] : name)).join(', ') || 'none of them';
    const troubles = [
      hasHungDisk(node, condition) && 'had a disk that hung',
      links.includes('slow') && 'had slow links',
      links.includes('blocked') &&
        (open(outgoing) === open(incoming)
          ? `was connected only to ${open(outgoing)}`
          : `could send to ${open(outgoing)} and receive from ${open(incoming)}`),
    ];
    return { what: troubles.filter(Boolean).join(' and ') };
  };
  const others = [...condition.states].filter(([node]) => !quorum.includes(node));
  return {
    quorum,
    isClean: others.every((one) => describe(one).isClean),
    others: others.map((one) => `${one[0].name} ${describe(one).what}`),
  };
}
