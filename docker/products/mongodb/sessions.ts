import type { Key, ModelName } from 'knossos-js';
import type { Settings } from 'labrys';
import { sessionsClient, WAIT_MS } from '../../shared/clients/session-tokens.ts';
import { type ClientSession, ReplicaSet } from './connection.ts';

/** The error code `MaxTimeMSExpired`, which means that a read gave up waiting for the server to catch up. */
const WAITED_IN_VAIN = 50;

type Times = { readonly [Name in 'clusterTime' | 'operationTime']: NonNullable<ClientSession[Name]> };

interface Stored {
  readonly _id: Key;
  readonly value: number;
}

/**
 * Returns the models that MongoDB guarantees to causally consistent sessions, according to the table in
 * https://www.mongodb.com/docs/manual/core/causal-consistency-read-write-concerns/
 */
export function promisesToSessions(options: Settings['options']): readonly ModelName[] {
  if (options['tokens'] === 'off') return [];
  const isDurable = options['write-concern'] !== '1';
  if (options['read-concern'] === 'local') return isDurable ? ['monotonic-writes'] : [];
  return isDurable ? ['causal'] : ['monotonic-reads', 'writes-follow-reads'];
}

/**
 * The client for the `sessions` workload, which uses MongoDB's causally consistent sessions. A session's token consists
 * of MongoDB's cluster time and operation time. With these two values, a new MongoDB session can continue where an
 * earlier one left off.
 */
export const causalSessionsClient = sessionsClient<Times>((connection) => {
  const { settings } = connection;
  const members = new ReplicaSet(connection);
  const level = settings.options['read-concern'] === 'local' ? 'local' : 'majority';
  return {
    async read(_id, token, signal) {
      const { result } = await members.inSession(
        'own',
        async (db, session) => {
          // Create new options for each read. The library stores the session's token in the options object, so the
          // object must not be shared.
          const options = {
            session: advanced(session, token),
            readConcern: { level },
            maxTimeMS: WAIT_MS,
          } as const;
          try {
            const found = await db.collection<Stored>('registers').findOne({ _id }, options);
            return { value: found?.value ?? null, token: timesOf(session) };
          } catch (error) {
            if ((error as { readonly code?: unknown }).code === WAITED_IN_VAIN) return 'behind' as const;
            throw error;
          }
        },
        signal,
      );
      return result;
    },
    async write(_id, value, token, signal) {
      const { node, result } = await members.inSession(
        'primary',
        async (db, session) => {
          const registers = db.collection<Stored>('registers');
          advanced(session, token);
          await (value === null
            ? registers.deleteOne({ _id }, { session })
            : registers.updateOne({ _id }, { $set: { value } }, { session, upsert: true }));
          return timesOf(session);
        },
        signal,
      );
      return { node: node.name, token: result };
    },
    merge: (one, other) => ({
      clusterTime: (one.clusterTime.clusterTime.greaterThan(other.clusterTime.clusterTime) ? one : other)
        .clusterTime,
      operationTime: (one.operationTime.greaterThan(other.operationTime) ? one : other).operationTime,
    }),
    close: () => members.close(),
  };
});

function advanced(session: ClientSession, token: Times | undefined): ClientSession {
  if (token === undefined) return session;
  // Advance the cluster time as well as the operation time. A server rejects an operation time that is later than its
  // own cluster time.
  session.advanceClusterTime(token.clusterTime);
  session.advanceOperationTime(token.operationTime);
  return session;
}

const timesOf = ({ clusterTime, operationTime }: ClientSession): Times =>
  ({ clusterTime, operationTime }) as Times;
