import { defineSystem, type Leader, type Node, type SystemContext, UsageError } from 'labrys';
import { OF_MONGODB } from '../../shared/fail-stops.ts';
import { tokensOption } from '../../shared/clients/session-tokens.ts';
import { known } from './known.ts';
import { clients } from './clients.ts';
import { SET } from './config.ts';
import { commandOnce, type Hello, helloOf, expectedErrors } from './connection.ts';
import { COLLECTION_OF, forms } from './forms.ts';
import { membership } from './membership.ts';
import { amidRandomCommands, startRandomCommands, verifyScratch } from './random-commands/random-commands.ts';
import {
  compact,
  createCollections,
  mongodRecipe,
  options,
  packages,
  promisesOf,
  serverPaths,
  version,
} from './server.ts';
import { causalSessionsClient, promisesToSessions } from './sessions.ts';
import { ballast, createIndex, prepareCollection, verify } from './stored-data.ts';
import { isVersion42 } from './versions.ts';
import { watchClient } from './watch.ts';

/**
 * The timeout for `replSetInitiate`, which contacts all members and syncs the disk. It has taken more than a second on
 * a busy machine.
 */
const INITIATE_TIMEOUT_MS = 30_000;
/** The timeout for stepping down. The primary first waits up to 2 s for a secondary to catch up. */
const STEP_DOWN_TIMEOUT_MS = 4_000;

export default defineSystem({
  name: 'mongodb',
  known,
  about: 'a MongoDB replica set: a primary and secondaries, with automatic failover',
  readySeconds: 60,
  failStops: OF_MONGODB,
  ports: { client: 27017 },
  options: {
    ...options,
    'write-concern': {
      ...options['write-concern'],
      variations: (_, workload) => (workload === 'own-keys' ? ['1'] : []),
    },
    'read-concern': {
      about:
        'in the workload sessions, which reads on the client’s node. majority: only data that a majority has; local: the latest data',
      default: 'majority',
      choices: ['majority', 'local'],
      // If both concerns are weak, nothing is guaranteed.
      variations: (chosen, workload) =>
        workload !== 'sessions' || chosen['write-concern'] === '1' ? [] : ['majority', 'majority', 'local'],
    },
    'key-field': {
      about:
        'the field by which clients find a document. key: a field with a unique index, for which concurrent upserts compete',
      default: '_id',
      choices: ['_id', 'key'],
      variations: (_, workload = '') => (Object.hasOwn(COLLECTION_OF, workload) ? ['_id', '_id', 'key'] : []),
    },
    ballast,
    tokens: tokensOption,
  },
  packages,
  minNodes(settings, workload) {
    if (workload === 'watch' && isVersion42(settings))
      throw new UsageError('the workload watch needs snapshot reads, which MongoDB 4.2 does not support', {
        hint: 'Use version 5.0 or later, or another workload.',
      });
    return 1;
  },
  // Unlike `sessions`, this workload does not require that acknowledged writes survive, so it suits a weak write concern.
  workloads: { 'own-keys': { workload: 'sessions', with: { ownKeys: 'true' } } },
  swarmWorkloads: (options) =>
    [...clients, causalSessionsClient, ...(isVersion42({ options }) ? [] : [watchClient])]
      .map(({ workload }) => workload)
      .concat('own-keys'),
  recipe: (self, _, settings) =>
    mongodRecipe(self, settings, ['--replSet', SET], {
      // Make secondaries give up quickly on an isolated primary. As long as they are trying to replicate from it, a new
      // primary cannot get a majority for its writes. By default, a secondary waits 5 s for a response from the old
      // primary, and then retries once.
      ...(!isVersion42(settings) && { oplogNetworkTimeoutBufferSeconds: 1 }),
      oplogFetcherSteadyStateMaxFetcherRestarts: 0,
    }),
  rarePaths: (options, workload) => ({
    ...serverPaths(options, workload),
    'a primary stepped down':
      /transition to SECONDARY from PRIMARY|"newState":"SECONDARY","oldState":"PRIMARY"/,
    'a member rolled back writes': /Rollback complete/,
    ...(!isVersion42({ options }) && { 'a new member copied all data': /Initial sync done/ }),
  }),
  /**
   * Before the replica set exists, a node is ready as soon as it responds. Afterward, it must also know which member is
   * the primary and, if it has just joined, must have finished its initial sync.
   */
  async ready(node, context) {
    const hello = await helloOf(node, context);
    if (hello.isreplicaset !== true || (await hasJoined(node, context))) requireMember(hello);
  },
  version,
  async setup(nodes, context, workload = '') {
    const config = {
      _id: SET,
      members: nodes.map(({ name, member }, i) => {
        if (member === undefined) throw new Error(`this runtime does not provide the address of ${name}`);
        return { _id: i, host: member.address('client') };
      }),
      // The primary is replaced if it does not respond for 2 s. The default is 10 s.
      settings: { electionTimeoutMillis: 2_000, heartbeatIntervalMillis: 500 },
    };
    await commandOnce(nodes[0] as Node, { replSetInitiate: config }, context, INITIATE_TIMEOUT_MS);
    // The first election would otherwise wait for its timeout.
    while (!(await stepUp(nodes[0] as Node, context))) await context.time.sleep(100, context.signal);
    // Wait for every member's initial sync, because until then a member cannot serve reads or be elected.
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
    // A newly elected primary does not accept writes immediately.
    let primary: Leader | undefined;
    while ((primary = (await findPrimaries(nodes, context))[0]) === undefined)
      await context.time.sleep(50, context.signal);
    const writable = nodes.find(({ name }) => name === primary.node) as Node;
    // In MongoDB 4.2, a transaction cannot create a collection.
    if (isVersion42(context.settings)) await createCollections(writable, context);
    await prepareCollection(writable, context, workload);
    startRandomCommands(nodes, context);
  },
  verify: async (nodes, context, workload) =>
    verifyScratch(nodes, context, await verify(nodes, context, workload)),
  leaders: findPrimaries,
  roles: {
    names: ['secondary'],
    async of(node, context) {
      const { ismaster, secondary } = await helloOf(node, context);
      return ismaster ? 'leader' : secondary ? 'secondary' : undefined;
    },
  },
  membership,
  // Version 4.2 cannot change its members safely, so a swarm must not reserve tests for wiping and adding nodes.
  intolerantOf: (options) => (isVersion42({ options }) ? ['write'] : []),
  admin: {
    compact: amidRandomCommands({
      about: 'rewrite the collections of one server, and release their unused space',
      run: compact,
    }),
    'create-index': amidRandomCommands(createIndex),
    'step-down': amidRandomCommands({
      about: 'make the primary a secondary, so that another server is elected',
      atLeader: true,
      async run(at, context) {
        await commandOnce(
          at,
          { replSetStepDown: 5, secondaryCatchUpPeriodSecs: 2 },
          context,
          STEP_DOWN_TIMEOUT_MS,
        );
        const { ismaster } = await helloOf(at, context);
        if (ismaster) throw new Error(`${at.name} is still the primary`);
        return `${at.name} is not the primary any more`;
      },
    }),
  },
  clients: [...clients, causalSessionsClient, watchClient],
  forms,
  expectedErrors,
  promises: (options, workload) =>
    workload === 'sessions' || workload === 'own-keys' ? promisesToSessions(options) : promisesOf(options),
});

/** Makes a node call an election unless it knows a primary, and returns whether there is a primary afterward. */
async function stepUp(node: Node, context: SystemContext): Promise<boolean> {
  try {
    if ((await helloOf(node, context)).primary === undefined)
      await commandOnce(node, { replSetStepUp: 1 }, context);
    return true;
  } catch {
    return false;
  }
}

function requireMember({ primary, secondary, ismaster }: Hello): void {
  if (primary === undefined) throw new Error('it knows no primary');
  if (!secondary && !ismaster) throw new Error('it is neither primary nor secondary');
}

/**
 * Whether the node was added after the replica set was created. The result is true even if the other members have not
 * contacted the node yet.
 */
async function hasJoined(node: Node, context: SystemContext): Promise<boolean> {
  const { parsed } = await commandOnce(node, { getCmdLineOpts: 1 }, context);
  return 'directoryPerDB' in (parsed as { storage: object }).storage;
}

/** Returns the nodes that consider themselves the primary. */
async function findPrimaries(nodes: readonly Node[], context: SystemContext): Promise<readonly Leader[]> {
  const answers = await Promise.all(nodes.map((node) => helloOf(node, context).catch((): Hello => ({}))));
  return nodes.flatMap(({ name }, i): Leader[] => {
    const { ismaster, electionId } = answers[i] as Hello;
    // The last 8 bytes of the election id are the term.
    const term = Number.parseInt(electionId?.toHexString().slice(8) ?? '', 16);
    return ismaster === true ? [{ node: name, term }] : [];
  });
}
