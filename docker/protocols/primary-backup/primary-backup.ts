import {
  NotApplied,
  type Host,
  type Key,
  type ProtocolNode,
  type Protocol,
  type Command,
  withRules,
  withTimeout,
} from 'labrys/kit';
import { isBug, type Bug } from './bugs.ts';
import type { BackupMessages, BackupOperations, Position, UpdateReply, View } from './messages.ts';
import { Primary } from './primary.ts';
import { ReplicatedState } from './replicated-state.ts';
import { backupRules } from './rules.ts';
import { ViewService } from './view-service.ts';

const PING_MS = 100;
/**
 * The duration of the primary's lease. After responding to a ping, the view service does not appoint another primary
 * for this long. The lease is shorter than the view service's `DEAD_MS`.
 */
const LEASE_MS = 450;
/** The timeout for a client's operation. If an operation takes longer, its outcome is unknown. */
const OPERATION_MS = 1_000;

interface Mode {
  /** Whether a write waits for the backups. */
  readonly synchronous: boolean;
  /** Whether the primary relies on a lease to serve reads, instead of contacting the backups. */
  readonly leased: boolean;
  readonly bug: Bug | undefined;
}

/**
 * Implements primary-backup replication (Alsberg & Day 1976; Budhiraja, Marzullo, Schneider & Toueg 1993) with a view
 * service, as in MIT’s course 6.824. The first node is the view service, and the other nodes are the primary and its
 * backups.
 */
const primaryBackup: Protocol<BackupMessages, BackupOperations> = ({ bug, options }) => {
  if (bug !== undefined && !isBug(bug)) throw new Error(`primary-backup has no bug ${bug}`);
  const synchronous = options['replication'] !== 'async';
  return (host) => {
    const [first] = [host.id, ...host.peers].toSorted();
    const mode = { synchronous, leased: !synchronous || options['reads'] === 'lease', bug };
    return host.id === first ? viewServiceNode(host, bug) : new Replica(host, first as string, mode);
  };
};
export default withRules(primaryBackup, backupRules);

/** Creates the node that runs the view service. It stores no client data, and redirects clients to the primary. */
function viewServiceNode(
  host: Host<BackupMessages>,
  bug: Bug | undefined,
): ProtocolNode<BackupMessages, BackupOperations> {
  const service = new ViewService(host.disk, host.clock, host.peers.toSorted(), bug);
  const redirect = (): never => {
    throw new NotApplied('the view service stores no data', service.view?.primary);
  };
  return {
    start: () => host.report({ role: 'view service' }),
    peer: {
      ping: (ping, from) => service.ping(from, ping),
      update: redirect,
      install: redirect,
    },
    client: { read: redirect, write: redirect, cas: redirect, add: redirect, 'set.read': redirect },
  };
}

/** A node that acts as either the primary or a backup, depending on what the view service decides. */
class Replica implements ProtocolNode<BackupMessages, BackupOperations> {
  readonly #host: Host<BackupMessages>;
  readonly #viewService: string;
  readonly #mode: Mode;
  readonly #state: ReplicatedState;
  readonly #boot: number;
  /** The primary's state, which is defined only while this node is the primary. */
  #primary: Primary | undefined;
  #view: View | undefined;
  /** The number of the latest view that this node knows of. It rejects updates from earlier views. */
  #fence: number;
  #leaseUntil = -Infinity;

  constructor(host: Host<BackupMessages>, viewService: string, mode: Mode) {
    this.#host = host;
    this.#viewService = viewService;
    this.#mode = mode;
    this.#state = new ReplicatedState(host);
    this.#fence = mode.bug === 'forgets-fence' ? 0 : (host.disk.get<number>('fence') ?? 0);
    this.#boot = (host.disk.get<number>('boot') ?? 0) + 1;
  }

  async start(): Promise<void> {
    this.#host.disk.set('boot', this.#boot);
    this.#host.report({ role: 'backup' });
    await this.#host.disk.sync();
    this.#reportProgress(this.#fence, this.#state.position);
    this.#pingPeriodically();
  }

  readonly peer = {
    ping: (): never => {
      throw new NotApplied('only the first node is the view service');
    },

    update: async (update: BackupMessages['update']['in']): Promise<UpdateReply> => {
      const { view, epoch, after, commands } = update;
      const fenced = this.#checkFence(view);
      if (fenced) return fenced;
      const { position } = this.#state;
      const applyAll = this.#mode.bug === 'no-fencing' && view < this.#fence;
      if (!applyAll && (epoch !== position.epoch || after > position.length)) return { is: 'gap' };
      for (const command of commands.slice(applyAll ? 0 : position.length - after))
        this.#state.apply(command);
      return this.#confirm(view, applyAll ? after + commands.length : this.#state.position.length);
    },

    install: async (install: BackupMessages['install']['in']): Promise<UpdateReply> => {
      const { view, epoch, length, state } = install;
      const fenced = this.#checkFence(view);
      if (fenced) return fenced;
      const { position } = this.#state;
      const comparable = position.epoch === epoch || this.#mode.bug === 'compares-lengths';
      const keepsOwnState = position.epoch > epoch || (comparable && position.length >= length);
      if (!keepsOwnState) this.#state.replace({ epoch, length, state });
      return this.#confirm(view, length);
    },
  };

  readonly client = {
    read: (_: void, key: Key) => this.#read(key, () => this.#state.stateMachine.read(key)),
    'set.read': (_: void, key: Key) => this.#read(key, () => this.#state.stateMachine.elements(key)),
    write: async (value: number, key: Key) => {
      if (typeof value !== 'number') throw new NotApplied('write takes a number');
      await this.#execute({ f: 'write', key, value });
    },
    add: async (value: number, key: Key) => {
      if (typeof value !== 'number') throw new NotApplied('add takes a number');
      await this.#execute({ f: 'add', key, value });
    },
    cas: async (value: readonly [from: number, to: number], key: Key) => {
      if (!Array.isArray(value) || value.length !== 2) throw new NotApplied('cas takes [from, to]');
      return (await this.#execute({ f: 'cas', key, value })) as boolean;
    },
  };

  async #execute(command: Command): Promise<unknown> {
    const answered = this.#serves();
    const primary = this.#requirePrimary();
    const result = primary.execute(command);
    const { length } = this.#state.position;
    if (!this.#mode.synchronous || this.#mode.bug === 'answers-before-backups') await this.#host.disk.sync();
    else await withTimeout(this.#host.clock, OPERATION_MS, 'the replication', primary.replicated());
    answered(length);
    return result;
  }

  /**
   * Tells the protocol kit that an operation has begun, so that it can check linearizability (see {@link Host.serves}).
   * Returns the function to call when the operation completes. With asynchronous replication the check is skipped,
   * because a new primary may be missing writes that its predecessor acknowledged.
   */
  #serves(): (length: number) => void {
    return this.#mode.synchronous ? this.#host.serves() : () => {};
  }

  async #read<T>(key: Key, read: () => T): Promise<T> {
    const { synchronous, leased, bug } = this.#mode;
    const answered = this.#serves();
    const primary = this.#requirePrimary();
    const { length } = this.#state.position;
    const value = read();
    // A value that a client has read must not be lost, so the write that produced it must be replicated first.
    if (!synchronous || bug === 'stale-read') await this.#host.disk.sync();
    else
      await withTimeout(
        this.#host.clock,
        OPERATION_MS,
        'the replication',
        leased ? primary.replicatedKey(key) : primary.replicated(),
      );
    // Report to the linearizability check how many commands this read has seen, but only if the read waited for all of
    // them to be replicated. A read under a lease waits only for the writes to its own key.
    if (!leased) answered(length);
    return value;
  }

  #requirePrimary(): Primary {
    const primary = this.#primary;
    if (!primary) throw new NotApplied(`${this.#host.id} is not the primary`, this.#view?.primary);
    if (this.#mode.leased && this.#host.clock.monotonic() >= this.#leaseUntil)
      throw new NotApplied('the lease of the primary has expired');
    return primary;
  }

  /** Returns a rejection if a message comes from an earlier view. Otherwise, records its view as the latest one. */
  #checkFence(view: number): UpdateReply | undefined {
    if (view < this.#fence && this.#mode.bug !== 'no-fencing') return { is: 'fenced', view: this.#fence };
    if (view > this.#fence) this.#raiseFence(view);
    return undefined;
  }

  async #confirm(view: number, length: number): Promise<UpdateReply> {
    const { position } = this.#state;
    if (this.#mode.bug !== 'ack-before-sync') await this.#host.disk.sync();
    // The view may have changed during the sync.
    const fenced = this.#checkFence(view);
    if (!fenced) this.#reportProgress(view, position);
    return fenced ?? { is: 'done', length };
  }

  /**
   * Reports this node's progress, so that the protocol kit can check that the node never returns to an earlier view or
   * loses commands that it has acknowledged.
   */
  #reportProgress(view: number, { epoch, length }: Position): void {
    this.#host.reached('view', view);
    this.#host.reached('state', [epoch, length]);
  }

  #raiseFence(view: number): void {
    this.#fence = view;
    this.#host.disk.set('fence', view);
    if (this.#primary && this.#view && view > this.#view.number) this.#stepDown();
  }

  #stepDown(): void {
    this.#primary?.end();
    this.#primary = undefined;
    this.#host.report({ role: 'backup' });
  }

  #pingPeriodically(): void {
    void this.#ping();
    this.#host.clock.after(PING_MS, () => this.#pingPeriodically());
  }

  async #ping(): Promise<void> {
    const sentAt = this.#host.clock.monotonic();
    const primary = this.#primary;
    const ping = {
      boot: this.#boot,
      acknowledges: primary?.acknowledgedView() ?? 0,
      position: this.#state.position,
      silent: primary?.silentBackups() ?? [],
    };
    const view = await this.#host
      .call(this.#viewService, 'ping', ping, LEASE_MS)
      .catch((): undefined => undefined);
    if (!view || view.number < Math.max(this.#view?.number ?? 0, this.#fence)) return;
    if (view.number > (this.#view?.number ?? 0)) this.#enterView(view);
    if (this.#primary && view.primary === this.#host.id)
      this.#leaseUntil = Math.max(this.#leaseUntil, sentAt + LEASE_MS);
  }

  #enterView(view: View): void {
    const { primary: primaryId, boot, epoch, number } = view;
    const isSameBoot = boot === this.#boot || this.#mode.bug === 'ignores-restarts';
    const isPrimary = primaryId === this.#host.id && isSameBoot;
    const previous = this.#primary;
    this.#view = view;
    this.#raiseFence(Math.max(number, this.#fence));
    if (!isPrimary || previous?.epoch !== epoch) previous?.end();
    if (!isPrimary) this.#primary = undefined;
    else if (previous?.epoch === epoch) previous.changeView(view);
    else
      this.#primary = new Primary(this.#host, this.#state, view, {
        bug: this.#mode.bug,
        onLaterView: () => void this.#ping(),
      });
    const role = isPrimary ? 'leader' : view.backups.includes(this.#host.id) ? 'backup' : 'idle';
    this.#host.report({ role, term: number, leader: primaryId });
  }
}
