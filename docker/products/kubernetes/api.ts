import type { Connection } from 'labrys';
import { HttpApi, type HttpProduct } from '../../shared/clients/http-api.ts';
import { singleKeyStore, type VersionedStore } from '../../shared/clients/versioned-store.ts';

/** The bearer token with which all clients authenticate. */
export const TOKEN = 'labrys';

export const KUBERNETES: HttpProduct = {
  name: 'Kubernetes',
  port: 'api',
  selfSigned: true,
  headers: { authorization: `Bearer ${TOKEN}` },
};

/** A Kubernetes API object, either a ConfigMap or a Lease. The type declares only the fields that we use. */
export interface ApiObject {
  readonly metadata: {
    readonly name: string;
    readonly resourceVersion?: string;
    readonly labels?: Readonly<Record<string, string>>;
  };
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: {
    readonly holderIdentity: string;
    readonly leaseDurationSeconds: number;
    readonly leaseTransitions: number;
  };
}

const PATHS = {
  configmaps: '/api/v1/namespaces/default/configmaps',
  leases: '/apis/coordination.k8s.io/v1/namespaces/default/leases',
};
type Kind = keyof typeof PATHS;

/** Reads and writes the objects in the `default` namespace through the API server on the client's node. */
export class Objects extends HttpApi {
  readonly #reads: string;

  constructor({ node, settings }: Connection) {
    super(KUBERNETES, node);
    this.#reads = settings.options['reads'] === 'any' ? 'resourceVersion=0' : '';
  }

  get(kind: Kind, name: string, signal: AbortSignal): Promise<ApiObject | undefined> {
    return this.json({ path: `${PATHS[kind]}/${name}?${this.#reads}`, negative: /^404/, signal });
  }

  async list(kind: Kind, label: string, signal: AbortSignal): Promise<readonly ApiObject[]> {
    const path = `${PATHS[kind]}?labelSelector=${label}&${this.#reads}`;
    return (await this.json<{ items: ApiObject[] }>({ path, signal }))?.items ?? [];
  }

  /**
   * Replaces the object if its `resourceVersion` is still current, or creates the object if it has no
   * `resourceVersion`. Returns undefined if another client modified or created the object first.
   */
  put(kind: Kind, json: ApiObject, signal: AbortSignal): Promise<ApiObject | undefined> {
    const { name, resourceVersion } = json.metadata;
    const target = resourceVersion
      ? ({ method: 'PUT', path: `${PATHS[kind]}/${name}` } as const)
      : { path: PATHS[kind] };
    return this.json({ ...target, json, negative: /^409/, signal });
  }

  /** Creates or updates a ConfigMap regardless of its version, as `kubectl apply --server-side` does. */
  async apply(name: string, data: ApiObject['data'], signal: AbortSignal): Promise<void> {
    await this.text({
      method: 'PATCH',
      path: `${PATHS.configmaps}/${name}?fieldManager=labrys&force=true`,
      headers: { 'content-type': 'application/apply-patch+yaml' },
      json: { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data },
      signal,
    });
  }
}

/** Returns a store that keeps each key in its own ConfigMap. */
export function configMapStore(connection: Connection): VersionedStore {
  const objects = new Objects(connection);
  const nameOf = (key: string): string => key.replace('/', '.');
  return singleKeyStore<string>({
    async get(key, signal) {
      const found = await objects.get('configmaps', nameOf(key), signal);
      return { value: found?.data?.['value'], version: found?.metadata.resourceVersion ?? '' };
    },
    async put(key, value, resourceVersion, signal) {
      const name = nameOf(key);
      if (resourceVersion === undefined) return objects.apply(name, { value }, signal).then(() => true);
      return (
        (await objects.put(
          'configmaps',
          { metadata: { name, resourceVersion }, data: { value } },
          signal,
        )) !== undefined
      );
    },
    close: () => objects.close(),
  });
}
