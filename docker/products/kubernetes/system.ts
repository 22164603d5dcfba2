import { generateKeyPairSync } from 'node:crypto';
import { clientsOn, defineSystem, type Node, parseAddress } from 'labrys';
import set from 'labrys/workloads/set';
import { RESOURCE_FAILURES } from '../../shared/fail-stops.ts';
import { condaVersions } from '../../shared/install/conda-versions.ts';
import { besideEtcd, ETCD_PORTS } from '../etcd/beside.ts';
import etcd from '../etcd/system.ts';
import { askerOf, eventually } from '../../shared/clients/http-api.ts';
import { counterOn, registerOn } from '../../shared/clients/versioned-store.ts';
import { configMapStore, KUBERNETES, Objects, TOKEN } from './api.ts';
import { lockClient } from './leases.ts';
import { known } from './known.ts';

const versions = condaVersions('kubernetes-server', '1.34.3', { program: 'kube-apiserver', needsEtcd: true });
const ask = askerOf(KUBERNETES);

/** An API server refuses to start without a key for signing service account tokens, although the tests use none. */
const SIGNING_KEY = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({
  type: 'sec1',
  format: 'pem',
}) as string;

export default defineSystem({
  name: 'kubernetes',
  known,
  about: 'the Kubernetes control plane, with an API server and an etcd member on each node and no kubelets',
  rate: 50,
  readySeconds: 120,
  failStops: RESOURCE_FAILURES,
  ports: { api: 6443, ...ETCD_PORTS },
  options: {
    reads: {
      about:
        'how reads are served: most-recent is the API’s default; any uses resourceVersion=0 and reads from the server’s cache, as informers do when they start',
      default: 'most-recent',
      choices: ['most-recent', 'any'],
    },
    fencing: {
      about:
        'whether the object that a lease holder writes rejects earlier holders; in Kubernetes’ own components it does not',
      default: 'yes',
      choices: ['yes', 'no'],
    },
    version: versions.option,
  },
  recipe(self, members, settings) {
    const flags = {
      // Each API server uses the etcd member on its own node, as in a cluster that kubeadm sets up.
      'etcd-servers': `http://${self.address('client')}`,
      'bind-address': self.host,
      'advertise-address': self.host,
      'secure-port': parseAddress(self.address('api')).port,
      'cert-dir': 'certificates',
      'token-auth-file': 'tokens.csv',
      'service-account-issuer': 'labrys',
      'service-account-key-file': 'signing.key',
      'service-account-signing-key-file': 'signing.key',
      'service-cluster-ip-range': '10.96.0.0/24',
      'endpoint-reconciler-type': 'none',
    };
    const command = ['kube-apiserver', ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`)];
    const files = { 'tokens.csv': `${TOKEN},labrys,1,system:masters\n`, 'signing.key': SIGNING_KEY };
    return { ...besideEtcd(self, members, [command], files), ...versions.recipeOf(settings) };
  },
  async ready(node, context) {
    await ask(node, context, '/readyz');
  },
  version: async (node, context) =>
    (await ask<{ gitVersion: string }>(node, context, '/version')).gitVersion.slice(1),
  async setup(nodes, context) {
    // An API server does not sync the certificate that it generates, and refuses to start if that file is empty.
    for (const node of nodes)
      await node.exec?.(['sh', '-c', 'sync certificates/* certificates .'], context.signal);
    await eventually(context, 'the namespace default exists', () =>
      ask(nodes[0] as Node, context, '/api/v1/namespaces/default'),
    );
  },
  /** Reports the leader of etcd, because API servers do not have a leader. */
  leaders: async (nodes, context) => (await etcd.leaders?.(nodes, context)) ?? [],
  clients: [
    registerOn(configMapStore),
    counterOn(configMapStore),
    // Each element is stored as a ConfigMap, with a label that identifies its set.
    clientsOn((connection) => new Objects(connection))(set, (objects) => ({
      async add({ key, value, signal }) {
        await objects.put(
          'configmaps',
          { metadata: { name: `${value}`, labels: { set: `${key}` } } },
          signal,
        );
      },
      read: async ({ key, signal }) =>
        (await objects.list('configmaps', `set=${key}`, signal)).map(({ metadata }) => Number(metadata.name)),
    })),
    lockClient,
  ],
  workloads: { lock: { workload: 'lock', with: { promise: 'fencing', stalls: '0.2', stall: '8000' } } },
});
