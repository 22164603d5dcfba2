import { majorityOf } from '../../harness/quorum.ts';
import { logUniform } from '../../harness/random.ts';
import type { Node } from '../../harness/runtime.ts';
import { orGiveUp, type ScenarioCluster, type Undo } from './scenario-cluster.ts';

/** The time between two bursts of operations. */
const BURST_GAP_MS = 40;
/** The time between a burst and the fault that interrupts its operations. */
const IN_FLIGHT_MS = [1, 40] as const;
/** The range of a fault's duration. The longer faults outlast the typical timeouts for requests between nodes. */
const FAULT_MS = [150, 1500] as const;
/** How long the clients are limited to reads, so that no write replaces a damaged value before it has been read. */
const READ_MS = 80;
/** How long to wait for the system to resume its work after a crash, with and without an election. */
const RESUME_MS = { withElection: 3000, otherwise: 1000 } as const;
/** How many times in a row the nodes have to recover while disk reads are failing. */
const FAILED_RECOVERIES = 3;
/** The time it takes for clients to learn that a process has closed its connections. */
const CLOSE_MS = 5;
/**
 * The probabilities of the random choices in a drill:
 *
 * - `bareMajority`: a minority is kept down.
 * - `slowReturn`: the nodes restart one by one and with slow disks, so that requests arrive during their recovery.
 * - `atLeader`: a fault at a single node hits the leader.
 * - `quiet`: during a fault at a single node, the clients only read, and so observe what becomes of the interrupted
 *   writes. Otherwise, new writes compete with the interrupted ones.
 */
const SHARES = { bareMajority: 0.85, slowReturn: 0.25, atLeader: 0.7, quiet: 0.4 } as const;

/**
 * The steps of a drill, which is a scenario that injects a fault and then exposes the damage.
 *
 * A fault at a random time rarely reveals a storage bug in a replicated system. The node still has the lost value in
 * memory, the other nodes have their own copies, and a new write soon replaces the value. A drill removes all three
 * obstacles. First, it restarts all nodes after the fault. Second, it usually keeps one minority down before the
 * restart and a different one afterward, so that only one running node has the latest writes. Third, it makes the
 * clients read before they write again.
 *
 * Dispose of the drill before the scenario ends, because nodes may still be starting.
 */
export class Drill {
  readonly #cluster: ScenarioCluster;
  /** Maps each node that is being kept down to the function that resumes its clients. */
  readonly #absent = new Map<Node, () => void>();
  /** The nodes whose absence caused the system to stop working. They are not kept down again. */
  readonly #needed = new Set<Node>();
  /**
   * The restarts in progress. They run in the background, because a node may need the others in order to become ready.
   */
  readonly #starting = new Map<Node, Promise<unknown>>();

  constructor(cluster: ScenarioCluster) {
    this.#cluster = cluster;
  }

  /** The nodes that are not being kept down. */
  get present(): readonly Node[] {
    return this.#cluster.nodes.filter((node) => !this.#absent.has(node));
  }

  /** Returns a random duration for a fault. */
  faultMs(): number {
    return logUniform(...FAULT_MS, this.#cluster.random);
  }

  /** Sends bursts of operations. If a node performs an unusual disk operation, stops early and returns that node. */
  async bursts(count: number): Promise<Node | undefined> {
    for (let sent = 0; sent < count; sent++) {
      this.#cluster.burst();
      const node = await this.#cluster.next('unusual', BURST_GAP_MS, 'write');
      if (node) return node;
    }
    return undefined;
  }

  /** Sends a burst of operations, and resolves while they are probably still in flight. */
  async startOperations(): Promise<void> {
    this.#cluster.burst();
    await this.#cluster.sleep(logUniform(...IN_FLIGHT_MS, this.#cluster.random));
  }

  /** Makes the clients read, beginning with the most recently written key at every node. */
  async read(): Promise<void> {
    const { clients, nodes } = this.#cluster;
    const allowWrites = clients.readOnly(nodes);
    // Pause the clients and resume them at once, because resuming makes them read the most recently written keys.
    clients.pause(this.present)();
    this.#cluster.burst();
    await this.#cluster.sleep(READ_MS);
    allowWrites();
  }

  /**
   * With high probability, kills a minority of the nodes, unless a minority is already down. Then waits until the
   * remaining nodes acknowledge a write.
   */
  async useBareMajority(): Promise<void> {
    if (this.#absent.size === 0) {
      await this.startOperations();
      this.#chooseAbsent([]);
      await this.#cluster.kill(...this.#absent.keys());
    }
    if (!(await this.#acknowledgesWrite())) await this.#giveUpAbsences();
  }

  /** Restarts the minority that was kept down, if there is one, and waits until a write is acknowledged. */
  async useAllNodes(): Promise<void> {
    await this.#bringBack();
    await this.#acknowledgesWrite();
  }

  /** Crashes all nodes during or just after unusual disk activity, such as a compaction, on the node `suspect`. */
  async interrupt(suspect: Node): Promise<void> {
    const cluster = this.#cluster;
    cluster.burst();
    const resumeClients = cluster.clients.pause(cluster.nodes);
    if (this.#happens(0.5)) await cluster.sleep(this.faultMs() / 2);
    else while (this.#happens(0.7)) await cluster.next('any', 10, cluster.random.pick(['write', 'sync']));
    await this.crash({ suspect });
    resumeClients();
    await this.restartAndRead();
  }

  /**
   * Kills the nodes that are not being kept down, cuts their power, and chooses the next minority to keep down. The
   * processes die first, so that their clients learn of the crash and are free to read afterward. After a sudden power
   * failure, the clients would be blocked until their operations timed out.
   *
   * @param suspect a node that must not be kept down, because its data is the most likely to be damaged
   */
  async crash({ suspect, keepsPower }: { suspect?: Node; keepsPower?: true } = {}): Promise<void> {
    const cluster = this.#cluster;
    const { present } = this;
    if (cluster.tolerated.has('disk')) {
      await Promise.all(present.map((node) => cluster.crash(node, 'kill')));
      await cluster.time.sleep(CLOSE_MS);
      if (!keepsPower) await Promise.all(present.map((node) => cluster.crash(node)));
    } else await cluster.kill(...present);
    this.#chooseAbsent([...this.#endAbsences(), suspect]);
  }

  /**
   * Crashes the nodes several times, and each time starts them while disk reads are failing. The repetition makes it
   * likely that each of a node's files is hit. The caller must call {@link crash} afterward, because programs may have
   * exited. For the same reason, this method does not throw if the scenario is aborted.
   */
  async failRecoveries(): Promise<void> {
    const cluster = this.#cluster;
    const allowWrites = cluster.clients.readOnly(cluster.nodes);
    for (let left = FAILED_RECOVERIES; left > 0; left--) {
      await this.crash();
      const ms = this.faultMs() / 8;
      await Promise.all(this.present.map((node) => cluster.failRecovery(node, ms).catch(orGiveUp)));
      if (!(await this.read().then(() => true, orGiveUp))) break;
    }
    allowWrites();
  }

  /** Starts the nodes after a {@link crash}, except for the minority that is kept down, and reads. */
  async restartAndRead(): Promise<void> {
    const cluster = this.#cluster;
    const { clients, nodes, random } = cluster;
    const [allowWrites, resumeClients] = [clients.readOnly(nodes), clients.pause(nodes)];
    if (this.#happens(SHARES.slowReturn)) {
      resumeClients();
      for (const node of random.shuffle(this.present)) {
        const ms = this.faultMs() / 8;
        this.#start(node);
        await Promise.all([cluster.stallSyncs([node], 2 * ms), cluster.sleep(ms).then(() => this.read())]);
      }
    } else for (const node of this.present) this.#start(node);
    const isReady = () => this.#starting.size === 0 || undefined;
    if (!(await cluster.until('the restart', isReady, this.#resumeMs).catch(orGiveUp)))
      await this.#giveUpAbsences();
    await this.#leader(this.#resumeMs);
    resumeClients();
    await this.read();
    allowWrites();
  }

  /** Injects a fault at one node, preferably the leader, and reads at all nodes before and after healing it. */
  async disturb(begin: (node: Node) => Promise<Undo>): Promise<void> {
    const cluster = this.#cluster;
    const leader = await this.#leader(0);
    const node = leader && this.#happens(SHARES.atLeader) ? leader : cluster.random.pick(cluster.nodes);
    await this.startOperations();
    const heal = await begin(node);
    const isQuiet = this.#happens(SHARES.quiet);
    const allowWrites = cluster.clients.readOnly(isQuiet ? cluster.nodes : []);
    const ms = this.faultMs();
    for (let left = isQuiet ? 0 : 3; left > 0; left--) {
      cluster.burst();
      await cluster.sleep(ms / 3);
    }
    if (isQuiet) await cluster.sleep(ms);
    else if (node === leader) await this.#acknowledgesWrite();
    await this.read();
    await heal();
    await this.read();
    allowWrites();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Start all dead nodes at once, because each may be waiting for the others.
    for (const node of this.#cluster.nodes)
      if (!this.#starting.has(node) && (await node.state()) === 'dead') this.#start(node);
    await Promise.all(this.#starting.values());
  }

  get #resumeMs(): number {
    return this.#cluster.hasElections ? RESUME_MS.withElection : RESUME_MS.otherwise;
  }

  #happens(share: number): boolean {
    return this.#cluster.random.fraction() < share;
  }

  async #leader(withinMs: number): Promise<Node | undefined> {
    const cluster = this.#cluster;
    return cluster.hasElections ? cluster.leader(undefined, withinMs).catch(orGiveUp) : undefined;
  }

  async #acknowledgesWrite(): Promise<boolean | undefined> {
    this.#cluster.burst();
    return this.#cluster.writes(1, this.#resumeMs).then(() => true, orGiveUp);
  }

  /**
   * With high probability, chooses a minority to keep down, and pauses its clients. The `spared` nodes are not chosen.
   */
  #chooseAbsent(spared: readonly (Node | undefined)[]): void {
    const { nodes, random, clients } = this.#cluster;
    if (!this.#happens(SHARES.bareMajority)) return;
    const candidates = random
      .shuffle(nodes)
      .filter((node) => !spared.includes(node) && !this.#needed.has(node));
    for (const node of candidates.slice(0, nodes.length - majorityOf(nodes.length)))
      this.#absent.set(node, clients.pause([node]));
  }

  /** Stops keeping the minority down, and returns its nodes, which still have to be started. */
  #endAbsences(): readonly Node[] {
    const nodes = [...this.#absent.keys()];
    for (const resumeClients of this.#absent.values()) resumeClients();
    this.#absent.clear();
    return nodes;
  }

  async #giveUpAbsences(): Promise<void> {
    for (const node of this.#absent.keys()) this.#needed.add(node);
    await this.#bringBack();
  }

  async #bringBack(): Promise<void> {
    for (const node of this.#endAbsences()) this.#start(node);
    await Promise.all(this.#starting.values());
  }

  /** Starts a node in the background. If the node fails to start, another attempt is made when the scenario ends. */
  #start(node: Node): void {
    const started = Promise.allSettled([this.#cluster.restart(node)]).then(() => this.#starting.delete(node));
    this.#starting.set(node, started);
  }
}
