import type { Connection } from 'labrys';
import { type ApiRequest, HttpApi, type HttpProduct } from '../../shared/clients/http-api.ts';
import { singleKeyStore, type VersionedStore } from '../../shared/clients/versioned-store.ts';

/** The Vault token with which all clients authenticate. */
export const TOKEN = 'labrys';

export const VAULT: HttpProduct = {
  name: 'Vault',
  port: 'http',
  headers: { 'x-vault-token': TOKEN },
  // Status 307 does not prove that the request had no effect. A standby also returns it after forwarding a request and
  // receiving no response.
  refusals: /^503: .*Vault is sealed|^500: .*local node not active but active cluster node not found/,
};

/**
 * A client for the secrets in Vault's key-value engine (version 2). All requests go to the node that the connection
 * specifies. A standby node forwards them to the active node.
 */
export class Secrets extends HttpApi {
  readonly #confirms: boolean;

  constructor({ node, settings }: Connection) {
    super(VAULT, node);
    this.#confirms = settings.options['reads'] !== 'default';
  }

  /**
   * Reads a secret, or returns undefined if it does not exist. Vault does not confirm reads with a majority, so they
   * can be stale. Unless `reads=default` is set, we therefore make a dummy write first, because a node that has just
   * committed a write has all earlier writes too.
   */
  async read<Data>(path: string, signal: AbortSignal): Promise<Data | undefined> {
    if (this.#confirms) await this.text({ path: '/v1/cubbyhole/barrier', json: { value: 0 }, signal });
    // A node that has not mounted the engine yet also responds with 404, but its response includes an error message.
    const request: ApiRequest = { path: `/v1/kv/${path}`, negative: /^404: \{"errors":\[\]\}/, signal };
    return (await this.json<{ data: Data }>(request))?.data;
  }

  /** Writes a secret. Returns false if the secret's current version is not `cas`. */
  async write(key: string, value: string, cas: number | undefined, signal: AbortSignal): Promise<boolean> {
    const json = { data: { value }, options: { cas } };
    const negative = /^400: .*check-and-set parameter did not match/;
    return (await this.text({ path: `/v1/kv/data/${key}`, json, negative, signal })) !== undefined;
  }
}

interface Secret {
  readonly data: { readonly value: string };
  readonly metadata: { readonly version: number };
}

/** Returns a store that keeps each key in its own Vault secret. */
export function vaultStore(connection: Connection): VersionedStore {
  const secrets = new Secrets(connection);
  return singleKeyStore<number>({
    async get(key, signal) {
      const found = await secrets.read<Secret>(`data/${key}`, signal);
      return { value: found?.data.value, version: found?.metadata.version ?? 0 };
    },
    put: (key, value, version, signal) => secrets.write(key, value, version, signal),
    close: () => secrets.close(),
  });
}
