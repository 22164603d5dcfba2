import { correctClock, type ClockName, type Node, type Skew } from '../../../harness/runtime.ts';
import { evidenceOfSkew, readClocks, whyNotSkewed } from '../clock-evidence.ts';
import type { Undo } from '../scenario-cluster.ts';
import { actOn, markAffected, noteStep, type ScenarioState } from './state.ts';

/** Implements {@link ScenarioCluster.skewClock}. */
export async function skewClock(
  state: ScenarioState,
  clock: ClockName,
  skew: Skew,
  nodes: readonly Node[],
): Promise<Undo> {
  const { context, effects, observations } = state;
  const reason = await whyNotSkewed(nodes, clock);
  if (reason !== undefined) throw new Error(`the ${clock} clock cannot be skewed: ${reason}`);
  const undo = async (): Promise<void> => {
    await actOn('correct the clock of', nodes, async (node) => node.clock?.set(clock, correctClock));
    effects.delete(undo);
  };
  effects.set(undo, undo);
  markAffected(state, nodes);
  const before = await readClocks(nodes).catch(() => []);
  await actOn('skew the clock of', nodes, async (node) => {
    if (node.clock === undefined) throw new Error(`the clock of ${node.name} cannot be accessed`);
    await node.clock.set(clock, skew);
  });
  const { rate, jumpMs = 0 } = skew;
  const what = rate
    ? `run the clock at ${rate.toFixed(2)} × normal speed on`
    : `make the ${clock} clock jump by ${jumpMs} ms on`;
  noteStep(state, what, nodes, 'clock');
  const evidence = await evidenceOfSkew(context.time, nodes, { clock, skew, before });
  if (evidence.outcome === 'confirmed') observations.saw(evidence.how);
  else observations.missed(evidence.reason);
  return undo;
}
