import { type Call, type ChooseForm, NotApplied } from 'labrys';
import type { WatchEvent } from 'labrys/workloads/watch';
import {
  type Batch,
  type Cursor,
  PositionGone,
  WAIT_MS,
  watchClientOn,
} from '../../shared/clients/watch-client.ts';
import { type Db, type Document, type Long, ReplicaSet, timeAfter, type Timestamp } from './connection.ts';

const COLLECTION = 'watched';
/** The error code for a change stream that cannot resume, because its resume point is no longer in the oplog. */
const CHANGE_STREAM_HISTORY_LOST = 286;
/** The prefix of the keys that the form `several-keys` changes too. The workload does not know them. */
const OTHER_KEY = '~';
/** How many other change streams use the watcher's connection in the form `shared-connection`. */
const COMPANIONS = 2;

interface Stored {
  readonly _id: string;
  readonly value: number;
}

interface Change {
  readonly documentKey: { readonly _id: string };
  /** The new document. It is absent if the event is a deletion. */
  readonly fullDocument?: Stored;
}

/** A watcher's position in a change stream. It can be passed as options to `$changeStream` to resume from there. */
type Position = { readonly startAtOperationTime: Timestamp } | { readonly resumeAfter: unknown };

/**
 * The client for the `watch` workload, which reads a collection's change stream from the server on the client's own
 * node. A watcher tracks its position in the stream by the resume token of the last batch that it received.
 */
export const watchClient = watchClientOn<Position>((connection) => {
  const members = new ReplicaSet(connection);
  const onOwn: OnOwn = async (act, signal) => (await members.inSession('own', act, signal)).result;
  const onPrimary = async <T>(act: (db: Db) => Promise<T>, { signal, answeredBy }: Call): Promise<T> => {
    const { result, node } = await members.inSession('primary', act, signal);
    answeredBy(node.name);
    return result;
  };
  const find = async (filter: Document, level: string, signal: AbortSignal) => {
    const command = { find: COLLECTION, filter, batchSize: 100_000, readConcern: { level } };
    const { cursor } = await onOwn((db) => db.command(command), signal);
    return cursor as { readonly firstBatch: readonly Stored[]; readonly atClusterTime?: Timestamp };
  };
  return {
    async write(call) {
      const [_id, { value }] = [`${call.key}`, call];
      if (call.form({ plain: false, 'several-keys': true }))
        return await members.transaction(async (db, session) => {
          const [collection, other] = [db.collection<Stored>(COLLECTION), `${OTHER_KEY}${value}`];
          await collection.insertOne({ _id: other, value }, { session });
          await collection.replaceOne({ _id }, { value }, { session, upsert: true });
          await collection.deleteOne({ _id: other }, { session });
        }, call.signal);
      await onPrimary(
        (db) => db.collection<Stored>(COLLECTION).replaceOne({ _id }, { value }, { upsert: true }),
        call,
      );
    },
    async delete(call) {
      const _id = `${call.key}`;
      const { deletedCount } = await onPrimary(
        (db) => db.collection<Stored>(COLLECTION).deleteOne({ _id }),
        call,
      );
      // If a delete finds no document, report it as failed. A deposed primary acknowledges such a delete without
      // consulting a majority, even though the new primary may have the document.
      if (deletedCount === 0) throw new NotApplied('there is no such document');
    },
    read: async ({ key, signal }) =>
      (await find({ _id: key }, 'majority', signal)).firstBatch[0]?.value ?? null,
    async entries(signal) {
      const { firstBatch, atClusterTime } = await find({}, 'snapshot', signal);
      if (atClusterTime === undefined) throw new NotApplied('the collection does not exist yet');
      return {
        events: firstBatch.map(({ _id, value }) => [_id, value]),
        position: { startAtOperationTime: await timeAfter(atClusterTime) },
      };
    },
    resume: (position, signal, form) => onOwn((db) => openStream(db, position, onOwn, form), signal),
    close: () => members.close(),
  };
});

type OnOwn = <T>(act: (db: Db) => Promise<T>, signal: AbortSignal) => Promise<T>;

/** Opens a change stream with raw commands, because the library's change streams would resume on their own. */
async function openStream(db: Db, from: Position, onOwn: OnOwn, form: ChooseForm): Promise<Cursor<Position>> {
  const session = db.client.startSession({ causalConsistency: false });
  const run = async (command: Document) => {
    const { cursor } = await db.command(command, { session, promoteLongs: false });
    return cursor as {
      readonly id: Long;
      readonly nextBatch: readonly Change[];
      readonly postBatchResumeToken: unknown;
    };
  };
  const streams = 1 + form({ plain: 0, 'shared-connection': COMPANIONS });
  /** A small batch can end within a transaction. The size doubles whenever a batch is full, so that the watcher can catch up. */
  let batchSize = form({ plain: 100_000, 'small-batches': 1 });
  const ids: Long[] = [];
  const getMore = async (): Promise<Batch<Position>> => {
    const pipeline = [{ $changeStream: from }];
    while (ids.length < streams)
      ids.push((await run({ aggregate: COLLECTION, pipeline, cursor: { batchSize: 0 } })).id);
    for (const id of ids.slice(1)) await run({ getMore: id, collection: COLLECTION, maxTimeMS: 1 });
    for (;;) {
      const { nextBatch, postBatchResumeToken } = await run({
        getMore: ids[0],
        collection: COLLECTION,
        batchSize,
        maxTimeMS: WAIT_MS,
      });
      if (nextBatch.length === batchSize) batchSize *= 2;
      const events = nextBatch
        .filter(({ documentKey }) => !documentKey._id.startsWith(OTHER_KEY))
        .map(eventOf);
      if (events.length > 0 || nextBatch.length === 0)
        return { events, position: { resumeAfter: postBatchResumeToken } };
    }
  };
  return {
    async next(_, signal) {
      return await onOwn(getMore, signal).catch((error: Error) => {
        const isGone = (error.cause as { code?: unknown } | undefined)?.code === CHANGE_STREAM_HISTORY_LOST;
        throw isGone ? new PositionGone(error.message) : error;
      });
    },
    close() {
      const killed = ids.length > 0 ? run({ killCursors: COLLECTION, cursors: ids }) : undefined;
      // Ignore any error from `killCursors`, because a server that is down has no cursors to kill.
      void Promise.allSettled([killed]).then(() => session.endSession());
    },
  };
}

const eventOf = ({ documentKey: { _id }, fullDocument }: Change): WatchEvent => [
  _id,
  fullDocument?.value ?? null,
];
