import { messageOf } from '../evidence.ts';
import type { ScenarioCluster } from '../scenario-cluster.ts';
import type { ScenarioState } from './state.ts';

/** Returns the step that runs an operator's command. */
export function commandSteps({ context }: ScenarioState): Pick<ScenarioCluster, 'commands' | 'command'> {
  const { features, time, signal, note } = context;
  const { admin = {} } = features;
  return {
    commands: Object.entries(admin).map(([name, { atLeader }]) => ({ name, atLeader })),
    async command(name, at, withinMs) {
      const operation = admin[name];
      if (operation === undefined) throw new Error(`this system has no administrative command ${name}`);
      const late = new AbortController();
      const timer = time.after(withinMs, () =>
        late.abort(new Error(`it took longer than ${Math.round(withinMs)} ms`)),
      );
      note(`run ${name} at ${at.name}`, [at.name], { actsAs: 'admin' });
      try {
        note(`${name}: ${await operation.run(at, AbortSignal.any([signal, late.signal]))}`, [at.name]);
        return true;
      } catch (error) {
        note(`${name} at ${at.name} failed: ${messageOf(error)}`, [at.name]);
        return false;
      } finally {
        timer.cancel();
      }
    },
  };
}
