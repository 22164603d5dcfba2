import type { Evidence, Fault, Injection } from '../../harness/fault.ts';
import { evidenceOfState, indeterminate, messageOf, namesIn } from './evidence.ts';
import { nothing } from './heal.ts';
import { pacedByElections } from './pace.ts';
import { ScenarioAborted, type ScenarioCluster } from './scenario-cluster.ts';
import { openScenarioCluster } from './steps/open.ts';
import { already } from './targets.ts';

export type { ScenarioCluster, Undo } from './scenario-cluster.ts';

/**
 * # Scenarios
 *
 * A scenario is a fault that consists of several steps, each of which may depend on the results of earlier steps. For
 * example, a scenario can isolate the leader, wait until another node becomes leader, kill that node, and then heal.
 * Scenarios are written as code:
 *
 * ```ts
 * export default scenario({
 *   name: 'leader-chase',
 *   about: 'isolates the leader, and kills its successor',
 *   needs: ['cut', 'kill'],
 *   durationMs: 5000,
 *   async run(cluster) {
 *     const first = await cluster.leader();
 *     const others = cluster.nodes.filter((node) => node !== first);
 *     await cluster.cut(linksBetween([first], others));
 *     await cluster.kill(await cluster.leader(others));
 *     await cluster.sleep(1000);
 *   },
 * });
 * ```
 *
 * Every effect is undone when the scenario ends, no matter how it ends, and the scenario can also undo effects earlier.
 * Each step is recorded in the history, and probes confirm its effect while the scenario continues. If the
 * system promises progress, a quorum must serve before the last effects are undone.
 */
export interface Scenario {
  readonly name: string;
  /** A one-line description for `labrys list`. */
  readonly about: string;
  readonly needs: Fault['needs'];
  readonly needsFeatures?: NonNullable<Fault['needsFeatures']>;
  readonly forSimulation?: true;
  readonly pacedByElections?: true;
  readonly forQuorums?: true;
  readonly forMembers?: true;
  readonly continuous?: true;
  /**
   * How often a swarm chooses this scenario, relative to the others. The default is 1. See {@link Fault.swarmWeight}.
   */
  readonly swarmWeight?: Fault['swarmWeight'];
  /** The names of the scenario's variants. By default, there is a single variant named `default`. */
  readonly variants?: readonly string[];
  /** How long the scenario usually takes, in ms, up to 25,000. The fault schedule reserves this much time for it. */
  readonly durationMs: number;
  /** How many nodes must be unaffected by other faults when the scenario begins. The default is 2. */
  readonly minHealthyNodes?: number;
  run(cluster: ScenarioCluster, variant: string): Promise<void>;
}

/**
 * Creates a fault from a scenario. The fault's `inject` method runs the whole scenario, and resolves only when the
 * scenario has finished.
 */
export function scenario({
  variants = ['default'],
  minHealthyNodes = 2,
  durationMs,
  run,
  ...rest
}: Scenario): Fault {
  const { name, needs } = rest;
  return {
    ...rest,
    injectionMs: durationMs,
    minNodes: minHealthyNodes,
    confirmedBy: 'each step is probed while the scenario runs',
    variants,
    async inject(context, variant): Promise<Injection> {
      // There is no way to know in advance which nodes a scenario will take down, so it cannot safely overlap with
      // another fault.
      if (context.quorum === 'never' && context.unavailable.length > 0)
        return nothing(`a majority must stay up, ${already(context)}`);
      const healthy = context.nodes.filter((node) => !context.impaired.has(node.name));
      if (healthy.length < minHealthyNodes)
        return nothing(`it needs ${minHealthyNodes} healthy nodes, and there are ${healthy.length}`);
      const { cluster, undoAll, evidence, affected } = await openScenarioCluster(context, needs);
      let failure: Evidence | undefined;
      const isPaced = rest.pacedByElections && !cluster.isSimulated;
      try {
        await run(isPaced ? await pacedByElections(cluster, needs, context.scenario) : cluster, variant);
      } catch (error) {
        const reason = `${name}: ${messageOf(error)}`;
        if (!(error instanceof ScenarioAborted)) failure = indeterminate(reason);
        // An aborted scenario normally counts as skipped. A scenario marked `continuous` is an exception if probes
        // confirmed the steps that it had already performed, or if it was aborted only because the run's fault phase
        // ended.
        else if (!rest.continuous || (evidence().outcome !== 'confirmed' && !context.signal.aborted))
          failure = { outcome: 'skipped', reason };
      }
      // These scenarios may end with several nodes down, and a real node may not become ready without the others.
      if (isPaced && (await namesIn(context.nodes, 'dead')).size > 1) await cluster.heal(context.nodes);
      // A scenario that has waited in vain, as for an election, is especially likely to have left the system stuck.
      if (failure?.outcome !== 'indeterminate' && (cluster.progress !== 'none' || rest.forQuorums))
        await cluster
          .checkProgress()
          .catch((error: unknown) => (failure = indeterminate(`${name}: ${messageOf(error)}`)));
      const left = await undoAll();
      const nodes = [...affected];
      return {
        what: nodes.join(' ') || 'nothing',
        nodes,
        evidence: left.length > 0 ? indeterminate(`not undone: ${left.join('; ')}`) : (failure ?? evidence()),
        finished: left.length === 0,
        heal: async () => {
          const still = await undoAll();
          if (still.length > 0) throw new Error(still.join('; '));
          return failure ? undefined : await evidenceOfState(context.time, context.nodes, 'running');
        },
      };
    },
  };
}
