/**
 * The members of the cluster, as one entry of the log. A server uses the latest configuration in its log,
 * committed or not, and a leader appends the next one only when the last is committed (Ongaro’s thesis,
 * §4.1). So a majority of one configuration always overlaps with a majority of the next.
 */
export interface Configuration {
  /** Consecutive. The number of a configuration that was never committed is used again. */
  readonly number: number;
  readonly servers: readonly Server[];
}

export interface Server {
  readonly node: string;
  /**
   * The number of the configuration that added it. A server that is removed and added again gets a new id,
   * and starts with an empty log.
   */
  readonly id: number;
  readonly role: ServerRole;
}

/**
 * Only voters vote; the other two receive the log without a vote. A `newcomer` becomes a voter as soon as it
 * has caught up, a `learner` when an operator asks for it.
 */
export type ServerRole = 'voter' | 'newcomer' | 'learner';

/** The configuration of a server that was just added, until it has received the log. */
export const UNKNOWN: Configuration = { number: 0, servers: [] };

/** The configuration of a new cluster: all nodes are voters. */
export function initialConfiguration(nodes: readonly string[]): Configuration {
  return { number: 0, servers: nodes.toSorted().map((node) => ({ node, id: 0, role: 'voter' })) };
}

export function serverOf({ servers }: Configuration, node: string): Server | undefined {
  return servers.find((server) => server.node === node);
}

export function votersOf({ servers }: Configuration): readonly Server[] {
  // The log's arrays are frozen, and filtering those directly is slow.
  return [...servers].filter(({ role }) => role === 'voter');
}

export function isVoter(configuration: Configuration, node: string): boolean {
  return serverOf(configuration, node)?.role === 'voter';
}

export function majorityOf(configuration: Configuration): number {
  return Math.floor(votersOf(configuration).length / 2) + 1;
}

/** The next configuration, in which one node has the given role, or is removed. */
export function nextConfiguration(
  current: Configuration,
  node: string,
  to: ServerRole | 'out',
): Configuration {
  const number = current.number + 1;
  const others = current.servers.filter((server) => server.node !== node);
  if (to === 'out') return { number, servers: others };
  const id = serverOf(current, node)?.id ?? number;
  return { number, servers: [...others, { node, id, role: to }] };
}
