import { createHash } from 'node:crypto';
import type { AdminOperation, SystemContext, Node } from 'labrys';
import { requestOnce, requestLines, encode } from './api.ts';
import { amidRandomCommands } from './random-commands/random-commands.ts';
import { ballast } from './stored-data.ts';

const COMPACTION_TIMEOUT_MS = 8000;
/** The timeout for a leadership transfer. */
const TRANSFER_TIMEOUT_MS = 3000;

const amidOtherWrites = (operation: AdminOperation): AdminOperation =>
  ballast.around(amidRandomCommands(operation));

/** The maintenance commands that an operator would run with `etcdctl`. */
export const admin: Readonly<Record<string, AdminOperation>> = {
  compact: amidOtherWrites({
    about: 'compact the key-value store: discard all revisions before the current one',
    async run(at, context) {
      const { header } = await requestOnce<EtcdResponse>(at, context, 'kv/range', { key: encode('ready') });
      const revision = Number(header.revision);
      await requestOnce(at, context, 'kv/compaction', { revision, physical: true }, COMPACTION_TIMEOUT_MS);
      const before = { key: encode('ready'), revision: revision - 1, serializable: true };
      const error = await requestOnce(at, context, 'kv/range', before).then(
        () => undefined,
        (reason: unknown) => String(reason),
      );
      if (error?.includes('compacted') !== true)
        throw new Error(
          `a read at revision ${revision - 1} did not fail as compacted: ${error ?? 'it succeeded'}`,
        );
      return `${at.name} has discarded all revisions up to ${revision - 1}`;
    },
  }),
  defragment: amidOtherWrites({
    about: 'defragment a member’s database file; the member does not respond meanwhile',
    async run(at, context) {
      const before = await databaseFile(at, context);
      await requestLines(at, 'maintenance/defragment', {}, context.signal);
      const after = await databaseFile(at, context);
      if (after.file === before.file)
        throw new Error(`${at.name} has not replaced its database file: ${after.file}`);
      return `${at.name} has replaced its database file: ${before.bytes} bytes before, ${after.bytes} after`;
    },
  }),
  snapshot: amidOtherWrites({
    about: 'download a snapshot of a member’s database, as a backup does',
    async run(at, { signal }) {
      const chunks = (await requestLines(at, 'maintenance/snapshot', {}, signal)).map(
        (line) => (JSON.parse(line) as { result?: { blob?: string } }).result?.blob ?? '',
      );
      const all = Buffer.concat(chunks.map((blob) => Buffer.from(blob, 'base64')));
      // The last 32 bytes of the response are the SHA-256 checksum of the preceding bytes.
      const [snapshot, checksum] = [all.subarray(0, -32), all.subarray(-32)];
      if (!createHash('sha256').update(snapshot).digest().equals(checksum))
        throw new Error(`the snapshot of ${at.name} has a wrong checksum; it is ${all.length} bytes long`);
      return `snapshot of ${at.name}: ${snapshot.length} bytes, checksum correct`;
    },
  }),
  'move-leader': {
    about: 'transfer leadership to another member',
    atLeader: true,
    async run(at, context) {
      const { members } = await requestOnce<{ members: readonly EtcdMember[] }>(
        at,
        context,
        'cluster/member/list',
        {},
      );
      const { header, leader } = await statusOf(at, context);
      if (leader !== header.member_id) throw new Error(`${at.name} is not the leader`);
      const successor = members.find(({ ID, isLearner }) => ID !== leader && isLearner !== true);
      if (successor === undefined) throw new Error('there is no other voting member');
      await requestLines(at, 'maintenance/transfer-leadership', { targetID: successor.ID }, context.signal);
      for (
        const end = context.time.now() + TRANSFER_TIMEOUT_MS * 1e6;
        ;
        await context.time.sleep(20, context.signal)
      ) {
        const current = (await statusOf(at, context)).leader;
        if (current === successor.ID)
          return `${at.name} reports ${successor.name ?? successor.ID} as the leader`;
        if (context.time.now() >= end)
          throw new Error(`${at.name} reports ${current} as the leader, not ${successor.ID}`);
      }
    },
  },
};

interface EtcdResponse {
  readonly header: { readonly revision: string; readonly member_id: string };
}

interface EtcdMember {
  readonly ID: string;
  readonly name?: string;
  readonly isLearner?: boolean;
}

interface Status extends EtcdResponse {
  readonly leader?: string;
  readonly dbSize?: string;
}

const statusOf = (at: Node, context: SystemContext): Promise<Status> =>
  requestOnce<Status>(at, context, 'maintenance/status', {});

/**
 * Returns the size of a member's database (`bytes`), and the inode and path of its database file (`file`).
 */
async function databaseFile(
  at: Node,
  context: SystemContext,
): Promise<{ readonly file: string; readonly bytes: string }> {
  if (at.exec === undefined) throw new Error(`this runtime cannot run commands on ${at.name}`);
  const command = ['sh', '-c', 'stat -c "inode %i, %s bytes, %n" etcd/member/snap/db'];
  const { stdout } = await at.exec(command, context.signal);
  return {
    file: stdout.replaceAll(/, \d+ bytes/g, '').trim(),
    bytes: (await statusOf(at, context)).dbSize ?? '?',
  };
}
