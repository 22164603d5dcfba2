import { defineClient } from 'labrys';
import { RESOURCE_FAILURES } from '../shared/fail-stops.ts';
import { requestOnce } from '../products/etcd/api.ts';
import etcd from '../products/etcd/system.ts';
import { fixedOptions } from './shared/fixed-options.ts';
import { separateServers } from './shared/separate-servers.ts';

const { ready, version, leaders, clients, promises } = etcd;

export default defineClient({
  failStops: RESOURCE_FAILURES,
  ports: { client: 2379 },
  options: fixedOptions(etcd, 'reads', 'tokens'),
  ready,
  version,
  leaders,
  async setup(nodes, context) {
    const answers = await Promise.all(
      nodes.map((node) =>
        requestOnce<{ header: { cluster_id: string } }>(node, context, 'maintenance/status', {}),
      ),
    );
    if (new Set(answers.map(({ header }) => header.cluster_id)).size > 1) throw separateServers(nodes);
  },
  clients,
  promises,
});
