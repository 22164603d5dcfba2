import { type Random, seeded } from 'labrys';
import { wrongResult } from '../../../shared/stored-data/random-commands.ts';
import { type Entry, type Keys, Model, type Operation, type Range, type Txn } from './model.ts';
import { RandomRequests } from './random-requests.ts';

/** A lease lasts for years, so that it cannot expire during a test. */
const TTL = 100_000_000;
const PATHS: Readonly<Record<string, string>> = {
  request_put: 'kv/put',
  request_delete_range: 'kv/deleterange',
  request_txn: 'kv/txn',
};

export interface Reply {
  readonly header: { readonly revision: number };
  readonly responses?: readonly { readonly response_range?: { readonly kvs?: readonly Entry[] } }[];
  readonly keys?: readonly string[];
  readonly grantedTTL?: number;
}

/** A connection to one member. */
export interface Link {
  readonly name: string;
  send(path: string, body: object): Promise<Reply>;
}

/**
 * Formats a message without its headers and without the fields that have their default values, which etcd omits. An entry
 * without a value also loses its lease, because version 3.7 omits that from most responses to `keys_only`.
 */
const textOf = (message: unknown): string =>
  JSON.stringify(message, (_, value: unknown) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
    const isKeyOnly = 'mod_revision' in value && 'version' in value && !(value as Entry).value;
    const fields = Object.entries(value).filter(
      ([name, one]) => name !== 'header' && !(isKeyOnly && name === 'lease') && one && one.length !== 0,
    );
    return Object.fromEntries(fields.toSorted(([a], [b]) => (a < b ? -1 : 1)));
  });

export function requireSame(node: string, request: object, found: unknown, expected: unknown): void {
  if (textOf(found) !== textOf(expected))
    throw wrongResult(
      `${node} answered ${textOf(request)} with ${textOf(found)} instead of ${textOf(expected)}`,
    );
}

/** Returns an error handler that ignores the errors that match a pattern. */
export const ignoring =
  (pattern: RegExp) =>
  (error: Error): undefined => {
    if (!pattern.test(error.message)) throw error;
  };

/** Sends requests for the keys under one prefix, one at a time, and compares each response with a model. */
export class ScratchKeys {
  readonly model = new Model();
  readonly random: Random;
  readonly requests: RandomRequests;
  readonly all: Keys;
  /** The newest revision that a linearizable request has returned. */
  revision = 0;
  /** False once a change that cannot be repeated has had an unknown outcome. The model is then useless. */
  isCertain = true;
  #compacted = 0;
  #lastLease: number;
  readonly #revoked: number[] = [];
  #pending: Txn | undefined;

  /** @param id a time in microseconds, which makes the keys and the ids of the leases unique */
  constructor(id: number) {
    this.all = { key: `scratch-${id}/`, range_end: `scratch-${id}/~` };
    this.random = seeded(id);
    this.requests = new RandomRequests(this.all.key, this.model, this.random);
    this.#lastLease = id;
  }

  /** Makes any kind of change. */
  async change(link: Link): Promise<void> {
    if (this.requests.leases.size < 3) return await this.#grant(link);
    const kind = this.random.below(15);
    if (kind === 0) await this.#revoke(link);
    else if (kind === 1) await this.#fail(link);
    else await this.write(link, this.requests.operation());
  }

  async write(link: Link, operation: Operation): Promise<void> {
    const [[kind, body]] = Object.entries(operation) as [[string, object]];
    this.#apply(link, operation, await this.#sendOnce(link, PATHS[kind] as string, body));
  }

  /** Makes a change that {@link settle} can repeat after an error. A counter key ensures that it takes effect only once. */
  async changeRepeatably(link: Link): Promise<void> {
    const { key } = this.all;
    this.#pending ??= {
      compare: [
        { key, target: 'VERSION', result: 'EQUAL', version: this.model.entries({ key })[0]?.version ?? 0 },
      ],
      success: [{ request_put: { key } }, this.requests.operation()],
      failure: [{ request_range: { key } }],
    };
    await this.settle(link);
  }

  async settle(link: Link): Promise<void> {
    if (this.#pending === undefined) return;
    const operation = { request_txn: this.#pending };
    const reply = await link.send('kv/txn', this.#pending);
    this.#pending = undefined;
    const earlierAttempt = reply.responses?.[0]?.response_range?.kvs?.[0]?.mod_revision ?? 0;
    if (earlierAttempt > this.revision) this.model.apply(operation, earlierAttempt);
    this.#apply(link, operation, reply);
  }

  async read(link: Link, range: Range = this.requests.read()): Promise<void> {
    // Others may compact at any time, and a serializable read does not wait for the member to catch up.
    const reply = await link
      .send('kv/range', range)
      .catch(ignoring(range.serializable ? /compacted|future revision/ : /compacted/));
    if (reply === undefined) return;
    requireSame(link.name, range, reply, this.model.range(range));
    if (range.serializable) return;
    if (range.revision && range.revision < this.#compacted)
      throw wrongResult(
        `${link.name} read revision ${range.revision} after a compaction at ${this.#compacted}`,
      );
    this.#advance(link, reply, false);
  }

  async compact(link: Link): Promise<void> {
    const revision = this.requests.revision();
    if (await link.send('kv/compaction', { revision }).catch(ignoring(/compacted/)))
      this.#compacted = revision;
  }

  /** Checks the keys and the leases. It needs all members, because the leader reports on a lease without catching up. */
  async check(links: readonly Link[]): Promise<void> {
    for (const link of links) await this.read(link, this.all);
    for (const ID of [...this.requests.leases, ...this.#revoked.slice(-3)]) {
      const link = this.random.pick(links);
      const { keys, grantedTTL } = await link.send('lease/timetolive', { ID, keys: true });
      const expected = this.requests.leases.has(ID) ? { keys: this.#keysOf(ID), grantedTTL: TTL } : {};
      requireSame(link.name, { timetolive: ID }, { keys: keys?.toSorted(), grantedTTL }, expected);
    }
  }

  #keysOf(id: number): readonly string[] {
    return this.model.entries(this.all).flatMap(({ key, lease }) => (lease === id ? key : []));
  }

  async #grant(link: Link): Promise<void> {
    const lease = { ID: ++this.#lastLease, TTL };
    requireSame(link.name, lease, await link.send('lease/grant', lease), lease);
    this.requests.leases.add(lease.ID);
  }

  async #revoke(link: Link): Promise<void> {
    const ID = this.random.pick([...this.requests.leases]);
    const keys = this.#keysOf(ID);
    this.#advance(link, await this.#sendOnce(link, 'lease/revoke', { ID }), keys.length > 0);
    for (const key of keys) this.model.apply({ request_delete_range: { key } }, this.revision);
    this.requests.leases.delete(ID);
    this.#revoked.push(ID);
  }

  /** Sends a transaction whose last operation is invalid, so it must leave no trace. */
  async #fail(link: Link): Promise<void> {
    const flaw = this.random.pick<object>([
      { ignore_value: true },
      { ignore_lease: true },
      ...this.#revoked.slice(-1).map((lease) => ({ lease })),
    ]);
    const success = [this.requests.operation(), { request_put: { key: `${this.all.key}never`, ...flaw } }];
    if (await link.send('kv/txn', { success }).catch(ignoring(/not found/)))
      throw wrongResult(`${link.name} accepted the invalid transaction ${textOf(success)}`);
  }

  async #sendOnce(link: Link, path: string, body: object): Promise<Reply> {
    this.isCertain = false;
    const reply = await link.send(path, body);
    this.isCertain = true;
    return reply;
  }

  #apply(link: Link, operation: Operation, reply: Reply): void {
    const before = this.model.events.length;
    requireSame(
      link.name,
      operation,
      reply,
      Object.values(this.model.apply(operation, reply.header.revision))[0],
    );
    this.#advance(link, reply, this.model.events.length > before);
  }

  #advance({ name }: Link, { header: { revision } }: Reply, isChange: boolean): void {
    if (revision < this.revision + Number(isChange))
      throw wrongResult(
        `${name} ${isChange ? 'wrote' : 'read'} at revision ${revision} after revision ${this.revision}`,
      );
    this.revision = revision;
  }
}
