import { fileURLToPath } from 'node:url';
import { leftoverGroups } from '../../agent/limits/local-groups.ts';
import type { Diagnosis, Maintenance } from '../../runtime.ts';
import { localLeftovers, runsInProgress } from '../run-registry.ts';
import { missing, tryCapabilities } from '../try-capabilities.ts';
import { insideNamespace } from './enter-namespace.ts';
import { localRuntime } from './local.ts';
import { namespaceCommand } from './namespace.ts';
import { outputOf } from '../machine.ts';
import { startHere } from './this-machine.ts';

/**
 * A killed harness leaves only its nodes' data and their empty control groups. The kernel removes processes, namespaces
 * and devices.
 */
export const localMaintenance: Maintenance = {
  async leftovers() {
    // Nodes on Kubernetes and behind ssh may be on this machine, too.
    const inProgress = await runsInProgress();
    return [...(await localLeftovers()), ...leftoverGroups().filter(({ run }) => !inProgress.has(run))];
  },
  async diagnose() {
    const what = 'namespaces for nodes';
    try {
      const wrapper = namespaceCommand();
      const how = wrapper.at(-1) === 'root' ? 'as root' : 'without root, in a user namespace';
      const tried = insideNamespace() ? await tryCapabilities(localRuntime()) : await diagnoseInside(wrapper);
      return [{ what, works: true, detail: `created ${how}` }, ...tried];
    } catch (error) {
      return [missing(what, error)];
    }
  },
};

/** Try the capabilities in another process, which is in the namespaces that a run needs. */
async function diagnoseInside(wrapper: readonly string[]): Promise<readonly Diagnosis[]> {
  const program = fileURLToPath(new URL('./diagnose.ts', import.meta.url));
  const command = [...wrapper, process.execPath, ...process.execArgv, program];
  const { stdout } = await outputOf({ name: 'this machine', lastLines: () => [] }, startHere, command);
  return JSON.parse(stdout) as readonly Diagnosis[];
}
