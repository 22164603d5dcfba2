import type { Connection } from 'labrys';
import { HttpApi, type HttpProduct } from '../http-api.ts';
import { singleKeyStore, type VersionedStore } from '../versioned-store.ts';

export const NOMAD: HttpProduct = {
  name: 'Nomad',
  port: 'http',
  // The server has not forwarded the request to a leader.
  refusals: /^500: (No cluster leader|rpc error: failed to get conn)/,
};

/** A variable as Nomad returns it. Lists omit the items. */
interface Variable {
  readonly Path: string;
  readonly Items?: Readonly<Record<string, string>>;
  readonly Lock?: { readonly ID?: string; readonly TTL?: string; readonly LockDelay?: string };
  /** The Raft index of its last change. */
  readonly ModifyIndex: number;
}

/** Nomad's variables, through the server on the client's node, which forwards requests to the leader. */
export class Variables extends HttpApi {
  readonly #reads: string;

  constructor({ node, settings }: Connection) {
    super(NOMAD, node);
    this.#reads = settings.options['reads'] === 'stale' ? 'stale' : '';
  }

  get(path: string, signal: AbortSignal): Promise<Variable | undefined> {
    return this.json({ path: `/v1/var/${path}?${this.#reads}`, negative: /^404/, signal });
  }

  /** The variables whose path has this prefix, without their items. */
  async list(prefix: string, signal: AbortSignal): Promise<readonly Variable[]> {
    return (await this.json({ path: `/v1/vars?prefix=${prefix}&${this.#reads}`, signal })) ?? [];
  }

  /** Returns undefined if the variable has changed since the index `cas`, or if another client has locked it. */
  put(
    path: string,
    json: Pick<Variable, 'Items' | 'Lock'>,
    signal: AbortSignal,
    query: `cas=${number}` | 'lock-acquire' | 'lock-release' | '' = '',
  ): Promise<Variable | undefined> {
    return this.json({ path: `/v1/var/${path}?${query}`, method: 'PUT', json, negative: /^409/, signal });
  }
}

/** Each key is a variable. */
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
