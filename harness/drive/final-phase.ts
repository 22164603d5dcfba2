import type { Operations } from 'knossos-js';
import type { Phase } from '../record/plan.ts';
import type { Node } from '../runtime.ts';
import type { Invocation, OperationGenerator } from '../workload.ts';
import type { Load } from './load.ts';
import type { NodeMonitor } from './node-monitor.ts';
import { attemptTimeoutMs, extendedWhileBusy } from './ready.ts';
import type { DriveRequest } from './request.ts';
import { messageOf } from './timeout.ts';
import { UnreadKeys } from './unread-keys.ts';

/** How long a deposed leader may take to step down. Redis Sentinel needs up to 20 s. */
const stepDownSeconds = 30;
const leaderPollMs = 250;
/** The final reads are given up if no further key has been answered for this long. */
const patienceSeconds = 20;
/** After this time, the clients turn to other nodes. */
const roundSeconds = 5;
const pauseMs = 500;

export interface FinalPhaseRequest extends DriveRequest {
  readonly load: Load;
  readonly monitor: NodeMonitor;
  /** The nodes to which clients connect. */
  readonly nodes: readonly Node[];
}

/**
 * Runs the final phase, so that a pass has seen the state in which the system ends.
 *
 * 1. If the system began with one leader and now has several, wait until only one is left.
 * 2. Run the workload's final operations.
 * 3. Repeat the reads of keys that no node has answered, at one node after the other, and read the keys that were left out.
 * 4. If the leader has changed during the run, read the keys that the new one has not answered itself. New clients do that, because
 *    the old ones may still use the former leader.
 *
 * The judge sees in the history whether a key remains unanswered. What only the leaders show is recorded as a check without a result.
 */
export class FinalPhase {
  readonly #request: FinalPhaseRequest;
  readonly #keys: UnreadKeys;
  /** The node at which all clients were opened anew, because it leads. */
  #clientsAt: string | undefined;
  /** Successful reads at the first leader, less the failed ones. Some systems leave reads to their replicas. */
  #readsAtLeader = 0;

  constructor(request: FinalPhaseRequest) {
    this.#request = request;
    this.#keys = new UnreadKeys(
      request.workload.reads,
      (node) => node === this.#clientsAt || request.load.usedOthersSince[node] === undefined,
    );
  }

  /** The same generator for the main phase, whose writes are noted. */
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
        if (event.type === 'invoke') this.#keys.invoked(event);
        else if (atLeader.delete(event.process)) this.#readsAtLeader += event.type === 'ok' ? 1 : -1;
      },
    };
  }

  /** Step 1. All faults are healed, and all nodes are ready. */
  async untilOneLeader(): Promise<void> {
    const { system, time, signal, log } = this.#request;
    const since = time.now();
    for (let isFirst = true; ; isFirst = false) {
      const leaders = await this.#leaders();
      if (leaders.length <= 1 || signal.aborted) return;
      const names = new Intl.ListFormat('en-GB').format(leaders);
      const seconds = Math.round(
        extendedWhileBusy(Math.max(stepDownSeconds, 2 * (system.electionSeconds ?? 0)), time),
      );
      if (time.now() - since >= seconds * 1e9)
        return this.#giveUp(
          `${names} still lead at the same time after ${seconds} s without a fault, so it is not known whose data will remain`,
        );
      if (isFirst && !this.#request.traits.hasVirtualTime)
        log({ progress: `${names} lead at the same time. Waiting up to ${seconds} s until only one does.` });
      await time.sleep(leaderPollMs, signal).catch(() => {});
    }
  }

  /** Steps 2 to 4. */
  async run(phase: Phase, source: OperationGenerator<Operations>): Promise<void> {
    const { plan, load, nodes, time, signal } = this.#request;
    let deadline = time.now() + (phase.seconds ?? patienceSeconds) * 1e9;
    await load.run(phase, this.#keys.follow(source), signal);
    // A workload of properties repeats its own checks, and the user's commands must not run twice.
    if (plan.requires.mayForget || plan.requires.hasProperties) return;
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
      // With fewer clients than nodes, each round reaches other nodes.
      const first = (leader ? Math.floor(round / 2) : round) * plan.clients;
      this.#clientsAt = target?.name;
      load.replaceClients((i) => target ?? (nodes[(first + i) % nodes.length] as Node));
      const reads = untilAnswered(target ? atLeader : unanswered);
      await load.run({ ...phase, seconds: roundSeconds }, this.#keys.follow(reads), signal);
      if (this.#keys.answers > answers) deadline = Math.max(deadline, time.now() + patienceSeconds * 1e9);
      else await time.sleep(pauseMs, signal).catch(() => {});
    }
  }

  #neededReads(node?: string): readonly Invocation<Operations>[] {
    return this.#keys.reads(node).filter(({ f }) => !this.#request.load.leftOut.has(f));
  }

  /** The nodes that lead now. It is empty if the system has several leaders by design, or stores nothing. */
  async #leaders(): Promise<readonly string[]> {
    const { monitor, cluster, workload, signal, log } = this.#request;
    if (monitor.beganWithSeveralLeaders || workload.storesNothing !== undefined) return [];
    const leaders = await monitor.leaders(signal, cluster.nodes, attemptTimeoutMs).catch((error: unknown) => {
      log({ message: 'no node could name the leader', error: messageOf(error) });
      return [];
    });
    return [...new Set(leaders.map(({ node }) => node))];
  }

  /** The only leader, if another node has led before, and clients can read from it. */
  async #newLeader(): Promise<Node | undefined> {
    const { monitor, nodes } = this.#request;
    if (!monitor.hasLeaderChanged || this.#readsAtLeader < 0) return undefined;
    const [leader, other] = await this.#leaders();
    return other === undefined ? nodes.find(({ name }) => name === leader) : undefined;
  }

  #giveUpOn({ name }: Node, reads: readonly Invocation<Operations>[]): void {
    const keys = reads.length === 1 ? '1 key' : `${reads.length} keys`;
    this.#giveUp(`${name} leads in the end, and answered no read of ${keys}, so lost data would not be seen`);
  }

  #giveUp(reason: string): void {
    this.#request.recorder.mark('checked', 'end state', { details: { reason } });
  }
}

/**
 * Hands out these reads to all processes. A read that has failed is handed out again after the others, but only to a process of
 * another node, so that a node that refuses at once does not take the reads from one that would answer.
 */
function untilAnswered(reads: readonly Invocation<Operations>[]): OperationGenerator<Operations> {
  type Attempt = { readonly read: Invocation<Operations>; readonly triedAt: Set<string> };
  const waiting = new Set<Attempt>(reads.map((read) => ({ read, triedAt: new Set() })));
  const underWay = new Map<number, Attempt>();
  return {
    next({ process, node }) {
      const attempt = waiting.values().find(({ triedAt }) => !triedAt.has(node));
      if (attempt === undefined)
        return underWay.values().some(({ triedAt }) => !triedAt.has(node)) ? 'wait' : 'done';
      waiting.delete(attempt);
      attempt.triedAt.add(node);
      underWay.set(process, attempt);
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
