import { type Leader, type SystemContext, defineSystem, type Node, type System } from 'labrys';
import { RESOURCE_FAILURES } from '../../shared/fail-stops.ts';
import type { CondaVersions } from '../../shared/install/conda-versions.ts';
import { keyBallastOption } from '../../shared/stored-data/key-ballast.ts';
import { tokensOption } from '../../shared/clients/session-tokens.ts';
import { redisClients } from './clients.ts';
import { repairLog, replicationOptions, sentinelConfig, serverConfig } from './config.ts';
import { sendOnce, serverVersion, type Reply } from './connection.ts';
import { findPrimaries } from './find-primaries.ts';
import { forms } from './forms.ts';
import { randomCommandsOption } from './random-commands/random-commands.ts';
import { GET_PRIMARY, SERVICE, sentinelStore } from './sentinel-store.ts';
import { offsetsClient } from './sessions.ts';
import { admin, ballast, untilReplicated, verify } from './stored-data.ts';
import { known } from './known.ts';

/**
 * Creates a system that consists of a primary and its replicas, with automatic failover by Sentinel.
 *
 * @param name the name of the system, which is also the prefix of its programs: `redis` for `redis-server`
 */
export const sentinelSystem = (
  name: 'redis' | 'valkey',
  about: string,
  versions: Pick<CondaVersions, 'option' | 'recipeOf'>,
): System =>
  defineSystem({
    name,
    about,
    readySeconds: 60,
    // A Sentinel begins a failover after 2 s, and then needs time to inform the other Sentinels.
    electionSeconds: 10,
    // Sentinel does not promote a replica that has been disconnected for long, so a majority is not always enough.
    progress: 'none',
    failStops: RESOURCE_FAILURES,
    ports: { redis: 6379, sentinel: 26379 },
    options: {
      ...replicationOptions,
      reads: {
        about:
          'where to read: primary reads from the primary; own reads from the server on the client’s node, which may lag behind',
        default: 'primary',
        choices: ['primary', 'own'],
      },
      ballast: keyBallastOption,
      'random-commands': randomCommandsOption,
      tokens: tokensOption,
      version: versions.option,
    },
    packages: () => ['@redis/client@6'],
    recipe(self, members, settings) {
      const server = serverConfig(self, settings);
      const [first] = members;
      return {
        // A Bash script runs both the server and its Sentinel. When either exits, the script stops the other.
        command: [
          'bash',
          '-c',
          START_BOTH,
          `${name}-server`,
          `${self.data}/redis.conf`,
          `${self.data}/sentinel.conf`,
          `${name}-check-aof`,
          members.length > 1 ? '1.5' : '0',
        ],
        files: {
          'redis.conf':
            first === self ? server : `${server}replicaof ${first?.address('redis').replace(':', ' ')}\n`,
          'sentinel.conf': sentinelConfig(self, members),
        },
        ...versions.recipeOf(settings),
      };
    },
    /**
     * A node is ready when its server and its Sentinel agree on the server's role. They disagree after a failover,
     * until Sentinel reconfigures the old primary. That can take up to 8 s after the old primary becomes reachable
     * again. A primary without replicas is not ready either, because its Sentinel may not know about the failover yet.
     */
    async ready(node, context) {
      const [role, ...details] = (await sendOnce(node, 'redis', ['ROLE'], context)) as readonly Reply[];
      const primary = (await sendOnce(node, 'sentinel', GET_PRIMARY, context)) as readonly string[];
      await sendOnce(node, 'sentinel', ['SENTINEL', 'CKQUORUM', SERVICE], context);
      if (role === 'master') {
        const [, replicas] = details as unknown as [number, readonly Reply[]];
        if (primary.join(':') !== node.address('redis'))
          throw new Error('it is a primary, but its Sentinel reports another one');
        // A quorum of one Sentinel means that this is the only node.
        if (replicas.length > 0 || (await sentinelStatus(node, context))['quorum'] === '1') return;
        // Send a PING to find out why the primary has no replicas. Replicas begin their handshake with a PING, and a
        // primary rejects it after a disk error.
        await sendOnce(node, 'redis', ['PING'], context);
        throw new Error('it is a primary without replicas');
      } else {
        const [host, port, link] = details;
        if (primary.join(':') !== `${host as string}:${port as number}`)
          throw new Error('it replicates from a different primary than the one its Sentinel reports');
        if (link !== 'connected') throw new Error(`its replication link is ${link as string}, not connected`);
      }
    },
    version: serverVersion,
    /**
     * Waits until every Sentinel has discovered all the other Sentinels and all replicas. Until then, a failover is
     * impossible.
     */
    async setup(nodes, context) {
      for (const node of nodes) {
        for (;;) {
          const { 'num-other-sentinels': others, 'num-slaves': replicas } = await sentinelStatus(
            node,
            context,
          );
          if (Number(others) === nodes.length - 1 && Number(replicas) === nodes.length - 1) break;
          await context.time.sleep(50, context.signal);
        }
      }
      await ballast.create(nodes[0] as Node, context);
      await untilReplicated(nodes, context);
    },
    admin,
    verify,
    /**
     * Returns the primaries that clients are using, with Sentinel's failover epoch as the term. If there are two, the
     * one with the lower term is isolated and has been replaced. A replaced primary is omitted once the Sentinel on its
     * node learns of the failover. Clients stop using the server at that point, although it remains a primary for
     * several more seconds.
     */
    async leaders(nodes, context) {
      const primaries = await findPrimaries(nodes, context);
      const leaders = await Promise.all(
        primaries.map(async (primary): Promise<Leader[]> => {
          const node = nodes.find(({ name }) => name === primary.node) as Node;
          const {
            ip,
            port,
            'config-epoch': epoch,
          } = await sentinelStatus(node, context).catch((): Readonly<Record<string, Reply>> => ({}));
          const isInUse = `${ip as string}:${port as string}` === node.address('redis');
          return isInUse ? [{ ...primary, term: Number(epoch) }] : [];
        }),
      );
      return leaders.flat();
    },
    roles: {
      names: ['replica'],
      async of(node, context) {
        const [role] = (await sendOnce(node, 'redis', ['ROLE'], context)) as readonly Reply[];
        return role === 'master' ? 'leader' : 'replica';
      },
    },
    // These patterns apply only to Redis, because Valkey's log messages are worded differently.
    ...(name === 'redis' && {
      rarePaths: ({ aof }) => ({
        'a replica copied the whole data set': /Full resync from master/,
        'a replica caught up from the backlog': /Successful partial resynchronization/,
        ...(aof !== 'off' && {
          'the append-only file was rewritten': /Background AOF rewrite finished successfully/,
        }),
      }),
    }),
    clients: [...redisClients(sentinelStore), offsetsClient],
    forms,
    known,
  });

/**
 * The script that runs a server and its Sentinel. It first repairs the server's log. Sentinel starts `$4`
 * seconds after the servers, because if it does not find the replicas immediately, it waits 10 s before it checks again.
 * From version 7 on, a server must be told to allow `DEBUG DIGEST`, which the final check uses.
 */
const START_BOTH = `${repairLog('$3')}
$0 --version | grep -q ' v=[1-6][.]' || debug='--enable-debug-command yes'
$0 "$1" $debug & server=$!
(sleep $4; exec $0 "$2" --sentinel) & sentinel=$!
trap : TERM
wait -n
status=$?
kill $server $sentinel 2> /dev/null
wait
exit $status`;

/** Returns the state of the primary as seen by this node's Sentinel. */
async function sentinelStatus(node: Node, context: SystemContext): Promise<Readonly<Record<string, Reply>>> {
  const fields = (await sendOnce(node, 'sentinel', ['SENTINEL', 'MASTER', SERVICE], context)) as Reply[];
  return Object.fromEntries(
    Array.from({ length: fields.length / 2 }, (_, i) => [String(fields[2 * i]), fields[2 * i + 1] as Reply]),
  );
}
