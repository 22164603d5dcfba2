import type { Features } from '../fault.ts';
import type { Node } from '../runtime.ts';
import { membersOf } from './members.ts';
import type { Readiness } from './ready.ts';
import { withTimeout } from './timeout.ts';

/** An operation may keep a node busy: etcd does not answer other requests during a defragmentation. */
const adminTimeoutMs = 10_000;
const armTimeoutMs = 3000;

/** The system's optional features, bound to the nodes of this run, with a timeout for each request. */
export function featuresOf(readiness: Readiness, nodes: readonly Node[]): Features {
  const { system, settings, time } = readiness;
  const { admin, failpoints } = system;
  const operations = Object.entries(admin ?? {}).map(([name, { atLeader = false, run }]) => [
    name,
    {
      atLeader,
      run: (at: Node) =>
        withTimeout(time, adminTimeoutMs, undefined, (signal) => run(at, { settings, time, signal })),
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
