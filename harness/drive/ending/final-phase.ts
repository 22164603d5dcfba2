import type { Operations } from 'knossos-js';
import type { Random } from '../../random.ts';
import type { Phase } from '../../record/plan.ts';
import { modelsOf } from '../../record/plan-models.ts';
import type { Node } from '../../runtime.ts';
import { aftermathOf } from '../../support/error-kinds.ts';
import { hasFinalPhase, type Invocation, type OperationGenerator, type Source } from '../../workload.ts';
import { DefaultFinal } from './default-final.ts';
import type { Load } from '../load/load.ts';
import type { NodeMonitor } from '../watch/node-monitor.ts';
import { attemptTimeoutMs, extendedWhileBusy, isOverloaded } from '../start/ready.ts';
import type { DriveRequest } from '../request.ts';
import { messageOf } from '../timeout.ts';
import { UnreadKeys } from './unread-keys.ts';

/** How long a deposed leader may take to step down. Redis Sentinel needs up to 20 s. */
const stepDownSeconds = 30;
const leaderPollMs = 250;
/** The driver gives up on the final reads if it goes this long without successfully reading a new key. */
const patienceSeconds = 20;
/** The length of one round of final reads. After each round, the clients switch to other nodes. */
const roundSeconds = 5;
/** The most reads in one round. Handing out a read takes longer the more reads the round has. */
const readsPerRound = 20_000;
const pauseMs = 500;

const SHARDS_HINT =
  "There were fewer leaders at the start. If the number of leaders is allowed to grow, give the system `limits: { leaders: 'any' }`";

export interface FinalPhaseRequest extends DriveRequest {
  readonly load: Load;
  readonly monitor: NodeMonitor;
  /** The nodes that clients connect to. */
  readonly nodes: readonly Node[];
}

/**
 * Runs the final phase, which ensures that a run can pass only if it has observed the system's final state. There are
 * five steps:
 *
 * 1. If there are more leaders than at the start, wait until the extra leaders have stepped down.
 * 2. Run the workload's final operations, or the operations of {@link DefaultFinal} if the workload has none.
 * 3. Retry the reads that no node has served, trying one node after another, and read any keys that were omitted.
 * 4. If the leader changed during the run, read the keys that the new leader has not served itself. These reads use new
 *    clients, because the old clients may still be talking to the former leader. If there are several leaders, each new
 *    leader is queried, but it may reject keys that belong to the others.
 * 5. Repeat each read that has ended with an error at the same node, until it succeeds or no fault explains the error.
 *
 * The judge can determine from the history whether a key was never read. Problems that can be detected only by querying
 * the leaders are recorded as a check that has no result.
 */
export class FinalPhase {
  readonly #request: FinalPhaseRequest;
  readonly #keys: UnreadKeys;
  readonly #default: DefaultFinal | undefined;
  /** The name of the leader, if all clients have been reconnected to it for the final reads. */
  #clientsAt: string | undefined;
  /**
   * The number of reads that succeeded at the initial leader, minus the number that failed there. A negative value
   * suggests that only replicas serve reads in this system.
   */
  #readsAtLeader = 0;

  constructor(request: FinalPhaseRequest) {
    this.#request = request;
    this.#keys = new UnreadKeys(
      request.workload.reads,
      (node) => node === this.#clientsAt || request.load.usedOthersSince[node] === undefined,
    );
    const { workload } = request;
    if (!workload.final && hasFinalPhase(workload)) this.#default = new DefaultFinal(workload.reads);
  }

  /** Wraps the generator of the main phase, in order to keep track of the keys that it writes. */
  followMain(source: OperationGenerator<Operations>): OperationGenerator<Operations> {
    const { monitor, workload } = this.#request;
    const atLeader = new Set<number>();
    return {
      next: (turn) => {
        const next = source.next(turn);
        if (typeof next !== 'string' && monitor.isFirstLeader(turn.node) && workload.reads.includes(next.f))
          atLeader.add(turn.process);
        else atLeader.delete(turn.process);
        return next;
      },
      observe: (event) => {
        source.observe?.(event);
        if (event.type === 'invoke') {
          this.#keys.invoked(event);
          this.#default?.invoked(event);
        } else if (atLeader.delete(event.process)) this.#readsAtLeader += event.type === 'ok' ? 1 : -1;
      },
    };
  }

  /**
   * Returns the workload's final operations (step 2 of the final phase). `main` is the workload's generator for the
   * main phase.
   */
  source(random: Random, main?: OperationGenerator<Operations>): Source<Operations> | undefined {
    const { workload, plan } = this.#request;
    const own = workload.final?.(plan.workload.options, random, main, modelsOf(plan, workload));
    return own ?? (main && this.#default?.source(main));
  }

  /**
   * Waits until any extra leaders have stepped down (step 1 of the final phase). All faults must already be healed, and
   * all nodes must be ready.
   */
  async untilLeadersStepDown(): Promise<void> {
    const { system, monitor, recorder, time, traits, signal, log } = this.#request;
    const limit = system.limits?.leaders;
    const most = limit ?? Math.max(1, monitor.firstLeaders.length);
    if (most === 'any') return;
    const since = time.now();
    for (let isFirst = true; ; isFirst = false) {
      const leaders = await this.#leaders();
      if (leaders.length <= most || signal.aborted) return;
      const names = new Intl.ListFormat('en-GB').format(leaders);
      const seconds = Math.round(
        extendedWhileBusy(Math.max(stepDownSeconds, 2 * (system.electionSeconds ?? 0)), time),
      );
      if (time.now() - since >= seconds * 1e9) {
        const what = `${names} are still leaders at the same time after ${seconds} s without a fault`;
        if (limit === undefined || isOverloaded(time))
          return this.#giveUp(
            `${what}, so it is unclear whose data will survive${most > 1 ? `. ${SHARDS_HINT}` : ''}`,
          );
        const details = { check: 'limits of the system', kind: 'leaders in the end' };
        return void recorder.annotate('violation', `${what}, and the system’s limit is ${limit}`, {
          details,
        });
      }
      const goal = most === 1 ? 'only one is left' : `only ${most} are left`;
      if (isFirst && !traits.hasVirtualTime)
        log({ progress: `${names} are leaders at the same time. Waiting up to ${seconds} s until ${goal}.` });
      await time.sleep(leaderPollMs, signal).catch(() => {});
    }
  }

  /** Runs the final operations, and then reads any keys that are still unread (steps 2 to 5 of the final phase). */
  async run(phase: Phase, source: OperationGenerator<Operations>): Promise<void> {
    const { plan, load, time, signal } = this.#request;
    const began = time.now();
    const deadline = began + (phase.seconds ?? patienceSeconds) * 1e9;
    await load.run(phase, this.#keys.follow(source), signal);
    // Do not retry any reads if the workload checks user-defined properties. Such a workload repeats its own checks,
    // and the user's commands must not run twice.
    if (plan.requires.limits?.evictions || plan.requires.hasProperties) return;
    await this.#untilAllAreRead(phase, deadline);
    for (const leader of await this.#newLeadersAmongSeveral()) {
      const reads = this.#neededReads(leader.name);
      if (reads.length === 0 || signal.aborted) continue;
      this.#clientsAt = leader.name;
      load.replaceClients(() => leader);
      await load.run(phase, this.#keys.follow(untilAnswered(reads)), signal);
    }
    if (plan.faults.length > 0) await this.#untilErrorsStop(phase, began);
  }

  /**
   * Reveals a node that can no longer read some keys, although the other nodes can (step 5 of the final phase).
   *
   * @param began the time at which the phase began, in nanoseconds
   */
  async #untilErrorsStop(phase: Phase, began: number): Promise<void> {
    const { system, load, nodes, time, signal } = this.#request;
    const end = began + aftermathOf(system.electionSeconds);
    this.#clientsAt = undefined;
    for (let isLast = false; !isLast && !signal.aborted;) {
      const failing = nodes.filter(({ name }) => this.#keys.erred.get(name)?.size);
      if (failing.length === 0) return;
      await time.sleep(pauseMs, signal).catch(() => {});
      isLast = time.now() > end;
      for (const node of failing) {
        const reads = [...(this.#keys.erred.get(node.name)?.values() ?? [])];
        load.replaceClients(() => node);
        await load.run({ ...phase, seconds: roundSeconds }, this.#keys.follow(untilAnswered(reads)), signal);
      }
    }
  }

  /**
   * Retries the outstanding reads in rounds, until every key has been read.
   *
   * @param deadline the time at which to give up, in nanoseconds. It is extended whenever another key is read
   * successfully.
   */
  async #untilAllAreRead(phase: Phase, deadline: number): Promise<void> {
    const { plan, load, nodes, time, signal } = this.#request;
    let isStalled = false;
    for (let round = 0; !signal.aborted; round++) {
      const leader = await this.#newLeader();
      const { answers } = this.#keys;
      const unanswered = this.#neededReads();
      const atLeader = leader ? this.#neededReads(leader.name) : [];
      if (unanswered.length + atLeader.length === 0) return;
      if (round > 1 && time.now() >= deadline) {
        if (leader && unanswered.length === 0) this.#giveUpOn(leader, atLeader);
        return;
      }
      const target = round % 2 === 0 || unanswered.length === 0 ? leader : undefined;
      // If there are fewer clients than nodes, each round starts at a different node, so that all nodes are eventually
      // tried.
      const first = (leader ? Math.floor(round / 2) : round) * plan.clients;
      this.#clientsAt = target?.name;
      load.replaceClients((i) => target ?? (nodes[(first + i) % nodes.length] as Node));
      // The reads may have timed out only because they ran concurrently.
      const reads = untilAnswered(
        (target ? atLeader : unanswered).slice(0, readsPerRound),
        isStalled ? 1 : Infinity,
      );
      await load.run({ ...phase, seconds: roundSeconds }, this.#keys.follow(reads), signal);
      isStalled = this.#keys.answers === answers;
      if (isStalled) await time.sleep(pauseMs, signal).catch(() => {});
      else deadline = Math.max(deadline, time.now() + patienceSeconds * 1e9);
    }
  }

  #neededReads(node?: string): readonly Invocation<Operations>[] {
    return this.#keys.reads(node).filter(({ f }) => !this.#request.load.leftOut.has(f));
  }

  /** Returns the names of the current leaders, or an empty list if the workload stores nothing. */
  async #leaders(): Promise<readonly string[]> {
    const { monitor, cluster, workload, signal, log } = this.#request;
    if (workload.storesNothing !== undefined) return [];
    const leaders = await monitor.leaders(signal, cluster.nodes, attemptTimeoutMs).catch((error: unknown) => {
      log({ message: 'no node reported a leader', error: messageOf(error) });
      return [];
    });
    return [...new Set(leaders.map(({ node }) => node))];
  }

  /**
   * Returns the new leader, so that the final reads can be sent to it. Returns undefined if the leader has not changed
   * during the run, if there is not exactly one leader, or if the system does not allow reads at its leader.
   */
  async #newLeader(): Promise<Node | undefined> {
    const { monitor, nodes } = this.#request;
    if (this.#hasSeveralLeaders || !monitor.hasLeaderChanged || this.#readsAtLeader < 0) return undefined;
    const [leader, other] = await this.#leaders();
    return other === undefined ? nodes.find(({ name }) => name === leader) : undefined;
  }

  /** Whether the system may have multiple leaders, one per shard. */
  get #hasSeveralLeaders(): boolean {
    const { system, monitor } = this.#request;
    const most = system.limits?.leaders ?? monitor.firstLeaders.length;
    return most === 'any' || most > 1;
  }

  /** In a system with several leaders, returns the current leaders that were not leaders at the start of the run. */
  async #newLeadersAmongSeveral(): Promise<readonly Node[]> {
    const { monitor, nodes } = this.#request;
    if (!this.#hasSeveralLeaders) return [];
    const leaders = await this.#leaders();
    return nodes.filter(({ name }) => leaders.includes(name) && !monitor.firstLeaders.includes(name));
  }

  #giveUpOn({ name }: Node, reads: readonly Invocation<Operations>[]): void {
    const keys = reads.length === 1 ? '1 key' : `${reads.length} keys`;
    this.#giveUp(
      `${name} is the leader at the end but did not serve any read of ${keys}, so lost data would go unnoticed`,
    );
  }

  #giveUp(reason: string): void {
    this.#request.recorder.annotate('checked', 'end state', { details: { reason, isSuspicious: true } });
  }
}

/**
 * Returns a generator that distributes the given reads over all processes. A failed read goes to the back of the queue,
 * and is retried only at a different node. Otherwise, a node that fails quickly would receive most of the reads, and
 * the healthy nodes would receive few.
 *
 * @param perNode how many reads each node may have in progress
 */
function untilAnswered(
  reads: readonly Invocation<Operations>[],
  perNode = Infinity,
): OperationGenerator<Operations> {
  type Attempt = { readonly read: Invocation<Operations>; readonly triedAt: Set<string> };
  const waiting = new Set<Attempt>(reads.map((read) => ({ read, triedAt: new Set() })));
  const underWay = new Map<number, Attempt & { readonly node: string }>();
  return {
    next({ process, node }) {
      const attempt = waiting.values().find(({ triedAt }) => !triedAt.has(node));
      if (attempt === undefined)
        return underWay.values().some(({ triedAt }) => !triedAt.has(node)) ? 'wait' : 'done';
      if ([...underWay.values()].filter((one) => one.node === node).length >= perNode) return 'wait';
      waiting.delete(attempt);
      attempt.triedAt.add(node);
      underWay.set(process, { ...attempt, node });
      return attempt.read;
    },
    observe({ process, type }) {
      const attempt = underWay.get(process);
      if (attempt === undefined || type === 'invoke') return;
      underWay.delete(process);
      if (type !== 'ok') waiting.add(attempt);
    },
  };
}
