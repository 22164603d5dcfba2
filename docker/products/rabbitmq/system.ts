import { clientsOn, defineSystem, type Member, type Node } from 'labrys';
import queue from 'labrys/workloads/queue';
import { RESOURCE_FAILURES } from '../../shared/fail-stops.ts';
import { debianVersions } from '../../shared/install/debian-image.ts';
import { installationOption, syncInstallation } from '../../shared/install/installation.ts';
import { connectTo, Queues } from './connection.ts';
import { known } from './known.ts';

const versions = debianVersions('rabbitmq', import.meta.dirname, {
  '3.10.8': 'bookworm',
  '4.0.5': 'trixie',
  '4.3.6': 'sid',
});

/** The shared secret that Erlang nodes use to authenticate each other. */
const COOKIE = 'labrys';

/**
 * The script that starts a server. It starts `epmd` first, because RabbitMQ would otherwise do so through a second
 * Erlang VM, which has been seen to hang with Erlang 29. It also bypasses the wrapper that Debian's package puts on the
 * PATH, which would run the server as another user.
 */
const START = `
epmd -daemon
server=$(command -v rabbitmq-server || echo /usr/sbin/rabbitmq-server)
[ "$server" != /usr/sbin/rabbitmq-server ] || server=/usr/lib/rabbitmq/bin/rabbitmq-server
exec "$server"`;

/**
 * A shell expression for the directory that contains Erlang's programs. It is needed because not all packages put
 * `erl_call` on the PATH.
 */
const BESIDE_ERLANG = '$(dirname "$(readlink -f "$(command -v erl)")")';

/**
 * The queues that a swarm can use. They are declared before the load, because a node forgets a new queue's messages if it
 * is killed within {@link REGISTRATION_MS}. That known loss could not be told apart from any other.
 */
const QUEUES = Array.from({ length: 8 }, (_, i) => `x${i}`);
const REGISTRATION_MS = 2000;

export default defineSystem({
  name: 'rabbitmq',
  about: 'RabbitMQ from Debian’s packages: quorum queues, which are replicated by Raft',
  known,
  // Each node needs 7 s of CPU time to start, and the nodes join one after another.
  readySeconds: 240,
  failStops: RESOURCE_FAILURES,
  ports: { amqp: 5672, erlang: 25672 },
  options: {
    confirms: {
      about:
        'with yes, a message counts as sent once a majority has it (publisher confirms); with no, as soon as it is on its way',
      default: 'yes',
      choices: ['yes', 'no'],
    },
    installation: installationOption,
    version: versions.option,
  },
  packages: () => ['amqplib@2'],
  recipe(self, members, { options }) {
    const config = {
      'listeners.tcp.1': self.address('amqp'),
      loopback_users: 'none',
      'log.console': 'true',
      'log.console.level': 'warning',
      'log.file': 'false',
      cluster_partition_handling: 'pause_minority',
      'cluster_formation.peer_discovery_backend': 'classic_config',
      // At startup, the first node tries ten times to join the other nodes. These attempts always fail, because the
      // other nodes are waiting for the first one. Shorten the interval between the attempts, which would otherwise
      // take 5 s in total.
      'cluster_formation.discovery_retry_interval': '100',
      ...Object.fromEntries(
        members.map((member) => [
          `cluster_formation.classic_config.nodes.${member.number}`,
          erlangName(member),
        ]),
      ),
      // A node is considered down if it does not respond for this many seconds. With the default of 60, RabbitMQ would
      // not notice any partition during a run.
      net_ticktime: '5',
    };
    return {
      command: ['bash', '-c', START],
      env: {
        HOME: self.data,
        RABBITMQ_NODENAME: erlangName(self),
        RABBITMQ_USE_LONGNAME: 'true',
        RABBITMQ_DIST_PORT: self.address('erlang').split(':').at(-1) as string,
        RABBITMQ_CONFIG_FILE: `${self.data}/rabbitmq.conf`,
        RABBITMQ_MNESIA_BASE: `${self.data}/mnesia`,
        RABBITMQ_LOG_BASE: `${self.data}/log`,
        RABBITMQ_ENABLED_PLUGINS_FILE: `${self.data}/enabled_plugins`,
        // This makes the start script replace itself with Erlang, instead of leaving a shell that waits for it.
        RUNNING_UNDER_SYSTEMD: 'true',
        // Idle Erlang schedulers must not busy-wait, because all nodes may share one machine.
        RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: `-setcookie ${COOKIE} +S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none`,
      },
      files: {
        'rabbitmq.conf': Object.entries(config)
          .map(([name, value]) => `${name} = ${value}\n`)
          .join(''),
        enabled_plugins: '[].\n',
      },
      ...versions.imageOf(options),
    };
  },
  async ready(node) {
    await (await connectTo(node.address('amqp'))).close();
  },
  async version(node) {
    const connection = await connectTo(node.address('amqp'));
    await connection.close();
    return connection.connection.serverProperties.version;
  },
  /**
   * Waits until all nodes have joined, because a queue is replicated only to the nodes that are in the cluster when the
   * queue is declared. Then it declares the queues.
   */
  async setup(nodes, context) {
    const { settings, signal, time } = context;
    // Try both function names, because `list_running` was called `all_running` in RabbitMQ 3. We use `erl_call` because
    // `rabbitmqctl` takes ten times as long.
    const command = `PATH=$PATH:${BESIDE_ERLANG}; for f in list_running all_running; do erl_call -name "$RABBITMQ_NODENAME" -c ${COOKIE} -a "rabbit_nodes $f []"; done`;
    for (;;) {
      const answer = await (nodes[0] as Node).exec?.(['bash', '-c', command], signal);
      const running = new Set(answer?.stdout.match(/rabbit@[\d.]+/g));
      if (running.size === nodes.length) break;
      await time.sleep(200, signal);
    }
    for (const [i, queue] of QUEUES.entries()) {
      const client = new Queues((nodes[i % nodes.length] as Node).address('amqp'), settings);
      try {
        await client.declare(queue, signal);
      } finally {
        await client.close();
      }
    }
    await time.sleep(REGISTRATION_MS, signal);
    await syncInstallation(nodes, context);
  },
  clients: [
    clientsOn(({ node, settings }) => new Queues(node.address('amqp'), settings))(queue, (queues) => ({
      enqueue: ({ key, value, signal }) => queues.enqueue(`${key}`, value, signal),
      dequeue: ({ key, signal }) => queues.dequeue(`${key}`, signal),
    })),
  ],
});

const erlangName = ({ host }: Member): string => `rabbit@${host}`;
