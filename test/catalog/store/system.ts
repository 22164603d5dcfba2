/** The reference store as a system for `labrys test`. docs/results/catalog.md explains its options. */
import { NotApplied, type Call, type ClientBinding } from 'labrys';
import { kitClient, kitSystem } from 'labrys/kit/system';
import { loadWorkload } from '../../../harness/plan/plugins.ts';
import { withWorkers } from '../../../workloads/testing/job-workers.ts';
import { MISTAKES, TIMINGS, VARIANTS } from './mistakes.ts';
import protocol, { TOKEN_REFUSED } from './node.ts';
import { OPERATIONS } from './operations.ts';

const MAX_RETRIES = 3;
const RETRY_MS = 20;

/**
 * Returns the protocol kit's client for a workload, extended to retry within a call if the store's variant requires it.
 */
async function clientOf(workload: string): Promise<ClientBinding> {
  const binding = kitClient(await loadWorkload(workload));
  return {
    ...binding,
    async open(connection) {
      const client = await binding.open(connection);
      const retries = connection.settings.options['variant'] === 'retries' ? MAX_RETRIES : 0;
      const ask = async (f: string, call: Call, attempt = 0): Promise<unknown> => {
        try {
          return await client[f]?.(call);
        } catch (error) {
          if (!(error instanceof NotApplied)) throw error;
          if (error.message.includes(TOKEN_REFUSED)) call.session.token = undefined;
          else if (attempt < retries) await connection.time.sleep(RETRY_MS);
          else throw error;
          return ask(f, call, attempt + 1);
        }
      };
      const names = Object.keys(OPERATIONS[workload] ?? {});
      return Object.fromEntries(names.map((f) => [f, (call: Call) => ask(f, call)]));
    },
  };
}

export default kitSystem({
  name: 'reference-store',
  about: 'a primary with backups that serves every workload, and makes generic mistakes on request',
  module: new URL('./node.ts', import.meta.url),
  protocol,
  hasLeader: true,
  fixedLeader: true,
  options: {
    mistakes: { about: `mistakes, separated by commas: ${Object.keys(MISTAKES).join(', ')}`, default: '' },
    timing: { about: 'when the mistakes occur', default: 'always', choices: Object.keys(TIMINGS) },
    loadMs: { about: 'the value of --time in ms, by which the nodes tell the end', default: '30000' },
    variant: { about: 'a correct but unusual behavior', default: 'plain', choices: Object.keys(VARIANTS) },
  },
  clients: (await Promise.all(Object.keys(OPERATIONS).map(clientOf))).map((binding) => withWorkers(binding)),
});
