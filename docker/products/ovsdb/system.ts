import { type SystemContext, deadline, defineSystem, type Leader, type Node } from 'labrys';
import { RESOURCE_FAILURES } from '../../shared/fail-stops.ts';
import { debianVersions } from '../../shared/install/debian-image.ts';
import { clients } from './clients.ts';
import { OvsdbConnection, type Result } from './connection.ts';
import { DATABASE, SCHEMA, TICKS } from './store.ts';
import { known } from './known.ts';

/**
 * The timeout for queries about a node's state. It is short so that a paused or partitioned node does not delay the
 * queries to the other nodes.
 */
const REQUEST_TIMEOUT_MS = 1_000;

const versions = debianVersions('ovsdb', import.meta.dirname, {
  '3.1.0': 'bookworm',
  '3.5.0': 'trixie',
  '4.0.0': 'sid',
});

export default defineSystem({
  name: 'ovsdb',
  about: 'OVSDB from Debian’s packages: Open vSwitch’s database, clustered by Raft',
  known,
  // The leader rejects a follower's transaction if the log has grown in the meantime, so a heavier load starves followers.
  rate: 100,
  failStops: RESOURCE_FAILURES,
  ports: { db: 6640, raft: 6644 },
  options: {
    reads: {
      about:
        'how reads are served: logged reads are ordered through the Raft log; local reads come from the node’s own data, which may be stale',
      default: 'logged',
      choices: ['logged', 'local'],
    },
    version: versions.option,
  },
  recipe(self, members, { options }) {
    const [first = self] = members;
    return {
      command: [
        'bash',
        '-c',
        START,
        'ovsdb',
        self.data,
        self.address('db'),
        self.address('raft'),
        self === first ? '' : first.address('raft'),
      ],
      files: { schema: JSON.stringify(SCHEMA) },
      ...versions.imageOf(options),
    };
  },
  async ready(node, context) {
    const { connected } = await statusOf(node, context);
    if (connected !== true) throw new Error('it is not connected to the cluster');
  },
  async version(node, { signal }) {
    const printed = await node.exec?.(['ovsdb-server', '--version'], signal);
    return /\d+\.[\d.]+\d/.exec(printed?.stdout ?? '')?.[0];
  },
  async setup([first], { signal }) {
    const connection = new OvsdbConnection((first as Node).address('db'));
    const rows = [TICKS, 'ids'].map((name) => ({ op: 'insert', table: 'counters', row: { name, value: 0 } }));
    await connection.transact(DATABASE, rows, signal);
    connection.close();
  },
  async leaders(nodes, context) {
    const found = await Promise.all(nodes.map((node) => statusOf(node, context).catch(() => undefined)));
    return nodes.flatMap(({ name }, i): Leader[] => (found[i]?.['leader'] === true ? [{ node: name }] : []));
  },
  clients,
});

/**
 * The script that starts a server. On the first start, the first node creates the cluster and the others join it. The
 * database file is written under a temporary name and renamed once it is complete. The directory is then synced, because the
 * first node would create a second cluster if a power failure removed its file. The arguments are the data
 * directory, the client address, the Raft address and the address of the member to join.
 */
const START = `
set -e
cd "$1"
if [ ! -e db ]; then
  rm -f new
  if [ -z "$4" ]; then ovsdb-tool create-cluster new schema "tcp:$3"
  else ovsdb-tool join-cluster new ${DATABASE} "tcp:$3" "tcp:$4"
  fi
  mv new db
  sync .
fi
exec ovsdb-server "--remote=ptcp:\${2##*:}:\${2%:*}" --unixctl=none --no-chdir db`;

/** Returns the Raft status of the database on the given node. */
async function statusOf(node: Node, context: SystemContext): Promise<Readonly<Record<string, unknown>>> {
  using limit = deadline(context.time, REQUEST_TIMEOUT_MS, context.signal);
  const connection = new OvsdbConnection(node.address('db'));
  try {
    const select = { op: 'select', table: 'Database', where: [['name', '==', DATABASE]] };
    const [found] = (await connection.transact('_Server', [select], limit.signal)) as [Result];
    return found.rows?.[0] ?? {};
  } finally {
    connection.close();
  }
}
