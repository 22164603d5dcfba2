import { clientsOn, defineSystem, type Node, parseAddress } from 'labrys';
import set from 'labrys/workloads/set';
import { condaVersions } from '../../shared/install/conda-versions.ts';
import { askerOf, HttpApi } from '../../shared/clients/http-api.ts';

const TEMPORAL = { name: 'Temporal', port: 'http' };
const WORKFLOWS = '/api/v1/namespaces/default/workflows';
const NOT_FOUND = /^404: .*workflow not found/;

const versions = condaVersions('temporalio-cli', '1.7.0', { program: 'temporal' });
const ask = askerOf(TEMPORAL);

interface HistoryPage {
  readonly history: {
    readonly events: readonly { workflowExecutionSignaledEventAttributes?: { input: [number] } }[];
  };
  readonly nextPageToken?: string;
}

/**
 * Stores each set as a workflow, which is started by its first signal. No worker runs the workflow, so the signals are
 * only recorded in its history. Development servers do not form a cluster, so all clients use the first node.
 */
const setClient = clientsOn(({ nodes }) => new HttpApi(TEMPORAL, nodes[0] as Node))(set, (api) => ({
  async add({ key, value, signal }) {
    const json = { workflowType: { name: 'collect' }, taskQueue: { name: 'none' }, signalInput: [value] };
    await api.text({ path: `${WORKFLOWS}/${key}/signal-with-start/add`, json, signal });
  },
  async read({ key, signal }) {
    const elements: number[] = [];
    let token = '';
    do {
      const path = `${WORKFLOWS}/${key}/history?nextPageToken=${encodeURIComponent(token)}`;
      const page = await api.json<HistoryPage>({ path, negative: NOT_FOUND, signal });
      for (const event of page?.history.events ?? [])
        elements.push(...(event.workflowExecutionSignaledEventAttributes?.input ?? []));
      token = page?.nextPageToken ?? '';
    } while (token !== '');
    return elements;
  },
}));

export default defineSystem({
  name: 'temporal',
  about: 'Temporal’s development server: one process with SQLite, whose workflows receive signals',
  size: 1,
  rate: 30,
  readySeconds: 90,
  ports: { grpc: 7233, http: 7243 },
  options: {
    store: {
      about:
        'where data is kept: file uses SQLite in the data directory; memory is the development server’s default',
      default: 'file',
      choices: ['file', 'memory'],
    },
    version: versions.option,
  },
  recipe: (self, _, settings) => ({
    command: [
      'temporal',
      'server',
      'start-dev',
      '--headless',
      '--disable-config-file',
      // Listen on all addresses, because Temporal's internal services reach each other at 127.0.0.1.
      '--ip=0.0.0.0',
      `--port=${parseAddress(self.address('grpc')).port}`,
      `--http-port=${parseAddress(self.address('http')).port}`,
      ...(settings.options['store'] === 'memory' ? [] : [`--db-filename=${self.data}/temporal.db`]),
    ],
    ...versions.recipeOf(settings),
    env: { ...versions.recipeOf(settings).env, HOME: self.data },
  }),
  async ready(node, context) {
    await ask(node, context, `${WORKFLOWS}/ready`, { negative: NOT_FOUND });
  },
  /**
   * The `version` option selects a version of Temporal's CLI. The server is built into the CLI, but has a different
   * version number.
   */
  async version(node, context) {
    const { serverVersion } = await ask<{ serverVersion: string }>(node, context, '/api/v1/system-info');
    const cli = versions.selected(context.settings);
    return cli === undefined ? serverVersion : `${cli} (server ${serverVersion})`;
  },
  clients: [setClient],
  known: [
    {
      signature: 'set/set-full/lost',
      reason:
        'A power failure can undo the last acknowledged signal, because SQLite’s deletion of its rollback journal is not synced.',
      issue: 'findings/temporal-unsynced-commit.sh',
      when: { options: { store: ['file'] }, during: ['lost-names'] },
    },
    {
      signature: '*/crash',
      reason:
        'A restarted server answers requests before its worker service has started, and exits if that start times out.',
      issue: 'docker/products/temporal/README.md#behavior-to-be-aware-of',
      when: { message: ['failed to start service worker: context deadline exceeded'] },
    },
  ],
  // The elements are spread over many sets, because a workflow accepts only 10,000 signals and every read fetches all
  // of them.
  workloads: { set: { workload: 'set', with: { sets: '30' } } },
});
