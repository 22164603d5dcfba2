import type { Node, NodeState } from '../../../harness/runtime.ts';
import { evidenceOfState } from '../evidence.ts';
import { losePower } from '../power-loss.ts';
import type { Crash, ScenarioCluster } from '../scenario-cluster.ts';
import { requireMajorityWithout, untilRejoined } from './quorums.ts';
import { actOn, markAffected, noteStep, type ScenarioState } from './state.ts';

/**
 * If a restart takes this long, the scenario restores the links that it has blocked and starts the nodes that it has
 * killed, because the node may need them to become ready.
 */
const BLOCKED_RESTART_MS = 10_000;
/**
 * The fraction of kills that become power failures is picked from this list. The rest are plain kills, after which a
 * node can still read its unsynced data.
 */
const POWER_SHARES = [0.3, 0.6, 0.6, 1] as const;
/**
 * Some restarts are interrupted by a second crash, and `share` is the probability of that. The crash happens when the
 * recovering node writes to its disk, or after about `ms` milliseconds.
 */
const SECOND_CRASH = { share: 0.2, ms: 10 } as const;
/** How long a node is given to shut down before it is killed. */
const STOP_MS = 1000;
const POWER_LOSSES = ['power-failure', 'power-failure', 'torn-writes', 'lost-names'] as const;

type NodeSteps = Pick<
  ScenarioCluster,
  'pause' | 'resume' | 'kill' | 'crash' | 'stop' | 'killWhileSending' | 'restart'
>;

/** Returns the steps that stop the processes of nodes and bring them back. */
export function nodeSteps(state: ScenarioState): NodeSteps {
  const { context } = state;
  const { random, scenario, time } = context;
  const crashes = scenario.tolerated.has('disk') ? random.fork('crashes') : undefined;
  const powerShare = crashes?.pick(POWER_SHARES) ?? 0;
  const drawCrash = (): Crash =>
    crashes && crashes.fraction() < powerShare ? crashes.pick(POWER_LOSSES) : 'kill';
  const crash = (node: Node, how: Crash): Promise<void> =>
    how === 'kill' ? node.kill() : losePower(node, how, random);
  const kill = (nodes: readonly Node[], how: Crash): Promise<void> =>
    takeDown(state, nodes, { verb: how, leaves: 'dead', apply: (node) => crash(node, how), undo: restart });

  async function restart(node: Node): Promise<void> {
    if (crashes && crashes.fraction() < SECOND_CRASH.share && !context.signal.aborted) {
      await node.start();
      noteStep(state, 'start', [node]);
      await scenario.next('any', SECOND_CRASH.ms, 'write');
      const how = drawCrash();
      await crash(node, how);
      noteStep(state, how, [node], how);
    }
    const timer = time.after(BLOCKED_RESTART_MS, () => void (state.keepsFaults || helpToStart(node)));
    await context.restart(node).finally(() => timer.cancel());
  }

  /** Ignores errors, because a link that stays blocked or a node that stays down is reported when the scenario ends. */
  const helpToStart = (node: Node): Promise<unknown> =>
    Promise.allSettled([
      ...state.unblocks.map((unblock) => unblock()),
      ...[...state.down].map(async (other) => {
        if (other !== node && (await other.state()) === 'dead') await bringBack(state, 'restart', [other]);
      }),
    ]);

  return {
    pause: (...nodes) => takeDown(state, nodes, PAUSE),
    resume: (...nodes) => bringBack(state, 'resume', nodes),
    kill: (...nodes) => kill(nodes, drawCrash()),
    crash: (node, how = random.pick(POWER_LOSSES)) => kill([node], how),
    stop: (...nodes) =>
      takeDown(state, nodes, {
        verb: 'stop',
        actsAs: 'restart',
        leaves: 'dead',
        apply: async (node) => void (await node.stop?.(STOP_MS)),
        undo: restart,
      }),
    async killWhileSending(node, peers, ms) {
      if (node.mute && peers.length > 0) {
        // Only a restart ends the muting, so the kill must not be refused afterward.
        if (state.context.scenario.haveRejoined) await requireMajorityWithout(state, [node]);
        node.mute(peers.map(({ name }) => name));
        noteStep(state, `drop the last messages from ${node.name} to`, peers);
        await time.sleep(ms);
      }
      await kill([node], drawCrash());
    },
    restart: (...nodes) => bringBack(state, 'restart', nodes),
  };
}

/** A way to stop the processes of a node. */
interface Stop {
  readonly verb: string;
  /** The fault that has the same effect. The default is `verb`. */
  readonly actsAs?: string;
  readonly leaves: NodeState;
  apply(node: Node): Promise<void>;
  undo(node: Node): Promise<void>;
}

const PAUSE: Stop = {
  verb: 'pause',
  leaves: 'paused',
  apply: (node) => node.pause(),
  undo: (node) => node.resume(),
};

/** Pauses or kills nodes, and queries the operating system to confirm their state. */
async function takeDown(
  state: ScenarioState,
  nodes: readonly Node[],
  { verb, actsAs = verb, leaves, apply, undo }: Stop,
): Promise<void> {
  if (nodes.length === 0) return;
  const rejoining = untilRejoined(state);
  if (rejoining) await rejoining;
  if (leaves === 'dead' && state.context.scenario.haveRejoined) await requireMajorityWithout(state, nodes);
  const { context, down, effects, observations } = state;
  let applying: Promise<void> | undefined;
  for (const node of nodes) {
    down.add(node);
    let undoing: Promise<void> | undefined;
    const undoOnce = async (): Promise<void> => {
      // The scenario can end while a node is still shutting down. Restarting it before it has exited would do nothing.
      if (applying) await applying.catch(() => {});
      await undo(node).catch((error: unknown) => {
        undoing = undefined;
        throw error;
      });
      down.delete(node);
      state.returns.count++;
    };
    effects.set(node, () => (undoing ??= undoOnce()), { how: 'down', node });
  }
  const undos = nodes.map((node) => effects.get(node));
  markAffected(state, nodes);
  await (applying = actOn(verb, nodes, apply));
  applying = undefined;
  noteStep(state, verb, nodes, actsAs);
  const evidence = await evidenceOfState(context.time, nodes, leaves);
  if (evidence.outcome === 'confirmed') observations.saw(...nodes.map(({ name }) => `${name} ${leaves}`));
  // The nodes are not in the expected state. Report this, unless the scenario itself has changed their state since, for
  // example by killing a node that it had just paused. Such a change is checked by its own probe.
  else if (nodes.every((node, i) => effects.get(node) === undos[i])) observations.missed(evidence.reason);
}

/** Undoes {@link takeDown} for any of the given nodes that are down. */
async function bringBack(state: ScenarioState, verb: string, nodes: readonly Node[]): Promise<void> {
  const down = nodes.filter((node) => state.down.has(node));
  await actOn(verb, down, async (node) => {
    await state.effects.get(node)?.();
    state.effects.delete(node);
  });
  if (down.length > 0) noteStep(state, verb, down, verb);
}
