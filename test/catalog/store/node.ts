/**
 * A node of the reference store. The first node is the primary, which executes all writes and keeps the log on its
 * disk. The other nodes are backups, which forward writes to the primary and fetch its latest entries before they serve
 * a read from their own copy. The store is therefore strictly serializable unless a mistake or a variant is enabled.
 * This file implements the mistakes that affect writes and replication.
 */
import { NotApplied, type Host, type Key, type Protocol, type ProtocolSession } from 'labrys/kit';
import { Mistakes, type MistakeSettings, type Timing, type Variant } from './mistakes.ts';
import { OPERATIONS, type Operation } from './operations.ts';
import { Copy, DAMAGED, Transaction, type Change, type Entry } from './storage.ts';

/** A request from a client to the store. */
interface Call {
  readonly workload: string;
  readonly f: string;
  readonly key: Key;
  readonly input: unknown;
  readonly token: unknown;
  /** The node to which the client sent the request. */
  readonly node: string;
}

interface Answer {
  readonly output: unknown;
  readonly token: unknown;
}

type Messages = {
  forward: { in: Call; out: Answer };
  entriesAfter: { in: number; out: readonly Entry[] };
};

/** The error message that tells a client to discard its session token. */
export const TOKEN_REFUSED = 'the token is no longer valid';

/**
 * The duration of temporary mistakes such as `stale`, and the delay before mistakes such as `undo` take effect. It is
 * also how far the backups lag in the `drops-token` variant.
 */
const DELAY_MS = 300;
const SLOW_LAG_MS = 3000;
const SLOW_ORDER_MS = 30_000;
const LATE_REPLY_MS = 4000;
/**
 * The number of log entries that must exist before the mistake `split` turns a backup into a second primary. If the two
 * primaries had never shared any data, they would be indistinguishable from two separate, correct queues.
 */
const MIN_ENTRIES_AT_SPLIT = 10;
const ENTRIES_AT_STALL = 10;

const protocol: Protocol<Messages> = ({ options }) => {
  const settings: MistakeSettings = {
    mistakes: (options['mistakes'] ?? '').split(','),
    timing: options['timing'] as Timing,
    loadMs: Number(options['loadMs']),
  };
  return (host) => {
    const node = new StoreNode(host, settings, options['variant'] as Variant);
    const methods = Object.entries(OPERATIONS).flatMap(([workload, operations]) =>
      Object.keys(operations).map((f) => [
        `${workload}.${f}`,
        (input: unknown, key: Key, session: ProtocolSession) =>
          node.serve({ workload, f, key, input, token: session.token, node: host.id }, session),
      ]),
    );
    return {
      start: () => node.start(),
      peer: { forward: (call) => node.answerAsPrimary(call), entriesAfter: (at) => node.entriesAfter(at) },
      client: Object.fromEntries(methods),
    };
  };
};

export default protocol;

class StoreNode {
  readonly #host: Host<Messages>;
  readonly #variant: Variant;
  readonly #mistakes: Mistakes;
  readonly #nodes: readonly string[];
  readonly #primary: string;
  /** The last node. Mistakes that affect a single backup always occur on this node. */
  readonly #lastNode: string;
  /** The wall-clock time at which the run began. */
  readonly #began: number;
  readonly #copy: Copy;
  /** The separate copy of the data that this backup uses while it acts as a second primary. */
  #splitCopy: Copy | undefined;

  constructor(host: Host<Messages>, settings: MistakeSettings, variant: Variant) {
    const { disk, clock, id, peers } = host;
    this.#host = host;
    this.#variant = variant;
    this.#nodes = [id, ...peers].toSorted();
    this.#primary = this.#nodes[0] as string;
    this.#lastNode = this.#nodes.at(-1) as string;
    const starts = disk.list<number>('starts');
    const restarts = starts.items.length;
    starts.push(clock.wall());
    this.#began = starts.items[0] as number;
    this.#mistakes = new Mistakes(settings, () => this.#now, restarts);
    const log = disk.list<Entry>('log');
    if (restarts > 0 && this.#mistakes.occurs('forget')) {
      log.truncate(0);
      host.log('starting with no data');
    }
    this.#copy = new Copy(log.items);
  }

  get #now(): number {
    return this.#host.clock.wall() - this.#began;
  }

  /** Starts the node. As in many simple systems, a backup reports no role until it acts as a primary. */
  async start(): Promise<void> {
    if (this.#host.id === this.#primary) this.#host.report({ role: 'leader' });
    await this.#host.disk.sync();
  }

  /** Serves a request from a client. */
  async serve(call: Call, session: ProtocolSession): Promise<unknown> {
    const { clock, random } = this.#host;
    const operation = operationOf(call);
    this.#refuseAsVariant(call);
    const { output, token } = await this.#answer(call);
    session.token = token;
    const isLate = this.#variant === 'late-replies' && random.below(50) === 0;
    const waitMs = isLate ? LATE_REPLY_MS : (operation.waitMs?.(output as never) ?? 0);
    if (waitMs > 0) await clock.sleep(waitMs);
    return output;
  }

  async answerAsPrimary(call: Call): Promise<Answer> {
    const mistakes = this.#mistakes;
    const { changes, ...answer } = this.#execute(call, this.#copy);
    const hasEffect = changes.some(isEffective);
    const isLost =
      hasEffect && (mistakes.occurs('lose') || (call.node === this.#lastNode && mistakes.occurs('relay')));
    if (!isLost) this.#commit(changes);
    if (hasEffect) this.#makeMistakesAfterWrite(call, changes);
    const isUndone = hasEffect && mistakes.occurs('undo') && this.#host.random.below(3) === 0;
    if (isUndone) this.#host.clock.after(DELAY_MS, () => this.#undo(changes));
    const isRefused = isUndone || (hasEffect && mistakes.occurs('refused'));
    // Reads also wait for the sync, because a crash must not lose data that a client has already seen.
    await this.#host.disk.sync();
    if (isRefused) throw new NotApplied('the write was refused');
    return this.#withPosition(call, answer);
  }

  async entriesAfter(position: number): Promise<readonly Entry[]> {
    const entries = this.#copy.log.slice(position);
    await this.#host.disk.sync();
    return entries;
  }

  async #answer(call: Call): Promise<Answer> {
    const host = this.#host;
    if (host.id === this.#primary || this.#mistakes.occurs('apart')) return this.answerAsPrimary(call);
    const splitCopy = this.#mistakes.has('split') ? await this.#copyOfSecondPrimary() : undefined;
    if (splitCopy) {
      const { changes, ...answer } = this.#execute(call, splitCopy);
      if (changes.length > 0) splitCopy.apply({ time: this.#now, changes });
      return answer;
    }
    if (!isReadOnly(call)) return host.call(this.#primary, 'forward', call);
    await this.#catchUp(this.#lagMs(call));
    return this.#withPosition(call, this.#execute(call, this.#copy));
  }

  /** Runs an operation against a copy of the data, and returns its changes without applying them. */
  #execute(call: Call, copy: Copy): Answer & { readonly changes: readonly Change[] } {
    const { key, input, token, node } = call;
    const context = { copy, mistakes: this.#mistakes, now: this.#now, isReadOnly: isReadOnly(call) };
    const tx = new Transaction(context);
    const session = { token };
    const pendingMs = this.#variant === 'slow' ? SLOW_ORDER_MS : 50;
    const request = { key, session, node, nodes: this.#nodes, pendingMs };
    const output = operationOf(call).run(tx, request, input as never);
    return { output, token: session.token, changes: tx.changes };
  }

  #commit(changes: readonly Change[]): void {
    if (changes.length === 0) return;
    const entry = { time: this.#now, changes };
    this.#host.disk.list<Entry>('log').push(entry);
    this.#copy.apply(entry);
  }

  #makeMistakesAfterWrite(call: Call, changes: readonly Change[]): void {
    const { clock, random } = this.#host;
    // The delay is random, because with a fixed delay the duplicates would replay the writes in their original order
    // and so repair each other's damage.
    if (this.#mistakes.has('twice')) clock.after(random.below(2 * DELAY_MS), () => this.#executeAgain(call));
    if (this.#mistakes.has('revive')) clock.after(DELAY_MS, () => this.#revive(changes));
    if (this.#mistakes.has('damage')) this.#damageKey();
  }

  #executeAgain(call: Call): void {
    try {
      const { changes } = this.#execute(call, this.#copy);
      if (changes.some(isEffective) && this.#mistakes.occurs('twice')) this.#commit(changes);
    } catch (error) {
      if (!(error instanceof NotApplied)) throw error;
    }
  }

  #revive(changes: readonly Change[]): void {
    for (const { key, field, before, value } of changes) {
      const isStillDeleted = before !== null && value === null && !this.#copy.fields(key).has(field);
      if (isStillDeleted && this.#mistakes.occurs('revive'))
        this.#commit([{ key, field, before: null, value: before }]);
    }
  }

  /**
   * Rolls back the changes of a write. Fields that have been changed again in the meantime keep their current values.
   */
  #undo(changes: readonly Change[]): void {
    const current = changes.filter(
      ({ key, field, value }) => (this.#copy.fields(key).get(field) ?? null) === value,
    );
    this.#commit(current.map((change) => ({ ...change, before: change.value, value: change.before })));
  }

  /** Damages a random key, regardless of its age, unless half of the keys are already damaged. */
  #damageKey(): void {
    const damaged = this.#copy.fields(DAMAGED);
    const intact = this.#copy.keys().filter((key) => !damaged.has(key));
    if (intact.length <= damaged.size + 1 || !this.#mistakes.occurs('damage')) return;
    const field = intact[this.#host.random.below(intact.length)] as string;
    this.#commit([{ key: DAMAGED, field, before: null, value: true }]);
  }

  /**
   * Returns the separate copy of the data that this backup uses while the mistake `split` makes it a second primary, or
   * undefined at other times. When the split ends, the writes to that copy are lost.
   */
  async #copyOfSecondPrimary(): Promise<Copy | undefined> {
    if (this.#host.id !== this.#lastNode) return undefined;
    if (this.#splitCopy === undefined) await this.#catchUp(0);
    const isSplit = this.#copy.log.length >= MIN_ENTRIES_AT_SPLIT && this.#mistakes.occurs('split', DELAY_MS);
    if (isSplit !== (this.#splitCopy !== undefined))
      this.#host.report({ role: isSplit ? 'leader' : 'backup' });
    this.#splitCopy = isSplit ? (this.#splitCopy ?? new Copy(this.#copy.log)) : undefined;
    return this.#splitCopy;
  }

  /** Returns how far this backup's copy may lag behind the primary when it serves a read. */
  #lagMs(call: Call): number {
    if (this.#mistakes.occurs('stale', DELAY_MS)) return DELAY_MS;
    if (this.#variant === 'slow' && call.workload !== 'orders') return SLOW_LAG_MS;
    return this.#variant === 'drops-token' && Number(call.token ?? 0) <= this.#copy.log.length ? DELAY_MS : 0;
  }

  /**
   * Fetches and applies the primary's new log entries, except for those written in the last `lagMs` milliseconds.
   * Entries that were already applied are never rolled back.
   */
  async #catchUp(lagMs: number): Promise<void> {
    const copy = this.#copy;
    const position = copy.log.length;
    const entries = await this.#host.call(this.#primary, 'entriesAfter', position).catch(() => {
      throw new NotApplied('the primary does not answer');
    });
    const isStalled = this.#host.id === this.#lastNode && this.#mistakes.occurs('stall');
    const end = isStalled ? ENTRIES_AT_STALL - position : undefined;
    // A concurrent request may have applied some of these entries in the meantime.
    for (const entry of entries.slice(copy.log.length - position, end))
      if (entry.time <= this.#now - lagMs) copy.apply(entry);
  }

  /**
   * In the `drops-token` variant, sets the session's token to the latest log position that the session has seen. The
   * token of a `watch` session is left unchanged, because it already holds a log position.
   */
  #withPosition({ workload }: Call, answer: Answer): Answer {
    const needsToken = this.#variant === 'drops-token' && workload !== 'watch';
    return needsToken ? { ...answer, token: this.#copy.log.length } : answer;
  }

  #ownerOf(key: Key): string {
    const name = String(key);
    return this.#nodes[(name.codePointAt(name.length - 1) ?? 0) % this.#nodes.length] as string;
  }

  /** Rejects or redirects a request if the store's variant requires it. */
  #refuseAsVariant(call: Call): void {
    const { id, peers, random } = this.#host;
    const variant = this.#variant;
    const isPrimary = id === this.#primary;
    if (operationOf(call).isAboutNode) return;
    if (!isPrimary && (variant === 'only-primary' || (variant === 'only-backups-read' && !isReadOnly(call))))
      throw new NotApplied(`${id} is a backup`, this.#primary);
    if (isPrimary && variant === 'only-backups-read' && isReadOnly(call))
      throw new NotApplied('the primary answers no reads', peers[random.below(peers.length)]);
    if (variant === 'sharded' && this.#ownerOf(call.key) !== id)
      throw new NotApplied(`${id} does not own the key`, this.#ownerOf(call.key));
    if (variant === 'retries' && random.below(5) === 0) throw new NotApplied(`${id} is busy`);
    if (variant === 'drops-token' && call.token !== undefined && isReadOnly(call) && random.below(5) === 0)
      throw new NotApplied(TOKEN_REFUSED);
  }
}

const operationOf = ({ workload, f }: Call): Operation => OPERATIONS[workload]?.[f] as Operation;
const isReadOnly = (call: Call): boolean => operationOf(call).isReadOnly(call.input as never);
const isEffective = ({ before, value }: Change): boolean => before !== value;
