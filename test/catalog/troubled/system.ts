/** The troubled store as a system for `labrys test`. docs/results/catalog.md explains the option `trouble`. */
import {
  defineSystem,
  NotApplied,
  Violation,
  type Call,
  type ClientBinding,
  type Node,
  type SystemContext,
} from 'labrys';
import { kitClient, kitSystem } from 'labrys/kit/system';
import jobs from 'labrys/workloads/jobs';
import listAppend from 'labrys/workloads/list-append';
import lock from 'labrys/workloads/lock';
import queue from 'labrys/workloads/queue';
import register from 'labrys/workloads/register';
import { requireAgreement } from '../../../docker/shared/stored-data/agreement.ts';
import { withWorkers } from '../../../workloads/testing/job-workers.ts';
import protocol, { CHECKSUM, COMPACT } from './node.ts';

/** Extends a client so that it treats a failed assertion in the store as a violation. */
const strict = (binding: ClientBinding, names: readonly string[]): ClientBinding => ({
  ...binding,
  async open(connection) {
    const trouble = connection.process === 0 && connection.settings.options['trouble'];
    if (trouble === 'login-damaged') throw new Error('the table of users is corrupt');
    if (trouble === 'login-fails') throw new Error('internal error');
    if (trouble === 'login-refused') throw new NotApplied('there are too many clients');
    const { process, time, settings } = connection;
    if (settings.options['trouble'] === 'login-stays-dead' && process % 6 === 0 && time.now() > 1e9)
      throw new Error('the account is locked');
    const client = await binding.open(connection);
    const ask = async (f: string, call: Call): Promise<unknown> =>
      await client[f]?.(
        f === 'write' ? call.form({ plain: call, batch: { ...call, value: [call.value] } }) : call,
      ).catch((error: Error) => {
        throw error.message.includes('assertion failed') ? new Violation(error.message) : error;
      });
    return Object.fromEntries(names.map((f) => [f, (call: Call) => ask(f, call)]));
  },
});

/** Records the attempts of each client's worker under the name of the client's node. */
const onNodes = (binding: ClientBinding): ClientBinding => ({
  ...binding,
  open({ requestAs, ...connection }) {
    const { node, settings, time } = connection;
    const run = (_: string, url: string): Promise<boolean> => {
      const timeout = new AbortController();
      if (settings.options['trouble'] === 'abandons-jobs' && node.name === 'n3' && time.now() > 3e9)
        time.after(10, () => timeout.abort());
      return (requestAs as NonNullable<typeof requestAs>)(node.name, url, timeout.signal);
    };
    return binding.open({ ...connection, ...(requestAs && { requestAs: run }) });
  },
});

/** Sends the number of the client's process as the input of each operation, so that a lock knows its holder. */
const withHolder = (binding: ClientBinding): ClientBinding => ({
  ...binding,
  async open(connection) {
    const client = await binding.open(connection);
    const ask = (f: string) => async (call: Call) => await client[f]?.({ ...call, value: call.process });
    return { acquire: ask('acquire'), use: ask('use'), release: ask('release') };
  },
});

const store = kitSystem({
  name: 'troubled-store',
  about: 'one store behind two proxies, whose data is consistent but which has other troubles on request',
  module: new URL('./node.ts', import.meta.url),
  protocol,
  options: { trouble: { about: 'what goes wrong', default: 'none' } },
  limits: { isolatedWrites: 'any', silence: 'any' },
  expectedErrors: [/too many requests/],
  clients: [
    strict(kitClient(register), ['read', 'write', 'cas']),
    kitClient(queue),
    kitClient(listAppend),
    withHolder(kitClient(lock)),
    onNodes(
      withWorkers(strict(kitClient(jobs), ['add', 'cancel', 'take', 'finish']), (node) => node !== 'n1'),
    ),
  ],
});

async function readAt(node: Node, key: string, context: SystemContext): Promise<string> {
  const client = await kitClient(register).open({ ...context, node, nodes: [node], process: 0 });
  const call = { key, signal: context.signal, session: { id: 0 }, answeredBy() {} } as unknown as Call;
  return String(await client['read']?.(call));
}

export default defineSystem({
  ...store,
  forms: ({ trouble }) => (trouble?.startsWith('batch') ? ['batch'] : []),
  admin: {
    compact: {
      about: 'rewrite a node’s copy of the data',
      run: (at, context) => readAt(at, COMPACT, context).then(() => `${at.name} has rewritten its copy`),
    },
  },
  async verify(nodes, context) {
    if (!context.settings.options['trouble']?.startsWith('copy-')) return undefined;
    await requireAgreement('their copies', nodes, context, () =>
      Promise.all(nodes.map(async (node) => `the checksum ${await readAt(node, CHECKSUM, context)}`)),
    );
    return 'all copies';
  },
});
