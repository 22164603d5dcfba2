import { execa } from 'execa';
import { fileURLToPath } from 'node:url';
import { leftoverGroups } from '../../agent/limits/local-groups.ts';
import type { Diagnosis, Maintenance } from '../../runtime.ts';
import { localLeftovers, runsInProgress } from '../run-registry.ts';
import { diagnosis } from '../try-capabilities.ts';
import { namespaceCommand } from './namespace.ts';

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
  diagnose: () =>
    diagnosis('namespaces for nodes', async () => {
      const [perl, ...words] = namespaceCommand();
      const how = words.at(-1) === 'root' ? 'as root' : 'without root, in a user namespace';
      // The capabilities are tried in another process, which is in the namespaces that a run needs.
      const program = fileURLToPath(new URL('./diagnose.ts', import.meta.url));
      const { stdout } = await execa(perl, [...words, process.execPath, ...process.execArgv, program]);
      return [`created ${how}`, ...(JSON.parse(stdout) as Diagnosis[])];
    }),
};
