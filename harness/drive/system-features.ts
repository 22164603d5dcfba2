import type { Features } from '../fault.ts';
import type { Node } from '../runtime.ts';
import { membersOf } from './members.ts';
import type { Readiness } from './ready.ts';
import { withTimeout } from './timeout.ts';

/**
 * The timeout for an administrative operation, which may keep a node busy for a while. For example, etcd does not
 * respond to other requests during a defragmentation.
 */
const adminTimeoutMs = 10_000;
const armTimeoutMs = 3000;

/**
 * Returns the system's optional features, bound to the nodes of this run and with a timeout on every request.
 *
 * @param onAdminError called when an administrative operation fails, with a phrase such as `during compact at n1`
 */
export function featuresOf(
  readiness: Readiness,
  nodes: readonly Node[],
  onAdminError?: (error: unknown, when: string) => void,
): Features {
  const { system, settings, time } = readiness;
  const { admin, failpoints } = system;
  const operations = Object.entries(admin ?? {}).map(([name, { atLeader = false, run }]) => [
    name,
    {
      atLeader,
      run: (at: Node) =>
        withTimeout(time, adminTimeoutMs, undefined, (signal) => run(at, { settings, time, signal })).catch(
          (error: unknown) => {
            onAdminError?.(error, `during ${name} at ${at.name}`);
            throw error;
          },
        ),
    },
  ]);
  return {
    members: membersOf(readiness, nodes),
    admin: admin && (Object.fromEntries(operations) as Features['admin']),
    files: settings.options['files']?.split(',') ?? system.files,
    failpoints: failpoints && {
      names: Object.keys(failpoints.names),
      atMessage: failpoints.atMessage,
      arm: (node, name) =>
        withTimeout(time, armTimeoutMs, undefined, (signal) =>
          failpoints.arm(node, name, { settings, time, signal }),
        ),
    },
  };
}
