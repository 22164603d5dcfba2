import type { Evidence, Fault, Injection } from '../harness/fault.ts';
import { confirmed, evidenceOfState, messageOf, probed } from './shared/evidence.ts';
import { nothing, once } from './shared/heal.ts';
import { inRole } from './shared/targets.ts';
import { ofSlowScenario } from './shared/swarm-weights.ts';

/** A command that is rejected this soon, in ms, is tried once more after {@link RETRY_MS}. */
const SOON_MS = 3000;
const RETRY_MS = 500;

/**
 * Runs an operator's command under load, such as compaction, defragmentation, backup or leadership transfer. Clients
 * should not notice any of these commands, but tests rarely run them. The fault ends when the command returns.
 */
const admin: Fault = {
  name: 'admin',
  about: 'runs admin commands under load, such as compaction, defragmentation, backup or leadership transfer',
  confirmedBy: 'the system’s own definition checks the effect of the command',
  needs: [],
  swarmWeight: ofSlowScenario,
  needsFeatures: ['admin'],
  variants: [],
  variantsOf: ({ admin = {} }) => Object.keys(admin),
  injectionMs: 500,
  async inject(context, variant): Promise<Injection> {
    const { nodes, impaired, random, time } = context;
    const operation = context.features.admin?.[variant];
    if (operation === undefined) return nothing(`this system has no administrative command ${variant}`);
    const well = random.shuffle(nodes).filter(({ name }) => !impaired.has(name));
    const [any] = well;
    if (any === undefined) return nothing('every node is already impaired');
    const leader = operation.atLeader ? await inRole(context, 'leader', well) : { node: any };
    if ('none' in leader) return nothing(leader.none);
    const at = leader.node;
    let evidence: Evidence;
    try {
      const began = time.now();
      // A command is often rejected for a passing reason, such as a lock that a client holds.
      const retry = (error: unknown): Promise<string> =>
        time.now() - began > SOON_MS * 1e6
          ? Promise.reject(error as Error)
          : time.sleep(RETRY_MS).then(() => operation.run(at));
      evidence = confirmed(await operation.run(at).catch(retry));
    } catch (error) {
      // The command was rejected, or the node could not reach the other nodes. Either way, no effect was observed.
      return nothing(`${variant} at ${at.name}: ${messageOf(error)}`, [at.name]);
    }
    return {
      what: `${variant} at ${at.name}`,
      nodes: [at.name],
      disables: {},
      finished: true,
      evidence,
      heal: once(() => probed(() => evidenceOfState(time, [at], 'running'))),
    };
  },
};

export default admin;
