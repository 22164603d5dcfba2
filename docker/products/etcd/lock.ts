import type { Key } from 'knossos-js';
import { clientsOn } from 'labrys';
import lock from 'labrys/workloads/lock';
import { connectTo, encode, requestOnce } from './api.ts';

/** The shortest lease that etcd grants with its default timeouts, in seconds. */
const LEASE_SECONDS = 2;
/**
 * How long a client waits in a lock's queue, in milliseconds. The wait is short so that most of the client's lease
 * remains when it acquires the lock.
 */
const WAIT_MS = 500;

/**
 * Uses etcd's own lock service. Each attempt gets its own lease, which is never renewed. Revoking the lease releases
 * the lock, or removes the client from the lock's queue. The protected resource does not check who holds the lock.
 *
 * The fencing token is the revision that created the holder's key. Leases are too short to outlast a restart, so only
 * increasing tokens can show that etcd remembers its locks after a kill.
 */
export const lockClient = clientsOn(({ node }) => connectTo(node.address('client')))(
  lock,
  (api, { node, settings, time }) => {
    const leases = new Map<Key, string>();
    /** Revokes a lease. Resolves with false if the lease had already expired. */
    const revoke = (lease: string, signal: AbortSignal): Promise<boolean> =>
      api.request('lease/revoke', { ID: lease }, signal).then(
        () => true,
        (error: Error) => {
          if (error.message.includes('requested lease not found')) return false;
          throw error;
        },
      );
    return {
      async acquire({ key, signal }) {
        const { ID: lease, TTL } = await api.request<{ ID: string; TTL: string }>(
          'lease/grant',
          { TTL: LEASE_SECONDS },
          signal,
        );
        const request = { name: encode(`lock/${key}`), lease };
        let token: string | undefined;
        try {
          const owner = await requestOnce<{ key: string }>(
            node,
            { settings, time, signal },
            'lock/lock',
            request,
            WAIT_MS,
          );
          const { kvs } = await api.request<{ kvs?: readonly { create_revision: string }[] }>(
            'kv/range',
            { key: owner.key },
            signal,
          );
          token = kvs?.[0]?.create_revision;
        } catch {
          // The failed lock request may still have acquired the lock, so revoke its lease. If the revocation fails too,
          // the outcome of the operation is unknown.
          await revoke(lease, signal).catch((cause: Error) => {
            throw new Error(cause.message, { cause });
          });
          return false;
        }
        // The key is missing if the lease has already expired.
        if (token === undefined) return false;
        leases.set(key, lease);
        return [Number(token), 1000 * Number(TTL)] as const;
      },
      async use({ key, signal }) {
        await api.request('kv/put', { key: encode(`guarded/${key}`), value: '' }, signal);
        return true;
      },
      async release({ key, signal }) {
        const lease = leases.get(key);
        leases.delete(key);
        return lease !== undefined && (await revoke(lease, signal));
      },
    };
  },
);
