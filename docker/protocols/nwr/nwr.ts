import {
  NotApplied,
  Unreachable,
  type Host,
  type Key,
  type ProtocolNode,
  type Protocol,
  quorum,
  withRules,
} from 'labrys/kit';
import { isBug, type Bug } from './bugs.ts';
import { elementsIn, EMPTY, numberIn, type Content, type Copy } from './copy.ts';
import { startHandoff } from './handoff.ts';
import { lastWriteWins, nextVersion } from './last-write-wins.ts';
import type { QuorumMessages, QuorumOperations } from './messages.ts';
import { parseOptions, type QuorumOptions } from './options.ts';
import { preferenceList, SloppyQuorum } from './preference-list.ts';
import { Replica } from './replica.ts';
import { vectorClocks } from './vector-clocks.ts';
import { quorumRules } from './rules.ts';

const CALL_MS = 500;

/**
 * A quorum system with N replicas per key, of which W must acknowledge a write and R must respond to a read (Gifford
 * 1979; DeCandia et al. 2007). With `writeback=yes`, it implements the multi-writer version of the atomic register of
 * Attiya, Bar-Noy & Dolev (1995).
 */
const nwr: Protocol<QuorumMessages, QuorumOperations> = ({ bug, options }) => {
  if (bug !== undefined && !isBug(bug)) throw new Error(`nwr has no bug ${bug}`);
  const quorumOptions = parseOptions(options);
  return (host) => makeNode(host, quorumOptions, bug);
};
export default withRules(nwr, quorumRules);

function makeNode(
  host: Host<QuorumMessages>,
  { n, w, r, writeBack, readRepair, vectorClocks: usesClocks, sloppy }: QuorumOptions,
  bug: Bug | undefined,
): ProtocolNode<QuorumMessages, QuorumOperations> {
  const all = [host.id, ...host.peers].toSorted();
  const versions = usesClocks ? vectorClocks(bug) : lastWriteWins;
  const replica = new Replica(host.id, host.disk, versions, bug, host.stores);
  const sloppyQuorum = new SloppyQuorum(host.clock);
  let boot = 0;
  let writes = 0;

  const callReplicas = <T>(key: Key, call: (node: string, hintFor?: string) => Promise<T>): Promise<T>[] => {
    const nodes = preferenceList(all, key);
    return sloppy ? sloppyQuorum.call(nodes, n, call) : nodes.slice(0, n).map((node) => call(node));
  };
  const getAll = (key: Key): Promise<Copy>[] =>
    callReplicas(key, (node) => (node === host.id ? replica.get(key) : host.call(node, 'get', key, CALL_MS)));
  const putAll = (key: Key, copy: Copy): Promise<void>[] =>
    callReplicas(key, (node, hintFor) =>
      node === host.id
        ? replica.put(key, copy, hintFor)
        : host.call(node, 'put', { key, copy, hintFor }, CALL_MS),
    );
  const merge = (copies: readonly Copy[]): Copy => copies.reduce(versions.merge, EMPTY);

  async function read(key: Key): Promise<Copy> {
    const copies = await quorum(getAll(key), r);
    if (bug === 'first-answer') return copies[0] ?? EMPTY;
    const latest = merge(copies);
    // If all the copies are equal and R is at least W, a write quorum already has this version.
    if (copies.every((copy) => versions.covers(copy, latest)) && r >= w) return latest;
    if (writeBack) await quorum(putAll(key, latest), w);
    else if (readRepair) quorum(putAll(key, latest), w).catch(() => {});
    return latest;
  }

  async function write(key: Key, contentAfter: (seen: Copy) => Content): Promise<void> {
    const copies = await quorum(getAll(key), r).catch((error: Error) => {
      throw new NotApplied(error.message);
    });
    const seen = merge(copies);
    const content = contentAfter(seen);
    const time = bug === 'stamps-by-clock' ? host.clock.wall() : undefined;
    const copy = usesClocks
      ? await writeAtReplica(key, content, seen)
      : nextVersion(seen, content, `${host.id} ${boot} ${bug === 'shared-versions' ? 0 : ++writes}`, time);
    for (const { dot, content: value } of copy.siblings)
      host.decided(`version ${dot.join(' ')} of ${key}`, value);
    const confirmations = putAll(key, copy);
    if (bug === 'counts-sent') for (const confirmation of confirmations) confirmation.catch(() => {});
    else await quorum(confirmations, w);
  }

  /**
   * Asks one of the key's replicas to create the new version. With vector clocks, only a replica can do so, because the
   * version's counter must follow the last counter in that replica's copy. If this node is a replica of the key, it is
   * tried first.
   */
  async function writeAtReplica(key: Key, content: Content, { clock: seen }: Copy): Promise<Copy> {
    const nodes = preferenceList(all, key);
    const candidates = nodes.slice(0, n).toSorted((a, b) => Number(b === host.id) - Number(a === host.id));
    if (sloppy) candidates.push(...nodes.slice(n));
    for (const node of candidates) {
      const hintFor = nodes.indexOf(node) < n ? undefined : nodes[0];
      try {
        return node === host.id
          ? await replica.write(key, content, seen, hintFor)
          : await host.call(node, 'write', { key, content, seen, hintFor }, CALL_MS);
      } catch {
        // Try the next replica. The one that failed may still have created the version, but two versions of the same
        // write are harmless.
      }
    }
    throw new Unreachable(`no replica of ${key} responded`);
  }

  return {
    async start() {
      boot = (host.disk.get<number>('boot') ?? 0) + 1;
      host.disk.set('boot', boot);
      await host.disk.sync(); // the boot number keeps versions unique
      if (sloppy) startHandoff(host, replica, bug);
      host.report({ role: 'replica' });
    },
    peer: {
      get: (key) => replica.get(key),
      put: ({ key, copy, hintFor }) => replica.put(key, copy, hintFor),
      write: ({ key, content, seen, hintFor }) => replica.write(key, content, seen, hintFor),
    },
    client: {
      read: async (_, key) => numberIn(await read(key)),
      'set.read': async (_, key) => elementsIn(await read(key)),
      async write(value, key) {
        if (typeof value !== 'number') throw new NotApplied('write takes a number');
        await write(key, () => value);
      },
      async add(value, key) {
        if (typeof value !== 'number') throw new NotApplied('add takes a number');
        await write(key, (seen) => [...elementsIn(seen), value]);
      },
    },
  };
}
