import type { Connection } from 'labrys';
import { HttpApi, type HttpProduct } from '../../shared/clients/http-api.ts';
import { singleKeyStore, type VersionedStore } from '../../shared/clients/versioned-store.ts';

export const NOMAD: HttpProduct = {
  name: 'Nomad',
  port: 'http',
  // These errors mean that the server did not forward the request to a leader.
  refusals: /^500: (No cluster leader|rpc error: failed to get conn)/,
};

/** A variable, as returned by Nomad. Listings do not include `Items`. */
interface Variable {
  readonly Path: string;
  readonly Items?: Readonly<Record<string, string>>;
  readonly Lock?: { readonly ID?: string; readonly TTL?: string; readonly LockDelay?: string };
  /** The Raft index of the variable's last change. */
  readonly ModifyIndex: number;
}

/**
 * A client for Nomad's variables. It talks to the server on the client's node, which forwards requests to the leader.
 */
export class Variables extends HttpApi {
  readonly #reads: string;

  constructor({ node, settings }: Connection) {
    super(NOMAD, node);
    this.#reads = settings.options['reads'] === 'stale' ? 'stale' : '';
  }

  get(path: string, signal: AbortSignal): Promise<Variable | undefined> {
    return this.json({ path: `/v1/var/${path}?${this.#reads}`, negative: /^404/, signal });
  }

  /** Returns the variables whose path begins with `prefix`, without their items. */
  async list(prefix: string, signal: AbortSignal): Promise<readonly Variable[]> {
    return (await this.json({ path: `/v1/vars?prefix=${prefix}&${this.#reads}`, signal })) ?? [];
  }

  /**
   * Writes a variable. Returns undefined if the variable has changed since the index given as `cas`, or if another
   * client has locked it.
   */
  put(
    path: string,
    json: Pick<Variable, 'Items' | 'Lock'>,
    signal: AbortSignal,
    query: `cas=${number}` | 'lock-acquire' | 'lock-release' | '' = '',
  ): Promise<Variable | undefined> {
    return this.json({ path: `/v1/var/${path}?${query}`, method: 'PUT', json, negative: /^409/, signal });
  }
}

/** Returns a store that keeps each key in its own Nomad variable. */
export function nomadStore(connection: Connection): VersionedStore {
  const variables = new Variables(connection);
  return singleKeyStore({
    async get(key, signal) {
      const found = await variables.get(key, signal);
      return { value: found?.Items?.['value'], version: found?.ModifyIndex ?? 0 };
    },
    put: async (key, value, version, signal) =>
      (await variables.put(
        key,
        { Items: { value } },
        signal,
        version === undefined ? '' : `cas=${version}`,
      )) !== undefined,
    close: () => variables.close(),
  });
}
