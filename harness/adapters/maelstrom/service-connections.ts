import { seeded, type Node, type Settings } from '../../index.ts';
import { BridgeConnection, type Message } from './bridge-connection.ts';
import { createServices } from './services.ts';

/**
 * The harness's own connections, one to each node, over which the nodes reach Maelstrom's services. A
 * connection ends when its node exits, so they need not be closed.
 */
export interface ServiceConnections {
  connect(node: Node, signal: AbortSignal): Promise<BridgeConnection>;
}

/**
 * The service connections of a run, which is identified by its settings object. The services keep their data
 * when nodes restart, until the run ends.
 */
export function serviceConnections(settings: Settings): ServiceConnections {
  const existing = byRun.get(settings);
  if (existing) return existing;
  const created = createServiceConnections();
  byRun.set(settings, created);
  return created;
}

const byRun = new WeakMap<Settings, ServiceConnections>();

function createServiceConnections(): ServiceConnections {
  const services = createServices(seeded(1));
  const connections = new Map<string, BridgeConnection>();
  return {
    async connect(node, signal) {
      const existing = connections.get(node.name);
      if (existing?.open) return existing;
      const connection = await BridgeConnection.open(
        node.address('node'),
        {
          names: Object.keys(services),
          onMessage: ({ src, dest, body }: Message) => {
            const reply = services[dest]?.(src, body);
            if (reply)
              connection.send({ src: dest, dest: src, body: { ...reply, in_reply_to: body['msg_id'] } });
          },
        },
        signal,
      );
      connections.set(node.name, connection);
      return connection;
    },
  };
}
