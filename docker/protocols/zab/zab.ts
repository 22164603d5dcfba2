import {
  NotApplied,
  type Host,
  type ProtocolNode,
  type Protocol,
  type Timer,
  stateMachineClient,
  type StateMachineOperations,
  type Command,
  type StateMachine,
  withRules,
  withTimeout,
} from 'labrys/kit';
import { isBug, type Bug } from './bugs.ts';
import { Epochs } from './epochs.ts';
import { History } from './history.ts';
import { Leadership } from './leadership.ts';
import {
  isMoreRecent,
  isSame,
  voteOf,
  type AckEpoch,
  type LookReply,
  type ObservedEvent,
  type Role,
  type Session,
  type Vote,
  type ZabMessages,
} from './messages.ts';
import { Replica } from './replica.ts';
import { zabRules } from './rules.ts';

/**
 * A follower looks for a new leader if it hears nothing from its leader for this long, plus random jitter of up to 50%.
 */
const LEADER_TIMEOUT_MS = 200;
/**
 * The minimum interval between `look` messages during an election. A random delay of up to the same length is added.
 */
const LOOK_INTERVAL_MS = 30;
const LOOK_TIMEOUT_MS = 100;
/** The timeout for a client's operation. If an operation takes longer, its outcome is unknown. */
const OPERATION_MS = 1_000;

/** Implements Zab, ZooKeeper’s atomic broadcast protocol (Junqueira, Reed & Serafini, DSN 2011). */
const zab: Protocol<ZabMessages, StateMachineOperations> = ({ bug, options }) =>
  observedZab(() => {})({ bug, options });
export default withRules(zab, zabRules);

/**
 * Returns the Zab protocol with an observer, which is notified of everything that each server broadcasts and delivers.
 */
export function observedZab(
  observe: (node: string, event: ObservedEvent) => void,
): Protocol<ZabMessages, StateMachineOperations> {
  return ({ bug, options }) => {
    if (bug !== undefined && !isBug(bug)) throw new Error(`zab has no bug ${bug}`);
    const reads = options['reads'] ?? 'sync';
    if (reads !== 'local' && reads !== 'sync')
      throw new Error(`zab: reads should be local or sync, but is ${reads}`);
    return (host) =>
      new Zab(host, { bug, syncsReads: reads === 'sync', observe: (event) => observe(host.id, event) });
  };
}

interface Settings {
  readonly bug: Bug | undefined;
  /** Whether each read is preceded by a sync, which makes reads linearizable. */
  readonly syncsReads: boolean;
  readonly observe: (event: ObservedEvent) => void;
}

interface FollowerSession extends Session {
  readonly leader: string;
}

class Zab implements ProtocolNode<ZabMessages, StateMachineOperations> {
  readonly #host: Host<ZabMessages>;
  readonly #settings: Settings;
  readonly #history: History;
  readonly #epochs: Epochs;
  readonly #replica: Replica;
  #role: Role = 'looking';
  #leadership: Leadership | undefined;
  /** The leader that this server is connected to. It is cleared when the connection is lost. */
  #leader: string | undefined;
  #session: FollowerSession | undefined;
  /** Whether the epoch is established, so that clients can be served. */
  #serving = false;
  /** Callbacks to run when {@link #serving} becomes true. */
  #servingWaiters: (() => void)[] = [];
  /**
   * The timer that fires if the leader stops sending messages. During an election, it starts the next round instead.
   */
  #timer: Timer | undefined;

  constructor(host: Host<ZabMessages>, settings: Settings) {
    const { disk, id } = host;
    const { bug, observe } = settings;
    this.#host = host;
    this.#settings = settings;
    this.#history = new History(disk, bug, host.logEnds);
    this.#epochs = new Epochs(disk, bug);
    const boot = 1 + (disk.get<number>('boots') ?? 0);
    disk.set('boots', boot);
    this.#replica = new Replica(this.#history, { node: id, boot }, (event) => {
      if (event.what === 'delivered')
        host.applied(event.txn.zxid.join('.'), {
          ...event.txn,
          result: event.result,
          applied: this.#replica.stateMachine.applied,
        });
      observe(event);
    });
    this.#replica.stateMachine.publishTo(host.stores);
  }

  async start(): Promise<void> {
    await this.#host.disk.sync();
    this.#host.reached('accepted epoch', this.#epochs.accepted);
    this.#host.reached('current epoch', this.#epochs.current);
    this.#look();
  }

  readonly client = stateMachineClient({
    now: () => this.#host.clock.wall(),
    serves: () => (this.#settings.syncsReads ? this.#host.serves() : () => {}),
    state: () => this.#replica.stateMachine,
    propose: async (command) => {
      await this.#waitUntilServing();
      return this.#request(command);
    },
    stateForRead: () => this.#stateForRead(),
  });

  readonly peer: ProtocolNode<ZabMessages, StateMachineOperations>['peer'] = {
    look: (): LookReply => ({ role: this.#role, vote: this.#vote() }),

    follow: ({ acceptedEpoch }, from) => {
      if (!this.#leadership) throw new NotApplied(`${this.#host.id} is not the leader`);
      this.#leadership.follow(from, acceptedEpoch);
      return true as const;
    },

    newEpoch: async ({ epoch, number }, from): Promise<AckEpoch> => {
      const previous = this.#session;
      const isLate = previous !== undefined && previous.epoch === epoch && previous.number >= number;
      if (from !== this.#leader || isLate || epoch < this.#epochs.accepted)
        throw new NotApplied(`${this.#host.id} does not take part in epoch ${epoch}`);
      const promised = epoch > this.#epochs.accepted;
      if (promised) this.#epochs.accept(epoch);
      const session = { leader: from, epoch, number };
      this.#session = session;
      this.#serving = false;
      this.#resetLeaderTimeout();
      const { current: currentEpoch } = this.#epochs;
      const history = { base: this.#history.base, txns: this.#history.txns };
      await this.#sync(session);
      this.#host.reached('accepted epoch', epoch);
      return { promised, currentEpoch, history };
    },

    newLeader: async ({ sync, ...message }, from) => {
      const session = this.#checkSession(message, from);
      if (this.#settings.bug === 'epoch-before-history') {
        this.#epochs.begin(message.epoch);
        await this.#sync(session);
      }
      this.#history.adopt(sync);
      this.#replica.adoptBase();
      this.#epochs.begin(message.epoch);
      if (this.#settings.bug !== 'acks-before-history') await this.#sync(session);
      this.#host.reached('current epoch', message.epoch);
      return true as const;
    },

    upToDate: ({ commit, ...message }, from) => {
      this.#checkSession(message, from);
      if (this.#replica.deliver(commit)) this.#serve();
      else this.#look();
      return true as const;
    },

    propose: async ({ previous, txn, ...message }, from) => {
      const session = this.#checkSession(message, from);
      // A server must store an epoch's initial history before it accepts any proposals from that epoch. Otherwise, it
      // would still report its old epoch in an election, and so would understate how recent its history is.
      const hasGap = !isSame(previous, this.#history.last) || this.#epochs.current !== message.epoch;
      if (hasGap && this.#settings.bug !== 'accepts-old-epoch' && this.#settings.bug !== 'ignores-gaps') {
        this.#look();
        throw new NotApplied(`transactions before ${txn.zxid.join()} are missing`);
      }
      this.#history.append(txn);
      if (this.#settings.bug === 'delivers-proposals' && this.#serving) this.#replica.deliver(txn.zxid);
      if (this.#settings.bug !== 'ack-before-log') await this.#sync(session);
      return true as const;
    },

    commit: ({ commit, ...message }, from) => {
      this.#checkSession(message, from);
      if (this.#serving && !this.#replica.deliver(commit)) this.#look();
      return true as const;
    },

    delivered: () => {
      if (!this.#leadership) throw new NotApplied(`${this.#host.id} is not the leader`);
      return this.#replica.delivered;
    },

    request: (request) => {
      if (!this.#leadership) throw new NotApplied(`${this.#host.id} is not the leader`);
      this.#leadership.propose(request);
      return true as const;
    },
  };

  /** Sends a command to the leader. Resolves with the command's result once this server has delivered it. */
  async #request(command: Command): Promise<unknown> {
    const request = { command, origin: this.#replica.nextRequestId() };
    const result = this.#replica.waitForResult(request.origin);
    if (this.#leadership) this.#leadership.propose(request);
    else await this.#host.call(this.#leader as string, 'request', request, OPERATION_MS);
    return withTimeout(this.#host.clock, OPERATION_MS, 'the delivery', result);
  }

  /**
   * Returns the state from which to serve a read. A local read uses the current state. A synced read first commits a
   * no-op, which ensures that this server has delivered everything that was committed earlier.
   */
  async #stateForRead(): Promise<StateMachine> {
    if (this.#settings.bug !== 'serves-before-synced') await this.#waitUntilServing();
    if (this.#settings.syncsReads) await this.#syncWithLeader();
    return this.#replica.stateMachine;
  }

  async #syncWithLeader(): Promise<void> {
    if (this.#settings.bug !== 'sync-trusts-lead') return void (await this.#request({ f: 'nothing' }));
    if (this.#leadership) return;
    const commit = await this.#host.call(this.#leader as string, 'delivered', null, OPERATION_MS);
    await withTimeout(
      this.#host.clock,
      OPERATION_MS,
      'the delivery',
      this.#replica.waitUntilDelivered(commit),
    );
  }

  async #waitUntilServing(): Promise<void> {
    if (this.#serving) return;
    const established = new Promise<void>((wake) => this.#servingWaiters.push(wake));
    await withTimeout(this.#host.clock, OPERATION_MS, 'the election', established).catch(() => {});
    if (!this.#serving) throw new NotApplied(`${this.#host.id} has no leader`);
  }

  /** Returns the current session with the leader, or throws if the message does not belong to that session. */
  #checkSession({ epoch, number }: Session, from: string): FollowerSession {
    const session = this.#session;
    const isCurrent = session?.leader === from && session.epoch === epoch && session.number === number;
    const accepted = this.#settings.bug === 'accepts-old-epoch' ? epoch <= (session?.epoch ?? 0) : isCurrent;
    if (!session || !accepted)
      throw new NotApplied(`${this.#host.id} is not in this session of epoch ${epoch}`);
    this.#resetLeaderTimeout();
    return session;
  }

  /** Makes all changes durable. Throws if the session has ended in the meantime, so that nothing is acknowledged. */
  async #sync(session: FollowerSession): Promise<void> {
    await this.#host.disk.sync();
    if (this.#session !== session) throw new NotApplied(`${this.#host.id} has left this session`);
  }

  #vote(): Vote {
    return voteOf({ currentEpoch: this.#epochs.current, history: this.#history });
  }

  #resetLeaderTimeout(): void {
    this.#timer?.cancel();
    const ms = LEADER_TIMEOUT_MS * (1 + this.#host.random.fraction() / 2);
    this.#timer = this.#host.clock.after(ms, () => this.#look());
  }

  /** Enters phase 0, the leader election. */
  #look(): void {
    this.#leadership?.end();
    this.#leadership = undefined;
    this.#leader = undefined;
    this.#session = undefined;
    this.#serving = false;
    this.#replica.failRequests();
    this.#become('looking');
    this.#askForLeader();
  }

  /**
   * Queries all servers for their roles and votes, and follows the current leader if there is one. If there is none but
   * a quorum is looking for a leader, the server with the most recent history becomes the leader.
   */
  #askForLeader(): void {
    const { id, peers, clock, random } = this.#host;
    const looking: Candidate[] = [{ id, vote: this.#vote() }];
    this.#timer?.cancel();
    const timer = clock.after(LOOK_INTERVAL_MS * (1 + random.fraction()), () => {
      const hasQuorum = looking.length > peers.length - looking.length + 1;
      const best = looking.reduce((a, b) => (isBetterCandidate(b, a) ? b : a));
      if (!hasQuorum) this.#askForLeader();
      else if (best.id === id) this.#lead();
      else this.#follow(best.id);
    });
    this.#timer = timer;
    for (const peer of peers)
      this.#host.call(peer, 'look', null, LOOK_TIMEOUT_MS).then(
        ({ role, vote }) => {
          if (this.#timer !== timer) return;
          if (role === 'leading') this.#follow(peer);
          else if (role === 'looking') looking.push({ id: peer, vote });
        },
        () => {},
      );
  }

  #follow(leader: string): void {
    this.#leader = leader;
    this.#become('following');
    this.#resetLeaderTimeout();
    this.#host.call(leader, 'follow', { acceptedEpoch: this.#epochs.accepted }, LOOK_TIMEOUT_MS).catch(() => {
      // The other server is not the leader, or has not become the leader yet.
      if (this.#leader === leader && !this.#session) this.#look();
    });
  }

  #lead(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#become('leading');
    this.#leadership = new Leadership({
      host: this.#host,
      history: this.#history,
      epochs: this.#epochs,
      replica: this.#replica,
      bug: this.#settings.bug,
      observe: this.#settings.observe,
      onEstablished: () => this.#serve(),
      stepDown: () => this.#look(),
    });
  }

  #become(role: Role): void {
    this.#role = role;
    this.#host.report({ role });
  }

  /** Starts serving clients once the epoch is established, and reports the role `leader` or `follower`. */
  #serve(): void {
    this.#serving = true;
    for (const wake of this.#servingWaiters.splice(0)) wake();
    const isLeader = this.#role === 'leading';
    const leader = isLeader ? this.#host.id : this.#leader;
    this.#host.report({
      role: isLeader ? 'leader' : 'follower',
      term: this.#epochs.current,
      leader,
    });
  }
}

interface Candidate {
  readonly id: string;
  readonly vote: Vote;
}

/** Returns whether `a` has a more recent history than `b`. Ties are broken in favor of the higher server name. */
function isBetterCandidate(a: Candidate, b: Candidate): boolean {
  if (isMoreRecent(a.vote, b.vote)) return true;
  return !isMoreRecent(b.vote, a.vote) && a.id > b.id;
}
