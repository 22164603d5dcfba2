import { type Connection, HttpClient, type HttpRequest, NotApplied } from 'labrys';
import type { VersionedStore } from '../../shared/clients/versioned-store.ts';

/**
 * The connection timeout. It is long enough for any live node, because the kernel accepts connections even while the
 * node's processes are paused.
 */
const CONNECT_MS = 500;

/** An entry in the key-value store, as returned by Consul. */
export interface StoredKey {
  readonly Key: string;
  readonly Value: string | null;
  /**
   * `CreateIndex` is the Raft index at which the key was created, and `ModifyIndex` is the index of its last change.
   */
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** One operation in a Consul transaction, such as `{ Verb: 'set', Key: 'a', Value: 'MQ==' }`. */
interface KeyOperation {
  readonly Verb: 'get-tree' | 'check-index' | 'check-not-exists' | 'set' | 'delete';
  readonly Key: string;
  readonly Value?: string;
  readonly Index?: number;
}

/**
 * A client for Consul's key-value store, which talks to the agent on the client's own node. It never retries a request.
 */
export class ConsulApi {
  readonly #http = new HttpClient({ connectMs: CONNECT_MS });
  readonly #address: string;
  readonly #reads: string;
  readonly #deletesByCas: boolean;

  constructor({ node, settings }: Pick<Connection, 'node' | 'settings'>) {
    this.#address = node.address('http');
    this.#reads = settings.options['reads'] ?? 'consistent';
    this.#deletesByCas = settings.options['delete'] === 'cas';
  }

  /** Returns the keys that begin with `prefix`, in alphabetical order. */
  async list(prefix: string, signal: AbortSignal): Promise<readonly StoredKey[]> {
    const path = `/v1/kv/${prefix}?recurse&${this.#reads}`;
    return (await this.#request<StoredKey[]>({ path, signal }, 404)) ?? [];
  }

  /**
   * Deletes a key and returns true. If the key has changed since it was read, it is not deleted and the result is
   * false. The option `delete=cas` uses Consul's own compare-and-delete, which also returns true if another client has
   * already deleted the key.
   */
  async remove({ Key, ModifyIndex }: StoredKey, signal: AbortSignal): Promise<boolean> {
    if (this.#deletesByCas) {
      const path = `/v1/kv/${Key}?cas=${ModifyIndex}`;
      return (await this.#request<boolean>({ path, method: 'DELETE', signal })) === true;
    }
    const operations = [
      { Verb: 'check-index', Key, Index: ModifyIndex },
      { Verb: 'delete', Key },
    ] as const;
    return (await this.transact(operations, signal)) !== undefined;
  }

  /** Executes the operations atomically. If one of the checks fails, nothing is written and the result is undefined. */
  async transact(
    operations: readonly KeyOperation[],
    signal: AbortSignal,
  ): Promise<readonly StoredKey[] | undefined> {
    const body = JSON.stringify(operations.map((operation) => ({ KV: operation })));
    const path = `/v1/txn?${this.#reads}`;
    const answer = await this.#request<{ Results: { KV: StoredKey }[] | null }>(
      { path, method: 'PUT', body, signal },
      409,
    );
    return answer && (answer.Results ?? []).map(({ KV }) => KV);
  }

  close(): void {
    void this.#http[Symbol.asyncDispose]();
  }

  /**
   * Sends a request and returns the parsed response, or undefined if the response has the HTTP status given in
   * `negative`.
   */
  async #request<Answer>(
    request: Omit<HttpRequest, 'address'>,
    negative?: number,
  ): Promise<Answer | undefined> {
    const { status, text } = await this.#http.request({ address: this.#address, ...request });
    if (status === 200) return JSON.parse(text) as Answer;
    if (status === negative) return undefined;
    const message = `Consul answered ${status}: ${text.slice(0, 200)}`;
    throw NOT_FORWARDED.some((error) => text.startsWith(error))
      ? new NotApplied(message)
      : new Error(message);
  }
}

/**
 * These errors mean that the server did not forward the request to a leader, so the request had no effect. Any other
 * error may occur after the write was applied.
 */
const NOT_FORWARDED = ['No cluster leader', 'rpc error getting client: failed to get conn'];

export const encode = (text: string): string => Buffer.from(text).toString('base64');
const decode = (text: string | null): string => Buffer.from(text ?? '', 'base64').toString();

/**
 * Adapts Consul to {@link VersionedStore}. A key's version is the Raft index of its last change. A transaction checks
 * these versions before it writes.
 */
export function consulStore(connection: Connection): VersionedStore {
  const api = new ConsulApi(connection);
  // A key is read with a prefix query (`get-tree`), because Consul's `get` would fail the whole transaction if the key
  // were missing. The trailing dot ensures that no key is a prefix of another.
  const keyOf = (key: string): string => `${key}.`;
  return {
    async read(keys, signal) {
      const operations = keys.map((key): KeyOperation => ({ Verb: 'get-tree', Key: keyOf(key) }));
      const found = new Map((await api.transact(operations, signal))?.map((one) => [one.Key, one]));
      return keys.map((key) => {
        const stored = found.get(keyOf(key));
        return { key, value: stored && decode(stored.Value), version: stored?.ModifyIndex ?? 0 };
      });
    },
    async commit(unchanged, values, signal) {
      const checks = unchanged.map(({ key, version }): KeyOperation => {
        const Key = keyOf(key);
        return version === 0
          ? { Verb: 'check-not-exists', Key }
          : { Verb: 'check-index', Key, Index: version as number };
      });
      const writes = [...values].map(([key, value]): KeyOperation => ({
        Verb: 'set',
        Key: keyOf(key),
        Value: encode(value),
      }));
      return (await api.transact([...checks, ...writes], signal)) !== undefined;
    },
    close: () => api.close(),
  };
}
