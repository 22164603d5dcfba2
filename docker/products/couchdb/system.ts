import { clientsOn, defineSystem, type Member, type Node, NotApplied, parseAddress } from 'labrys';
import set from 'labrys/workloads/set';
import { RESOURCE_FAILURES } from '../../shared/fail-stops.ts';
import { condaVersions } from '../../shared/install/conda-versions.ts';
import { askerOf, eventually, HttpApi, type HttpProduct } from '../../shared/clients/http-api.ts';
import { known } from './known.ts';

const COUCHDB: HttpProduct = {
  name: 'CouchDB',
  port: 'http',
  headers: { authorization: `Basic ${btoa('admin:secret')}`, accept: 'application/json' },
};

const versions = condaVersions('couchdb', '3.3.1');
const ask = askerOf(COUCHDB);

/** One revision of the CouchDB document that holds a set. */
interface Document {
  readonly _rev?: string;
  readonly elements: readonly number[];
}

/**
 * Stores each set as a document. To add an element, a client reads the document and writes it back with the element
 * included. Clients add different elements, so two clients never write the same revision.
 */
const setClient = clientsOn(({ node }) => new HttpApi(COUCHDB, node))(set, (api, { settings }) => {
  /**
   * Reads the winning revision of a document. With `conflicts=merge`, returns the newest revision instead, after
   * merging in the elements of all conflicting revisions.
   */
  const read = async (path: string, signal: AbortSignal): Promise<Document> => {
    const negative = /^404: .*"reason":"missing"/;
    if (settings.options['conflicts'] === 'ignore')
      return (await api.json<Document>({ path, negative, signal })) ?? { elements: [] };
    const found = await api.json<{ ok: Document }[]>({ path: `${path}?open_revs=all`, negative, signal });
    const depth = ({ _rev = '' }: Document): number => Number.parseInt(_rev, 10);
    const leaves = (found ?? []).map(({ ok }) => ok).toSorted((a, b) => depth(b) - depth(a));
    return { ...leaves[0], elements: [...new Set(leaves.flatMap(({ elements }) => elements))] };
  };
  return {
    async add({ key, value, signal }) {
      const path = `/sets/${key}`;
      const last = await read(path, signal).catch((cause: Error) => {
        throw new NotApplied(`before the write: ${cause.message}`, { cause });
      });
      await api.text({ method: 'PUT', path, json: { ...last, elements: [...last.elements, value] }, signal });
    },
    read: async ({ key, signal }) => (await read(`/sets/${key}`, signal)).elements,
  };
});

export default defineSystem({
  name: 'couchdb',
  known,
  about: 'a CouchDB cluster in which every node accepts writes and conflicting revisions are kept',
  rate: 40,
  // A conflict is normal, but it is not `NotApplied`, because one of the copies may have accepted the revision.
  expectedErrors: [/^CouchDB answered 409\b/],
  readySeconds: 90,
  failStops: RESOURCE_FAILURES,
  ports: { http: 5984, epmd: 4369, cluster: 9100 },
  options: {
    conflicts: {
      about:
        'how clients handle conflicts: merge reads all conflicting revisions; ignore reads only the winning one, as a plain GET does',
      default: 'merge',
      choices: ['merge', 'ignore'],
    },
    version: versions.option,
  },
  recipe: (self, _, settings) => ({
    command: ['bash', '-c', START_SCRIPT, 'bash', self.data],
    files: filesOf(self),
    ...versions.recipeOf(settings),
  }),

  async ready(node, context) {
    const { all_nodes, cluster_nodes } = await ask<Membership>(node, context, '/_membership');
    if (all_nodes.length < cluster_nodes.length / 2) throw new Error('it cannot reach a majority');
  },
  version: async (node, context) => (await ask<{ version: string }>(node, context, '/')).version,
  async setup(nodes, context) {
    const [first, ...others] = nodes as readonly [Node, ...Node[]];
    const slow = { timeoutMs: 30_000 };
    const put = { method: 'PUT', json: {}, ...slow } as const;
    for (const other of others) {
      const { name } = await ask<{ name: string }>(other, context, '/_node/_local', slow);
      await ask(first, context, `/_node/_local/_nodes/${name}`, put);
    }
    for (const node of nodes)
      await eventually(context, `${node.name} knows all members`, async () => {
        const { all_nodes, cluster_nodes } = await ask<Membership>(node, context, '/_membership');
        return Math.min(all_nodes.length, cluster_nodes.length) === nodes.length;
      });
    await ask(first, context, '/sets?q=1', put);
    for (const node of nodes)
      await eventually(context, `${node.name} has the database`, () => ask(node, context, '/sets'));
  },
  clients: [setClient],
  workloads: { set: { workload: 'set', with: { sets: '20', mayBeStale: 'true', within: '20000' } } },
  // A node that cannot reach any other node still accepts writes, and responds with HTTP status 202.
  limits: { isolatedWrites: 'any' },
});

interface Membership {
  /** `all_nodes` lists the nodes that are currently connected, and `cluster_nodes` lists all members of the cluster. */
  readonly all_nodes: readonly string[];
  readonly cluster_nodes: readonly string[];
}

/**
 * The script that starts CouchDB. Relative paths refer to CouchDB's installation directory, where `etc/default.ini`
 * holds the default settings.
 */
const START_SCRIPT =
  'HOME=$1 COUCHDB_ARGS_FILE=$1/vm.args COUCHDB_INI_FILES="etc/default.ini $1/local.ini" exec couchdb';

function filesOf(self: Member): Readonly<Record<string, string>> {
  const portOf = (name: string): number => parseAddress(self.address(name)).port;
  return {
    'vm.args': `-name couchdb@${self.host}
-setcookie labrys
-env ERL_EPMD_PORT ${portOf('epmd')}
-kernel inet_dist_listen_min ${portOf('cluster')} inet_dist_listen_max ${portOf('cluster')}
-kernel prevent_overlapping_partitions false
# Idle schedulers must not spin: the nodes may share a machine.
+sbwt none +sbwtdcpu none +sbwtdio none
-noinput
`,
    'local.ini': `[couchdb]
database_dir = ${self.data}/databases
view_index_dir = ${self.data}/databases
[chttpd]
bind_address = ${self.host}
port = ${portOf('http')}
[log]
level = warning
[admins]
admin = secret
`,
  };
}
