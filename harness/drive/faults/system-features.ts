import type { Features } from '../../fault.ts';
import type { Cluster, Node } from '../../runtime.ts';
import { parseDatabaseUrl } from '../../support/database-url.ts';
import { membersOf, type MemberEvents, type RunMembers } from './members.ts';
import type { Readiness } from '../start/ready.ts';
import { withTimeout } from '../timeout.ts';

/**
 * The timeout for an administrative operation, which may keep a node busy for a while. For example, etcd does not
 * respond to other requests during a defragmentation.
 */
const adminTimeoutMs = 20_000;
const armTimeoutMs = 3000;

/**
 * Returns the system's optional features, bound to the nodes of this run and with a timeout on every request.
 *
 * @param readiness Its signal, which interrupts the run, also ends an administrative operation, because that has nothing
 * to heal.
 * @param onAdminError called when an administrative operation fails
 */
export function featuresOf(
  readiness: Readiness & { readonly signal: AbortSignal },
  { nodes, services }: Pick<Cluster, 'nodes' | 'services'>,
  onAdminError?: (error: unknown, during: { readonly command: string; readonly node: string }) => void,
  memberEvents?: MemberEvents,
): Features & { readonly members: RunMembers | undefined } {
  const { system, settings, time } = readiness;
  const { admin, failpoints } = system;
  const operations = Object.entries(admin ?? {}).map(([name, { atLeader = false, run }]) => [
    name,
    {
      atLeader,
      run: (at: Node, abandoned = readiness.signal) =>
        withTimeout(time, adminTimeoutMs, AbortSignal.any([readiness.signal, abandoned]), (signal) =>
          run(at, { settings, time, signal }),
        ).catch((error: unknown) => {
          onAdminError?.(error, { command: name, node: at.name });
          throw error;
        }),
    },
  ]);
  const addressOf = (name: string, port: number): string => {
    const server = (services ?? nodes).find((one) => one.name === name);
    if (server === undefined) throw new RangeError(`there is no service ${name}`);
    return server.address(
      Object.keys(system.ports).find((key) => system.ports[key] === port) ?? String(port),
    );
  };
  return {
    databases: system.databases
      ?.flatMap((url) => parseDatabaseUrl(url) ?? [])
      .map((url) => ({ ...url, address: () => addressOf(url.service, url.port) })),
    members: membersOf(readiness, nodes, readiness.signal, memberEvents),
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
