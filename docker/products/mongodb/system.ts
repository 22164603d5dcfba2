import { defineSystem, type Leader, type Node, type SystemContext, usesImages } from 'labrys';
import { tokensOption } from '../session-tokens.ts';
import { clients } from './clients.ts';
import { CONFIG, filesOf, FIRST_FOLDER } from './config.ts';
import { commandOnce } from './connection.ts';
import { imageOfInstalled } from './image.ts';
import { membership } from './membership.ts';
import { causalSessionsClient, promisesToSessions } from './sessions.ts';
import { watchClient } from './watch.ts';

/** The name of the replica set. */
const SET = 'labrys';
/** It asks all members and syncs its disk. That took more than a second on a busy machine. */
const INITIATE_TIMEOUT_MS = 30_000;
/** The primary waits for up to 2 s until a secondary has all its data. */
const STEP_DOWN_TIMEOUT_MS = 4_000;

export default defineSystem({
  name: 'mongodb',
  about: 'a MongoDB replica set: a primary and secondaries, with automatic failover',
  readySeconds: 60,
  ports: { client: 27017 },
  options: {
    'write-concern': {
      about:
        'majority: writes are acknowledged when a majority has them in its journal; 1: when the primary has them',
      default: 'majority',
      choices: ['majority', '1'],
    },
    reads: {
      about:
        'linearizable: a majority confirms the read; majority: the primary’s latest data that a majority has; local: its latest data, MongoDB’s default; own: the latest data of the server on the client’s node',
      default: 'linearizable',
      choices: ['linearizable', 'majority', 'local', 'own'],
    },
    'read-concern': {
      about:
        'in the workload sessions, which reads on the client’s node. majority: only data that a majority has; local: the latest data',
      default: 'majority',
      choices: ['majority', 'local'],
    },
    tokens: tokensOption,
  },
  packages: () => ['mongodb@7'],
  recipe(self, _, { runtime }) {
    const [bind_ip = '', port = ''] = self.address('client').split(':');
    const flags = {
      replSet: SET,
      config: `${self.data}/${CONFIG}`,
      bind_ip,
      port,
      wiredTigerCacheSizeGB: '0.25',
      // Data folders are kept after a violation, so they should be small.
      oplogSize: '64',
      wiredTigerEngineConfigString: 'log=(file_max=8MB)',
    };
    const parameters = {
      diagnosticDataCollectionEnabled: 'false',
      // A secondary stays with an isolated primary until it has not answered for this long, in s, and then tries it once more.
      // Until then, a new primary has no majority for its writes. The defaults are 5 and 1.
      oplogNetworkTimeoutBufferSeconds: '1',
      oplogFetcherSteadyStateMaxFetcherRestarts: '0',
    };
    return {
      command: [
        'mongod',
        '--quiet',
        // Its path would be the same for all nodes of a machine.
        '--nounixsocket',
        ...Object.entries(flags).flatMap(([name, value]) => [`--${name}`, value]),
        ...Object.entries(parameters).flatMap(([name, value]) => ['--setParameter', `${name}=${value}`]),
      ],
      files: filesOf(self, FIRST_FOLDER),
      ...(usesImages(runtime) && imageOfInstalled()),
    };
  },
  /**
   * Before the replica set exists, a node is ready when it answers. Later it must also know a primary, and have copied the data if it
   * is new.
   */
  async ready(node, context) {
    const hello = await helloOf(node, context);
    if (hello.isreplicaset !== true || (await hasJoined(node, context))) requireMember(hello);
  },
  version: async (node, context) => (await commandOnce(node, { buildInfo: 1 }, context))['version'] as string,
  async setup(nodes, context) {
    const config = {
      _id: SET,
      members: nodes.map(({ name, member }, i) => {
        if (member === undefined) throw new Error(`this runtime does not provide the address of ${name}`);
        return { _id: i, host: member.address('client') };
      }),
      // A primary is replaced when it was silent for 2 s. The default is 10 s.
      settings: { electionTimeoutMillis: 2_000, heartbeatIntervalMillis: 500 },
    };
    await commandOnce(nodes[0] as Node, { replSetInitiate: config }, context, INITIATE_TIMEOUT_MS);
    // Until a member has copied the data, it answers no reads and cannot be elected.
    for (const node of nodes)
      while (
        !(await helloOf(node, context)
          .then(requireMember)
          .then(
            () => true,
            () => false,
          ))
      )
        await context.time.sleep(50, context.signal);
    // An elected primary does not accept writes at once.
    while ((await findPrimaries(nodes, context)).length === 0) await context.time.sleep(50, context.signal);
  },
  leaders: findPrimaries,
  roles: {
    names: ['secondary'],
    async of(node, context) {
      const { isWritablePrimary, secondary } = await helloOf(node, context);
      return isWritablePrimary ? 'leader' : secondary ? 'secondary' : undefined;
    },
  },
  membership,
  admin: {
    'step-down': {
      about: 'make the primary a secondary, so that another server is elected',
      atLeader: true,
      async run(at, context) {
        await commandOnce(
          at,
          { replSetStepDown: 5, secondaryCatchUpPeriodSecs: 2 },
          context,
          STEP_DOWN_TIMEOUT_MS,
        );
        const { isWritablePrimary } = await helloOf(at, context);
        if (isWritablePrimary) throw new Error(`${at.name} is still the primary`);
        return `${at.name} is not the primary any more`;
      },
    },
  },
  clients: [...clients, causalSessionsClient, watchClient],
  // Transactions read from a snapshot. They are not serializable.
  promises: (options, workload) =>
    workload === 'sessions' ? promisesToSessions(options) : ['linearizable', 'snapshot-isolation'],
});

function requireMember({ primary, secondary, isWritablePrimary }: Hello): void {
  if (primary === undefined) throw new Error('it knows no primary');
  if (!secondary && !isWritablePrimary) throw new Error('it is neither primary nor secondary');
}

/** Whether the node was added to an existing replica set, which may not have told it yet. */
async function hasJoined(node: Node, context: SystemContext): Promise<boolean> {
  const { parsed } = await commandOnce(node, { getCmdLineOpts: 1 }, context);
  return !(parsed as { storage: { dbPath: string } }).storage.dbPath.endsWith(`/${FIRST_FOLDER}`);
}

/** What a server tells about itself. */
interface Hello {
  /** Only if it does not belong to a replica set yet. */
  readonly isreplicaset?: true;
  readonly isWritablePrimary?: boolean;
  readonly secondary?: boolean;
  /** The address of the primary that it knows. */
  readonly primary?: string;
  readonly electionId?: { toHexString(): string };
}

const helloOf = (node: Node, context: SystemContext): Promise<Hello> =>
  commandOnce(node, { hello: 1 }, context);

/** The nodes that consider themselves the primary. */
async function findPrimaries(nodes: readonly Node[], context: SystemContext): Promise<readonly Leader[]> {
  const answers = await Promise.all(nodes.map((node) => helloOf(node, context).catch((): Hello => ({}))));
  return nodes.flatMap(({ name }, i): Leader[] => {
    const { isWritablePrimary, electionId } = answers[i] as Hello;
    // The last 8 bytes are the term.
    const term = Number.parseInt(electionId?.toHexString().slice(8) ?? '', 16);
    return isWritablePrimary === true ? [{ node: name, term }] : [];
  });
}
