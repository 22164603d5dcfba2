import { NotApplied } from 'labrys/kit';
import { isVoter, nextConfiguration, serverOf, votersOf } from './configuration.ts';
import { Follower } from './follower.ts';
import type { LeadershipContext } from './leadership-context.ts';
import type { Entry, MembershipChange } from './messages.ts';

/** A quarter of the election timeout, so that one lost heartbeat does not cause an election. */
const HEARTBEAT_MS = 50;
const TIMEOUT_NOW_MS = 300;
/** A leadership transfer that takes longer is aborted. */
const TRANSFER_TIMEOUT_MS = 400;
/**
 * A newcomer has caught up when a round took less than this: the remaining entries take less than an
 * election.
 */
const CATCH_UP_MS = 200;

/** The work of a leader during one term: it replicates the log and decides which entries are committed. */
export class Leadership {
  readonly term: number;
  /**
   * The first entry of the term. When it is applied, the state machine contains everything committed before.
   */
  readonly firstIndex: number;
  /** Incremented by each {@link confirmLeadership}. */
  round = 0;
  readonly #context: LeadershipContext;
  /** The other servers of the latest configuration in the log, committed or not. */
  #followers: readonly Follower[] = [];
  #voters: readonly Follower[] = [];
  /** False if the latest configuration removes the leader. */
  #isVoter = true;
  /** When the term began, or when the last attempt to transfer the leadership failed. */
  #startedAt: number;
  /** The last entry that is durable on the leader itself. */
  #ownMatchIndex = 0;
  #ended = false;
  #transfer: { readonly target: Follower; readonly startedAt: number; timeoutNowSent: boolean } | undefined;
  #confirmations: {
    readonly round: number;
    readonly resolve: () => void;
    readonly reject: (error: Error) => void;
  }[] = [];

  constructor(term: number, context: LeadershipContext) {
    this.term = term;
    this.#context = context;
    this.#startedAt = context.host.clock.monotonic();
    this.#updateFollowers();
    this.firstIndex = this.propose({ f: 'nothing' });
    this.#heartbeat();
  }

  end(): void {
    this.#ended = true;
    for (const { reject } of this.#confirmations.splice(0)) reject(new NotApplied('the leader was deposed'));
  }

  /** Append a command to the log, and start to replicate it. Returns its index. */
  propose(command: Entry['command']): number {
    const { log, host, bug } = this.#context;
    const index = log.append({ term: this.term, command });
    if (command.f === 'configure') this.#updateFollowers();
    const onDurable = (): void => {
      if (this.#ended) return;
      this.#ownMatchIndex = Math.max(this.#ownMatchIndex, index);
      this.#advanceCommitIndex();
    };
    if (bug === 'ack-before-sync') onDurable();
    else void host.disk.sync().then(onDurable);
    this.#replicateToAll();
    return index;
  }

  /**
   * Resolves when a majority has answered a message that was sent after this call: this node is still the
   * leader.
   */
  confirmLeadership(): Promise<void> {
    if (this.#ended) return Promise.reject(new NotApplied('the leader was deposed'));
    const round = ++this.round;
    return new Promise((resolve, reject) => {
      this.#confirmations.push({ round, resolve, reject });
      this.#resolveConfirmations();
      this.#replicateToAll();
    });
  }

  /** Whether a majority has answered during the last `ms` milliseconds. */
  hadQuorumWithin(ms: number): boolean {
    const now = this.#context.host.clock.monotonic();
    return now - this.#reachedByMajority(now, ({ lastReply }) => lastReply.at) < ms;
  }

  /**
   * Append a new configuration to the log. Returns its index, or undefined if the node has the requested role
   * already.
   *
   * Only one change may be uncommitted, and an entry of the current term must be committed first. Otherwise
   * two consecutive leaders could each change a different configuration, and have majorities that do not
   * overlap (Ongaro 2015, “bug in single-server membership changes”).
   */
  changeMembership({ node, to }: MembershipChange): number | undefined {
    const { log, bug } = this.#context;
    const { index, configuration } = log.latestConfiguration;
    const commitIndex = this.#context.commitIndex();
    if (commitIndex < this.firstIndex && bug !== 'early-change')
      throw new NotApplied('no entry of the current term is committed yet');
    if (commitIndex < index && bug !== 'overlapping-changes')
      throw new NotApplied('the last membership change is not committed yet');
    const role = serverOf(configuration, node)?.role ?? 'out';
    if (role === to || (role === 'voter' && to === 'newcomer')) return undefined;
    const next = nextConfiguration(configuration, node, to);
    if (votersOf(next).length === 0) throw new NotApplied(`${node} is the only voter`);
    return this.propose({ f: 'configure', configuration: next });
  }

  /** The server that the leadership is being transferred to. Meanwhile the leader accepts no commands. */
  get transferTarget(): string | undefined {
    return this.#transfer?.target.server.node;
  }

  /**
   * Leadership transfer (Ongaro’s thesis, §3.10): accept no more commands, wait until the target has the
   * whole log, and send it TimeoutNow. If no new leader follows within an election timeout, continue as
   * before.
   */
  #transferLeadership(): void {
    const { host, transferMs, slowdown, log } = this.#context;
    const now = host.clock.monotonic();
    if (transferMs === 0 || now - this.#startedAt < transferMs) return;
    if (!this.#transfer) {
      const target = this.#mostAdvancedVoter();
      if (target) this.#transfer = { target, startedAt: now, timeoutNowSent: false };
    } else if (now - this.#transfer.startedAt > TRANSFER_TIMEOUT_MS * slowdown) {
      this.#transfer = undefined;
      this.#startedAt = now;
    }
    if (!this.#transfer || this.#transfer.timeoutNowSent) return;
    if (this.#transfer.target.matchIndex < log.lastIndex) return;
    this.#transfer.timeoutNowSent = true;
    this.#sendTimeoutNow(this.#transfer.target);
  }

  #mostAdvancedVoter(): Follower | undefined {
    return this.#voters.toSorted((a, b) => b.matchIndex - a.matchIndex)[0];
  }

  #sendTimeoutNow(target: Follower | undefined): void {
    const { term } = this;
    const { host, slowdown } = this.#context;
    if (target)
      host.call(target.server.node, 'timeoutNow', { term }, TIMEOUT_NOW_MS * slowdown).catch(() => {});
  }

  #heartbeat(): void {
    if (this.#ended) return;
    this.#transferLeadership();
    this.#replicateToAll();
    const { host, slowdown } = this.#context;
    host.clock.after(HEARTBEAT_MS * slowdown, () => this.#heartbeat());
  }

  #replicateToAll(): void {
    for (const follower of this.#followers) follower.replicate();
  }

  /** Use the latest configuration in the log. Servers that were in the last one keep their state. */
  #updateFollowers(): void {
    const { host, log } = this.#context;
    const { configuration } = log.latestConfiguration;
    this.#followers = configuration.servers
      .filter(({ node }) => node !== host.id)
      .map((server) => {
        const known = this.#followers.find(
          (follower) => follower.server.node === server.node && follower.server.id === server.id,
        );
        if (!known) return new Follower(server, this.#context, this);
        known.server = server;
        return known;
      });
    this.#voters = this.#followers.filter(({ server }) => server.role === 'voter');
    this.#isVoter = isVoter(configuration, host.id);
  }

  onReply(follower: Follower, term: number): boolean {
    this.#context.observeTerm(term);
    if (this.#ended || term !== this.term) return false;
    this.#resolveConfirmations();
    this.#advanceCommitIndex();
    if (this.#ended) return false;
    this.#transferLeadership();
    // To promote a newcomer that was removed meanwhile would add it again.
    if (!this.#followers.includes(follower)) return false;
    if (follower.server.role === 'newcomer' && follower.hasCaughtUp(CATCH_UP_MS * this.#context.slowdown))
      this.#promote(follower);
    return true;
  }

  #promote({ server }: Follower): void {
    try {
      this.changeMembership({ node: server.node, to: 'voter' });
    } catch {
      // Another change is not committed yet. The next round of catching up tries again.
    }
  }

  /**
   * Commit what a majority has stored, but only if the last entry is of the current term. An older entry can
   * still be replaced by a leader that does not have it (Raft §5.4.2, figure 8).
   */
  #advanceCommitIndex(): void {
    const { log } = this.#context;
    const stored = this.#reachedByMajority(this.#ownMatchIndex, ({ matchIndex }) => matchIndex);
    if (log.termAt(stored) !== this.term && this.#context.bug !== 'counts-old-terms') return;
    this.#context.advanceCommitIndex(stored);
    if (this.#isVoter || log.latestConfiguration.index > stored) return;
    // The leader has been removed.
    this.#sendTimeoutNow(this.#mostAdvancedVoter());
    this.#context.stepDown();
  }

  #resolveConfirmations(): void {
    if (this.#confirmations.length === 0) return;
    const answered = this.#reachedByMajority(this.round, ({ lastReply }) => lastReply.round);
    while (this.#confirmations[0] && this.#confirmations[0].round <= answered)
      this.#confirmations.shift()?.resolve();
  }

  /**
   * The highest value that a majority of the voters has reached. `own` is the leader's value; it does not
   * count if the latest configuration removes the leader.
   */
  #reachedByMajority(own: number, valueOf: (follower: Follower) => number): number {
    const values = this.#voters.map(valueOf);
    if (this.#isVoter) values.push(own);
    let reached = -Infinity;
    for (const value of values) {
      let count = 0;
      for (const other of values) if (other >= value) count++;
      if (2 * count > values.length) reached = Math.max(reached, value);
    }
    return reached;
  }
}
