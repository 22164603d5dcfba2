/** Stores filler znodes, and compares the trees of the servers. */
import type { AdminOperation, Node, SystemContext } from 'labrys';
import { checksumOf, namesOf, requireAgreement } from '../../shared/stored-data/agreement.ts';
import { rowsOf, slicesOf } from '../../shared/stored-data/ballast.ts';
import { KeyBallast } from '../../shared/stored-data/key-ballast.ts';
import { SESSION_TIMEOUT_MS } from './client.ts';
import { changeScratchTree, checkScratchTrees } from './random-commands/random-commands.ts';
import { creation, deletion, getAll, getChildren, sync, transact, update } from './requests.ts';
import { Session } from './session.ts';

/** Runs `act` in a new session, after its server has caught up with the leader. */
async function inSession<T>(
  node: Node,
  signal: AbortSignal,
  act: (session: Session) => Promise<T>,
): Promise<T> {
  const session = await Session.open(node.address('client'), SESSION_TIMEOUT_MS);
  try {
    await sync(session, signal);
    return await act(session);
  } finally {
    session.close();
  }
}

/** A slice is a znode with a child for each row. The znode's own version is that of the slice. */
export const ballast = new KeyBallast({
  read: (node, slice, { signal }) =>
    inSession(node, signal, async (session) => {
      const [parent, keys] = [`/ballast${slice}`, rowsOf(slice, 0).map(([key]) => key)];
      const [first, ...found] = await getAll(
        session,
        [parent, ...keys.map((key) => `${parent}/${key}`), parent],
        signal,
      );
      if (first?.version !== found.pop()?.version)
        throw new Error('the slice changed while it was being read');
      const rows = found.flatMap((one, i) => (one ? [[keys[i] as string, Number(one.data)] as const] : []));
      return first && { version: first.version, rows: new Map(rows) };
    }),
  write: (node, slice, { before, after }, { signal }) =>
    inSession(node, signal, async (session) => {
      const parent = `/ballast${slice}`;
      const removed = [...(before?.rows.keys() ?? [])].filter((key) => !after.rows.has(key));
      const changes = [
        before ? update(parent, '', before.version) : creation(parent, ''),
        ...removed.map((key) => deletion(`${parent}/${key}`)),
        ...[...after.rows].map(([key, value]) =>
          (before?.rows.has(key) ? update : creation)(`${parent}/${key}`, `${value}`),
        ),
      ];
      await transact(session, changes, () => undefined, signal);
    }),
});

/** A server takes snapshots by itself, so the only maintenance is that of an application's data. */
export const admin: Readonly<Record<string, AdminOperation>> = {
  'bulk-change': {
    about: 'delete, update and create filler znodes in large transactions; it needs the option ballast',
    async run(at, context) {
      const slices = slicesOf(context.settings);
      if (slices === 0) throw new Error('there are no filler znodes, because the option ballast is 0');
      for (let slice = 0; slice < slices; slice++) await ballast.change(at, slice, context);
      await ballast.check(at, context);
      return `${at.name} has the next version of ${slices} slices`;
    },
  },
  'random-commands': changeScratchTree,
};

/** Returns a line for each descendant of a znode, with its path, its data and its version. */
async function linesOf(session: Session, parent: string, signal: AbortSignal): Promise<readonly string[]> {
  const names = await getChildren(session, parent || '/', signal);
  // Each server writes its own configuration to `/zookeeper`.
  const paths = names
    .map((name) => `${parent}/${name}`)
    .filter((path) => path !== '/zookeeper')
    .toSorted();
  const groups: (readonly string[])[] = [];
  for (const [i, found] of (await getAll(session, paths, signal)).entries()) {
    groups.push([`${paths[i]} ${found?.data} ${found?.version}`]);
    if (found?.children) groups.push(await linesOf(session, paths[i] as string, signal));
  }
  return groups.flat();
}

/** Compares all znodes of all servers, and checks the filler znodes. See {@link System.verify}. */
export async function verify(nodes: readonly Node[], context: SystemContext): Promise<string> {
  const { signal } = context;
  await requireAgreement('their znodes', nodes, context, async () => {
    const trees = await Promise.all(
      nodes.map((node) => inSession(node, signal, (session) => linesOf(session, '', signal))),
    );
    return trees.map((lines) => `${lines.length} znodes with the checksum ${checksumOf(lines)}`);
  });
  await ballast.check(nodes[0] as Node, context);
  await checkScratchTrees(nodes, context);
  return `all znodes on ${namesOf(nodes)}`;
}
