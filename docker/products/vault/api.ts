import type { Connection } from 'labrys';
import { type ApiRequest, HttpApi, type HttpProduct } from '../http-api.ts';
import { singleKeyStore, type VersionedStore } from '../versioned-store.ts';

/** The token of all clients. */
export const TOKEN = 'labrys';

export const VAULT: HttpProduct = {
  name: 'Vault',
  port: 'http',
  headers: { 'x-vault-token': TOKEN },
  // Not 307: a standby also answers with it after it has forwarded the request, if it gets no answer.
  refusals: /^503: .*Vault is sealed|^500: .*local node not active but active cluster node not found/,
};

/** The secrets of a key-value engine of version 2, through the client's node. A standby forwards requests to the active node. */
export class Secrets extends HttpApi {
  readonly #confirms: boolean;

  constructor({ node, settings }: Connection) {
    super(VAULT, node);
    this.#confirms = settings.options['reads'] !== 'default';
  }

  /**
   * Undefined if there is no such secret. Vault has no reads that a majority confirms. But a node that has just committed a
   * write has all earlier ones.
   */
  async read<Data>(path: string, signal: AbortSignal): Promise<Data | undefined> {
    if (this.#confirms) await this.text({ path: '/v1/cubbyhole/barrier', json: { value: 0 }, signal });
    // A node that does not have the engine yet answers 404 as well, but with a reason.
    const request: ApiRequest = { path: `/v1/kv/${path}`, negative: /^404: \{"errors":\[\]\}/, signal };
    return (await this.json<{ data: Data }>(request))?.data;
  }

  /** Returns false if the secret has another version than `cas`. */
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

/** Each key is a secret. */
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
