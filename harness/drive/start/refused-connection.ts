import type { Node } from '../../runtime.ts';
import { parseSocketTable } from '../../support/socket-table.ts';
import type { System } from '../../system.ts';

/** An explanation of why a node refused a connection. */
interface Refusal {
  readonly advice: string;
  /** Whether the advice says which settings to correct. */
  readonly namesSettings: boolean;
}

/**
 * Explains a failed connection by saying where the node is listening instead. Common mistakes are to configure the
 * wrong port, or to let the server listen only on localhost. There is an explanation only if the connection was
 * refused, or if the node is a Compose service whose port is closed.
 *
 * @param whileStarting the system's ports, if the node may still be starting. A database may spend a minute creating
 * its files before it opens a port, so a starting node gets an explanation only if it is listening on an unexpected
 * address.
 */
export async function whyRefused(
  { compose }: Pick<System, 'compose'>,
  node: Node,
  error: unknown,
  whileStarting?: readonly number[],
): Promise<Refusal | undefined> {
  const {
    code,
    address,
    port: refusedPort,
  } = ((error as Error | undefined)?.cause ?? error ?? {}) as NodeJS.ErrnoException & {
    readonly address?: string;
    readonly port?: number;
  };
  const sockets = await node.sockets?.().catch(() => undefined);
  const listens = sockets && listeningAddresses(sockets.table);
  // If the connection is forwarded, the error names a port on this machine, which means nothing to the user.
  const isForwarded = sockets?.forwarded?.includes(`${address}:${refusedPort}`) === true;
  const isRefused = code === 'ECONNREFUSED' && address !== undefined && !isForwarded;
  // A closed port does not always cause a refusal. Some drivers report a timeout instead.
  const mayBeClosed = compose || isForwarded ? sockets : undefined;
  const port = isRefused ? refusedPort : mayBeClosed && closedPort(mayBeClosed.ports, listens ?? []);
  if (port === undefined) return undefined;
  const isExpected = (one: string): boolean =>
    whileStarting?.some((other) => other !== port && one.endsWith(`:${other}`)) === true;
  if (whileStarting && (listens ?? []).every(isExpected)) return undefined;
  // The server has started listening in the meantime.
  if (listens?.includes(`${address}:${port}`)) return undefined;
  const refused = isRefused
    ? `Nothing is listening on ${address}:${port}.`
    : `Clients cannot reach port ${port}.`;
  if (listens?.length === 0)
    return {
      advice: `${refused} ${node.name} is not listening on any other address either.`,
      namesSettings: false,
    };
  const others = listens
    ? `${node.name} is listening on ${listens.join(', ')}.`
    : 'A server that listens only on 127.0.0.1 cannot be reached at that address.';
  // A server may open arbitrary ports for its own use long before it opens the port for clients.
  const mayOpenIt = whileStarting && !listens?.some((one) => one.endsWith(`:${port}`));
  const correct = mayOpenIt ? 'It may still be starting. If not, correct' : 'Correct';
  const setting = compose
    ? 'the client’s port, the address that the service listens on, or the choice of services (--option clients=a,b).'
    : '`ports`, or the address that the recipe passes to it.';
  return { advice: `${refused} ${others} ${correct} ${setting}`, namesSettings: true };
}

/** Returns the first of the given ports if none of them is open to other hosts, and undefined otherwise. */
function closedPort(ports: readonly number[], listens: readonly string[]): number | undefined {
  const open = listens.filter((one) => !/^(127\.|\[::1\])/.test(one));
  return ports.some((port) => open.some((one) => one.endsWith(`:${port}`))) ? undefined : ports[0];
}

/** The address of Docker's embedded DNS server inside containers. */
const DOCKER_DNS = '127.0.0.11:';

/**
 * Returns the addresses on which a node is listening, given the contents of its /proc/net/tcp and tcp6. They look like
 * `127.0.0.1:8080`, or like `*:8080` for all interfaces.
 */
export function listeningAddresses(table: string): readonly string[] {
  const shown = (host: string): string =>
    host === '0.0.0.0' || host === '::' ? '*' : host.includes(':') ? `[${host}]` : host;
  const addresses = parseSocketTable(table)
    .filter(({ isListening }) => isListening)
    .map(({ host, port }) => `${shown(host)}:${port}`)
    .filter((address) => !address.startsWith(DOCKER_DNS));
  return [...new Set(addresses)].toSorted();
}
