import type { Agent } from '../agent/agent.ts';
import { ShapedLinks } from '../agent/links/shaped-links.ts';
import {
  CLIENTS,
  type Link,
  type LinkMeasurement,
  type Network,
  type PacketTrain,
  type ShapedLink,
} from '../runtime.ts';
import type { Machine } from './machine.ts';
import { nameOf } from '../quorum.ts';
import { parseSocketTable, type TcpSocket } from '../support/socket-table.ts';
import { isIPv6Host } from '../support/sockets.ts';
import { decode } from './processes.ts';

/** The default parameters of a link probe, which sends at least 4 datagrams of 64 bytes, 25 ms apart. */
const PROBE = { count: 4, intervalMs: 25, bytes: 64 };
/**
 * How long a probe waits for a datagram, in addition to the link's delay. The extra time allows an agent on another
 * machine to notice the datagram.
 */
const SLACK_MS = 100;
/**
 * When probing a connection, how long the receiver waits for the remaining data after the sender has closed the
 * connection.
 */
const LAST_DATA_MS = 1000;
/**
 * How many times to read an agent's clock when measuring its offset. The reading with the shortest round trip is the
 * most accurate.
 */
const READINGS = 8;
/**
 * If a scan of the nodes' sockets finds no newly connected pair of nodes, the next scan waits this long. Scans are kept
 * infrequent because each can take a second.
 */
const RESCAN_MS = 20_000;

/**
 * One end of a network link, which is either a node or the clients. The agent on the endpoint's machine has entered its
 * network namespace, and identifies that namespace by the endpoint's name.
 */
export interface Endpoint {
  /** The name of the node, or {@link CLIENTS}. */
  readonly name: string;
  readonly machine: Pick<Machine, 'agent' | 'startHelper'>;
  /** The endpoint's IP addresses, with IPv4 addresses first. */
  readonly addresses: readonly string[];
  /**
   * The source address and destination port of the harness's own connection to the node's machine. Faults never block
   * this connection.
   */
  readonly exempt?: { readonly from: string; readonly port: number };
}

/** Sorts addresses so that IPv4 comes first, as {@link Endpoint.addresses} requires. */
export const ipv4First = (addresses: readonly string[]): readonly string[] =>
  addresses.toSorted((a, b) => Number(isIPv6Host(a)) - Number(isIPv6Host(b)));

/** A node's network endpoint, together with the endpoint from which clients connect to that node. */
export interface NodeEnd extends Endpoint {
  readonly clients: Endpoint;
}

/**
 * Returns the endpoint of `name` on the link between `name` and `other`. `other` matters only if `name` stands for the
 * clients, because the clients may use a different endpoint for each node.
 */
export function endOf(nodes: readonly NodeEnd[], name: string, other: string): Endpoint {
  const node = nodes.find((one) => one.name === (name === CLIENTS ? other : name));
  if (node === undefined) throw new RangeError(`no node ${name} on this network`);
  return name === CLIENTS ? node.clients : node;
}

type WithSockets = Pick<Endpoint, 'addresses'> & { readonly sockets: readonly TcpSocket[] };

/**
 * Returns true if `caller` is connected, or was recently connected, to one of `callee`'s listening ports. Labrys' own
 * link probes do not count, because their ports are closed between probes.
 */
function hasCalled(caller: WithSockets, callee: WithSockets): boolean {
  const open = new Set(callee.sockets.filter(({ isListening }) => isListening).map(({ port }) => port));
  // Check the sockets of both ends, because the kernel keeps track of a closed connection only at the end that closed
  // it first.
  return (
    caller.sockets.some((one) => open.has(one.remotePort) && callee.addresses.includes(one.remoteHost)) ||
    callee.sockets.some((one) => open.has(one.port) && caller.addresses.includes(one.remoteHost))
  );
}

/**
 * The network between sandboxes. To probe a link, the agent at one end sends packets, and the agent at the other end
 * reports which of them arrived (see probes.pl).
 */
export class SandboxNetwork implements Required<Network>, AsyncDisposable {
  readonly setCuts: Network['setCuts'];
  readonly bystanders: readonly string[];
  readonly #nodes: readonly NodeEnd[];
  readonly #shapers: ReadonlyMap<Endpoint['machine'], ShapedLinks>;
  readonly #id = Math.floor(Math.random() * 1e9);
  /** The names of the links on which {@link connections} has seen a connection. */
  readonly #calls = new Set<string>();
  #nextScanAt = 0;
  #trains = 0;
  #shaped: readonly ShapedLink[] = [];

  constructor(ofNodes: readonly NodeEnd[], setCuts: Network['setCuts'], bystanders: readonly NodeEnd[] = []) {
    this.setCuts = setCuts;
    this.bystanders = bystanders.map(({ name }) => name);
    const nodes = [...ofNodes, ...bystanders];
    this.#nodes = nodes;
    const machines = nodes.flatMap((node) => [node.machine, node.clients.machine]);
    this.#shapers = new Map(machines.map((machine) => [machine, shaperOn(machine, nodes)]));
  }

  async setShaping(links: readonly ShapedLink[]): Promise<void> {
    this.#shaped = links;
    const bySender = Map.groupBy(links, (link) => this.#ends(link).from.machine);
    await Promise.all([...this.#shapers].map(([machine, shaper]) => shaper.set(bySender.get(machine) ?? [])));
  }

  /**
   * Returns whether each link works, which means that a datagram reached at least one of the receiver's addresses. It
   * resolves soon after the first datagram arrives.
   */
  async probe(links: readonly Link[]): Promise<readonly boolean[]> {
    const train = probeDespite(this.#shaped);
    const works = async (link: Link): Promise<boolean> => {
      const { from, to } = this.#ends(link);
      const waitMs = train.waitMs + (from.machine === to.machine ? 0 : SLACK_MS);
      const probes = to.addresses.map((address) => this.#send(link, { ...train, waitMs }, address, 1));
      return (await Promise.all(probes)).some(({ arrivals }) => arrivals.length > 0);
    };
    return await Promise.all(links.map(works));
  }

  /**
   * Measures the delay, loss and other properties of a link. If its ends are on different machines, the send and
   * arrival times come from different clocks, so the offset between those clocks is measured first.
   */
  async measure(link: Link, train: PacketTrain): Promise<LinkMeasurement> {
    const { from, to } = this.#ends(link);
    const agents = from.machine === to.machine ? [] : [to.machine.agent, from.machine.agent];
    const [receiver, sender] = await Promise.all(agents.map(clockOffset));
    const differenceMs = receiver && sender ? receiver.ms - sender.ms : 0;
    const { sent, arrivals, corrupted } = await this.#send(link, train, to.addresses[0]);
    let [duplicated, reordered, latest] = [0, 0, -Infinity];
    const delaysMs: number[] = [];
    for (const [index = 0, first = 0, ...copies] of arrivals) {
      duplicated += copies.length;
      if (first < latest) reordered++;
      latest = Math.max(latest, first);
      delaysMs.push(first - differenceMs - (sent[index] as number));
    }
    const counts = { sent: train.count, arrived: arrivals.length, duplicated, corrupted, reordered };
    return { ...counts, delaysMs, clockErrorMs: receiver && sender && receiver.errorMs + sender.errorMs };
  }

  async holdConnection(link: Link, ms: number): Promise<'held' | 'reset' | 'silent'> {
    const { from, to } = this.#ends(link);
    const [port = ''] = await to.machine.agent.request('listen', to.name);
    const [client] = await from.machine.agent.request('connect', from.name, to.addresses[0] ?? '', port, ms);
    const waitMs = client === 'reset' ? 0 : LAST_DATA_MS;
    const [server] = await to.machine.agent.request('accept', to.name, port, waitMs);
    return client === 'reset' ? client : (server as 'held' | 'silent');
  }

  async connections(): Promise<readonly Link[]> {
    if (performance.now() >= this.#nextScanAt) await this.#scanSockets();
    const names = this.#nodes.map(({ name }) => name);
    return names
      .flatMap((from) => names.map((to) => ({ from, to })))
      .filter((link) => this.#calls.has(nameOf(link)));
  }

  async countLostReplies(links: readonly Link[]): Promise<number> {
    const senders = new Set(links.map((link) => this.#ends(link).from));
    let total = 0;
    for (const { name, machine } of senders)
      total += (await this.#shapers.get(machine)?.countLostReplies(name)) ?? 0;
    return total;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#shapers.values()].map((shaper) => shaper[Symbol.asyncDispose]()));
  }

  /**
   * Scans the nodes' sockets to find out which nodes have connected to which, and adds those links to {@link #calls}.
   * Links are never removed from that set, because a link may still be in use even though a fault has closed all its
   * connections.
   */
  async #scanSockets(): Promise<void> {
    const ends = await Promise.all(
      this.#nodes.map(async (node) => {
        const [table = ''] = await node.machine.agent.request('socket-table', node.name);
        return { ...node, sockets: parseSocketTable(decode(table).toString()) };
      }),
    );
    const known = this.#calls.size;
    for (const from of ends)
      for (const to of ends)
        if (from !== to && hasCalled(from, to)) this.#calls.add(nameOf({ from: from.name, to: to.name }));
    if (known > 0 && this.#calls.size === known) this.#nextScanAt = performance.now() + RESCAN_MS;
  }

  /**
   * Sends a series of datagrams over a link. Returns when each datagram was sent, which of them arrived, and when they
   * arrived.
   */
  async #send(link: Link, { count, intervalMs, bytes, waitMs }: PacketTrain, address = '', enough = count) {
    const { from, to } = this.#ends(link);
    const [sender, receiver] = [from.machine.agent, to.machine.agent];
    const label = `${this.#id}-${++this.#trains}`;
    const [port4 = '', port6 = ''] = await receiver.request('expect', to.name, label);
    const port = isIPv6Host(address) ? port6 : port4;
    const sending = sender.request('send', from.name, address, port, label, count, intervalMs, bytes);
    // If only some of the datagrams need to arrive, `sending` is not awaited below. Keep it from causing an unhandled
    // rejection.
    sending.catch(() => {});
    const [sent, [corrupted, ...received]] = await Promise.all([
      enough < count ? [] : sending,
      receiver.request('received', label, enough, count * intervalMs + waitMs),
    ]);
    const arrivals = received.map((entry) => entry.split(':').map(Number));
    return { sent: sent.map(Number), arrivals, corrupted: Number(corrupted) };
  }

  #ends({ from, to }: Link): { readonly from: Endpoint; readonly to: Endpoint } {
    return { from: endOf(this.#nodes, from, to), to: endOf(this.#nodes, to, from) };
  }
}

/** Creates the object that shapes all links whose sender is on the given machine. */
const shaperOn = (machine: Endpoint['machine'], nodes: readonly NodeEnd[]): ShapedLinks =>
  new ShapedLinks({
    start: async () => {
      const shaper = await machine.startHelper('the shaper', ['shaper']);
      for (const port of new Set(nodes.flatMap(({ exempt }) => exempt?.port ?? [])))
        await shaper.agent.request('exempt-port', port);
      return shaper;
    },
    namespacePath: async (name) => (await machine.agent.request('namespace-path', name))[0] ?? '',
    hosts: (to, from) => endOf(nodes, to, from).addresses,
  });

/**
 * Returns the parameters for a link probe that succeeds even if the link is slow or lossy. The probe waits longer than
 * the longest delay on any shaped link. It also sends enough datagrams, up to 100, that the chance of losing them all
 * is only one in a million.
 */
function probeDespite(shaped: readonly ShapedLink[]): PacketTrain {
  const longest = Math.max(0, ...shaped.map(({ delayMs = 0, jitterMs = 0 }) => delayMs + jitterMs));
  const queued = shaped.some(({ bytesPerSecond }) => bytesPerSecond !== undefined) ? 500 : 0;
  const lossiest = Math.max(0, ...shaped.map(({ loss = 0, corrupt = 0 }) => 1 - (1 - loss) * (1 - corrupt)));
  const tries = Math.min(100, Math.ceil(Math.log(1e-6) / Math.log(lossiest)));
  return { ...PROBE, count: Math.max(PROBE.count, tries), waitMs: longest + queued };
}

/**
 * Measures how far an agent's monotonic clock is ahead of this process's clock. The error is at most half of the
 * shortest round trip.
 */
async function clockOffset(agent: Agent): Promise<{ readonly ms: number; readonly errorMs: number }> {
  let [fastest, ahead] = [Infinity, 0];
  for (let i = 0; i < READINGS; i++) {
    const before = performance.now();
    const [, monotonic = '0'] = await agent.request('times');
    const after = performance.now();
    if (after - before > fastest) continue;
    [fastest, ahead] = [after - before, Number(monotonic) / 1e6 - (before + after) / 2];
  }
  return { ms: ahead, errorMs: fastest / 2 };
}
