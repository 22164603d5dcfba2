import { type Connection, HttpClient, type HttpRequest, NotApplied } from 'labrys';
import type { VersionedStore } from '../versioned-store.ts';

/** Enough for any live node: even while its processes are paused, the kernel accepts connections. */
const CONNECT_MS = 500;

/** A key as Consul returns it. */
export interface StoredKey {
  readonly Key: string;
  readonly Value: string | null;
  /** The Raft index at which the key was created, and that of its last change. */
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** An operation of a transaction: `{ Verb: 'set', Key: 'a', Value: 'MQ==' }`. */
interface KeyOperation {
  readonly Verb: 'get-tree' | 'check-index' | 'check-not-exists' | 'set' | 'delete';
  readonly Key: string;
  readonly Value?: string;
  readonly Index?: number;
}

/** Consul's key-value store, through the agent on the client's node. No request is repeated. */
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

  /** The keys with this prefix, in alphabetical order. */
  async list(prefix: string, signal: AbortSignal): Promise<readonly StoredKey[]> {
    const path = `/v1/kv/${prefix}?recurse&${this.#reads}`;
    return (await this.#request<StoredKey[]>({ path, signal }, 404)) ?? [];
  }

  /**
   * Delete a key unless it has changed since. Returns false if it has. With the option `delete=cas`, it returns true if
   * another client has deleted the key: Consul's own compare-and-delete does.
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

  /** Execute the operations atomically. Returns undefined if a check failed: then nothing was written. */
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

  /** Returns undefined if the answer has the status `negative`. */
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

/** Errors of a server that has not forwarded the request to a leader. Others may occur after a write. */
const NOT_FORWARDED = ['No cluster leader', 'rpc error getting client: failed to get conn'];

export const encode = (text: string): string => Buffer.from(text).toString('base64');
const decode = (text: string | null): string => Buffer.from(text ?? '', 'base64').toString();

/** Transactions check the indexes of the last changes. */
export function consulStore(connection: Connection): VersionedStore {
  const api = new ConsulApi(connection);
  // A transaction fails if it gets a key that does not exist, but not if it lists one. The dot prevents that a key is the
  // prefix of another one.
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
