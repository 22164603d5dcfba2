import { NotApplied, type Host, type StateMachine } from 'labrys/kit';
import type { Bug } from './bugs.ts';
import type { Epochs } from './epochs.ts';
import { syncFor, type History } from './history.ts';
import {
  isLater,
  isMoreRecent,
  isSame,
  voteOf,
  type AckEpoch,
  type ObservedEvent,
  type Request,
  type Session,
  type ZabMessages,
  type Zxid,
} from './messages.ts';
import { transactionFor } from './primary.ts';
import type { Replica } from './replica.ts';

const HEARTBEAT_MS = 50;
const CALL_MS = 300;
/** A prospective leader that has no quorum after this time gives up. */
const DISCOVERY_TIMEOUT_MS = 400;
/**
 * A leader that had no contact with a quorum for this time steps down. Another may lead before; safety does
 * not depend on it.
 */
const QUORUM_TIMEOUT_MS = 1_000;

/** What a {@link Leadership} uses of its server. */
export interface LeadershipContext {
  readonly host: Host<ZabMessages>;
  readonly history: History;
  readonly epochs: Epochs;
  readonly replica: Replica;
  readonly bug: Bug | undefined;
  readonly observe: (event: ObservedEvent) => void;
  /** Called when a quorum has the initial history of the epoch. */
  onEstablished(epoch: number): void;
  /** Called when the leader has no quorum. */
  stepDown(): void;
}

interface Follower {
  readonly id: string;
  /** The {@link Session.number} of its session. */
  readonly number: number;
  readonly acceptedEpoch: number;
  /** From `synchronisation` on it receives proposals. */
  phase: 'discovery' | 'synchronisation' | 'broadcast';
  /** Its durable history ends here. Undefined until it has the initial history. */
  acked: Zxid | undefined;
}

/**
 * The work of a leader, from its candidacy on. It chooses a new epoch (discovery), takes over the most recent
 * history of a quorum and sends it to all followers (synchronisation), and then proposes transactions
 * (broadcast).
 */
export class Leadership {
  readonly #context: LeadershipContext;
  readonly #quorum: number;
  readonly #followers = new Map<string, Follower>();
  readonly #epochAcks: AckEpoch[] = [];
  /** When each server last replied, including dropped followers. */
  readonly #lastReplyAt = new Map<string, number>();
  readonly #startedAt: number;
  readonly #epochChosen = Promise.withResolvers<void>();
  readonly #historyChosen = Promise.withResolvers<void>();
  readonly #established = Promise.withResolvers<void>();
  #epoch: number | undefined;
  #sessions = 0;
  #counter = 0;
  /** The leader’s own durable history ends here. */
  #ownAcked: Zxid | undefined;
  /** The state after all proposals, committed or not. Defined once the leader may propose. */
  #proposedState: StateMachine | undefined;
  #ended = false;

  constructor(context: LeadershipContext) {
    const { host } = context;
    this.#context = context;
    this.#quorum = Math.floor((host.peers.length + 1) / 2) + 1;
    this.#startedAt = host.clock.monotonic();
    host.clock.after(HEARTBEAT_MS, () => this.#heartbeat());
    void this.#chooseEpoch();
  }

  end(): void {
    this.#ended = true;
  }

  /** Handle CEPOCH: a follower connects. */
  follow(id: string, acceptedEpoch: number): void {
    if (this.#epoch !== undefined && acceptedEpoch > this.#epoch) {
      // It has promised a later epoch, so it can only join a leader with a still later one.
      this.#context.stepDown();
      throw new NotApplied(`epoch ${acceptedEpoch} has been promised already`);
    }
    const follower: Follower = {
      id,
      number: ++this.#sessions,
      acceptedEpoch,
      phase: 'discovery',
      acked: undefined,
    };
    this.#followers.set(id, follower);
    void this.#synchronise(follower);
    void this.#chooseEpoch();
  }

  /** Execute a request, and propose its transaction. */
  propose(request: Request): void {
    if (!this.#proposedState || this.#epoch === undefined)
      throw new NotApplied('the leader is not established yet');
    const { history, host, bug } = this.#context;
    const previous = history.last;
    const txn = transactionFor(request, [this.#epoch, ++this.#counter], this.#proposedState);
    this.#context.observe({ what: 'broadcast', txn });
    history.append(txn);
    for (const follower of this.#followers.values())
      if (follower.phase !== 'discovery')
        void this.#call(follower, 'propose', { previous, txn }).then((acked) => {
          if (acked) this.#onAck(follower, txn.zxid);
        });
    const onDurable = (): void => {
      this.#ownAcked = txn.zxid;
      this.#commit();
    };
    if (bug === 'ack-before-log') onDurable();
    else void host.disk.sync().then(onDurable);
  }

  /** Discovery: choose an epoch that is later than all that a quorum has promised. */
  async #chooseEpoch(): Promise<void> {
    const { epochs, host, history } = this.#context;
    if (this.#epoch !== undefined || this.#followers.size + 1 < this.#quorum) return;
    const accepted = [...this.#followers.values()].map(({ acceptedEpoch }) => acceptedEpoch);
    this.#epoch = 1 + Math.max(epochs.accepted, ...accepted);
    epochs.accept(this.#epoch);
    await host.disk.sync();
    this.#epochChosen.resolve();
    this.#onAckEpoch({ promised: true, currentEpoch: epochs.current, history });
  }

  /** Go through all phases with one follower. */
  async #synchronise(follower: Follower): Promise<void> {
    await this.#epochChosen.promise;
    const ack = await this.#call(follower, 'newEpoch', {});
    if (!ack) return;
    this.#onAckEpoch(ack);
    await this.#historyChosen.promise;
    if (!this.#isConnected(follower)) return;
    const { history, replica } = this.#context;
    const { last } = history;
    follower.phase = 'synchronisation';
    if (!(await this.#call(follower, 'newLeader', { sync: syncFor(ack.history, history) }))) return;
    this.#onAck(follower, last);
    await this.#established.promise;
    follower.phase = 'broadcast';
    await this.#call(follower, 'upToDate', { commit: replica.delivered });
  }

  /**
   * Handle ACK-E. The most recent history of a quorum contains all committed transactions, and becomes the
   * initial history of the epoch.
   */
  #onAckEpoch(ack: AckEpoch): void {
    const counts = ack.promised || this.#context.bug === 'counts-promises-twice';
    if (this.#ended || !counts || this.#epochAcks.push(ack) !== this.#quorum) return;
    const { epochs, history, host, replica } = this.#context;
    host.decided(`the leader of epoch ${this.#epoch}`, host.id);
    const best = this.#epochAcks.reduce((a, b) => (isMoreRecent(voteOf(b), voteOf(a)) ? b : a));
    if (best.history !== history) history.adopt(syncFor(history, best.history));
    replica.adoptBase();
    epochs.begin(this.#epoch as number);
    const { last } = history;
    this.#historyChosen.resolve();
    void host.disk.sync().then(() => {
      this.#ownAcked = last;
      this.#establish();
    });
  }

  /** Handle ACK-LD and ACK. */
  #onAck(follower: Follower, upTo: Zxid): void {
    if (!this.#isConnected(follower)) return;
    if (!follower.acked || isLater(upTo, follower.acked)) follower.acked = upTo;
    this.#establish();
    this.#commit();
  }

  /** The end of synchronisation: the initial history is committed when a quorum has it. */
  #establish(): void {
    const needed = this.#context.bug === 'begins-early' ? 1 : this.#quorum;
    if (this.#ended || this.#proposedState || this.#ackedZxids().length < needed) return;
    const { history, replica, onEstablished } = this.#context;
    replica.deliver(history.last);
    this.#proposedState = replica.copyState();
    this.#established.resolve();
    onEstablished(this.#epoch as number);
  }

  /** Commit the transactions that a quorum has acknowledged. */
  #commit(): void {
    if (this.#ended || !this.#proposedState) return;
    const { replica, bug } = this.#context;
    const needed = bug === 'minority-commits' ? this.#quorum - 1 : this.#quorum;
    const commit = this.#ackedZxids()[needed - 1];
    if (!commit || !isLater(commit, replica.delivered)) return;
    replica.deliver(commit);
    this.#sendCommit();
  }

  /** The ends of all durable histories, the latest first. */
  #ackedZxids(): Zxid[] {
    const followers = [...this.#followers.values()].map(({ acked }) => acked);
    return [this.#ownAcked, ...followers]
      .filter((zxid) => zxid !== undefined)
      .toSorted((a, b) => (isSame(a, b) ? 0 : isLater(a, b) ? -1 : 1));
  }

  #sendCommit(): void {
    const commit = this.#context.replica.delivered;
    for (const follower of this.#followers.values())
      if (follower.phase !== 'discovery') void this.#call(follower, 'commit', { commit });
  }

  #heartbeat(): void {
    if (this.#ended) return;
    const { host, stepDown } = this.#context;
    const now = host.clock.monotonic();
    const connected = [...this.#lastReplyAt.values()].filter((at) => now - at < QUORUM_TIMEOUT_MS).length;
    const hasQuorum = this.#proposedState
      ? connected + 1 >= this.#quorum
      : now - this.#startedAt < DISCOVERY_TIMEOUT_MS;
    if (!hasQuorum) return stepDown();
    this.#sendCommit();
    host.clock.after(HEARTBEAT_MS, () => this.#heartbeat());
  }

  /**
   * Call a follower. If it fails, the follower is dropped and has to connect again; the result is undefined.
   */
  async #call<N extends 'newEpoch' | 'newLeader' | 'upToDate' | 'propose' | 'commit'>(
    follower: Follower,
    name: N,
    body: Omit<ZabMessages[N]['in'], keyof Session>,
  ): Promise<ZabMessages[N]['out'] | undefined> {
    const { host } = this.#context;
    const session: Session = { epoch: this.#epoch as number, number: follower.number };
    try {
      const reply = await host.call(
        follower.id,
        name,
        { ...session, ...body } as ZabMessages[N]['in'],
        CALL_MS,
      );
      this.#lastReplyAt.set(follower.id, host.clock.monotonic());
      return reply;
    } catch {
      const staysConnected = this.#context.bug === 'ignores-gaps' && follower.phase === 'broadcast';
      if (this.#isConnected(follower) && !staysConnected) this.#followers.delete(follower.id);
      return undefined;
    }
  }

  #isConnected(follower: Follower): boolean {
    return !this.#ended && this.#followers.get(follower.id) === follower;
  }
}
