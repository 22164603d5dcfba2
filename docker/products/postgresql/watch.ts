/**
 * The clients for the `watch` workload. Each watcher has its own logical replication slot, which it reads with one of
 * two libraries.
 */
import { Socket } from 'node:net';
import {
  type Call,
  type Client,
  type ClientBinding,
  type Connection,
  NotApplied,
  parseAddress,
  type Time,
} from 'labrys';
import watch, { type WatchEvent, type WatchOps } from 'labrys/workloads/watch';
import type { LogicalReplicationService, Pgoutput } from 'pg-logical-replication';
import {
  Arrivals,
  type Batch,
  type Cursor,
  PositionGone,
  subscriberOn,
  watchClientOn,
} from '../../shared/clients/watch-client.ts';
import { WRITE_REGISTER } from './clients.ts';
import { Database } from './database.ts';

const PUBLICATION = 'changes';
export const CREATE_PUBLICATION = `CREATE PUBLICATION ${PUBLICATION} FOR TABLE registers`;

/** A query that terminates any connection that is still using a slot. It returns no row if the slot does not exist. */
const FREE_SLOT =
  'SELECT pg_terminate_backend(active_pid, 1000) FROM pg_replication_slots WHERE slot_name = $1';
/** The timeout for dropping a replication slot, in ms. */
const DROP_MS = 2000;
const DELETE_REGISTER = 'DELETE FROM registers WHERE name = $1';
/** The prefix of the keys that the form `several-keys` changes too. The workload does not know them. */
const OTHER_KEY = '~';
const ACCOUNT = { user: 'postgres', database: 'postgres' };

/**
 * The point from which a watcher resumes. It consists of the watcher's replication slot, and the LSN at the end of the
 * last transaction that the watcher processed.
 */
interface Position {
  readonly slot: string;
  readonly lsn: string;
}

let slots = 0;
const newSlotName = (): string => `watcher_${++slots}`;

/**
 * Returns the client for the `watch` workload, using the library that the `subscriber` option selects.
 *
 * @param hasFailover whether the primary may change. A new primary has none of the slots.
 */
export function watchClientOf(options: { readonly hasFailover?: boolean }): ClientBinding {
  const open = (connection: Connection) =>
    new Database(connection, { ...options, isolation: 'read committed' });
  const [resuming, subscribing] = [withLogicalReplication(open), withPostgresJs(open)];
  return {
    workload: watch.name,
    definition: watch,
    open: (connection) =>
      (connection.settings.options['subscriber'] === 'postgres' ? subscribing : resuming).open(connection),
  };
}

/**
 * Returns the operations that read and change keys. As in most applications, updates are explicit transactions, so the
 * WAL records of concurrent updates interleave.
 */
function keysIn(database: Database): Omit<Client<WatchOps>, 'watch'> {
  const update = (
    sql: string,
    values: readonly unknown[],
    { key, process, form, signal }: Call,
  ): Promise<void> =>
    database.transaction(async (query) => {
      const hasOthers = form({ plain: false, 'several-keys': true });
      if (hasOthers) await query(WRITE_REGISTER, [`${OTHER_KEY}${process}`, 1]);
      if (form({ plain: false, 'rollback-to-savepoint': true })) {
        await query('SAVEPOINT attempt');
        // No operation writes this value, so the checker notices if a watcher receives it.
        await query(WRITE_REGISTER, [key, -1]);
        await query('ROLLBACK TO SAVEPOINT attempt');
      }
      await query(sql, values);
      if (hasOthers) await query(DELETE_REGISTER, [`${OTHER_KEY}${process}`]);
    }, signal);
  return {
    write: (call) => update(WRITE_REGISTER, [call.key, call.value], call),
    delete: (call) => update(DELETE_REGISTER, [call.key], call),
    async read({ key, signal }) {
      const [row] = await database.write('SELECT value FROM registers WHERE name = $1', [key], signal);
      return (row?.['value'] ?? null) as number | null;
    },
  };
}

/**
 * Drops a replication slot and ignores any error. A leftover slot only keeps the server from deleting WAL, which is
 * harmless in a short run.
 */
async function dropSlot(database: Database, slot: string): Promise<void> {
  const signal = AbortSignal.timeout(DROP_MS);
  await database
    .write(FREE_SLOT, [slot], signal)
    .then(() => database.write('SELECT pg_drop_replication_slot($1)', [slot], signal))
    .catch(() => {});
}

/**
 * Returns the client that uses pg-logical-replication. With this library, the watcher itself acknowledges what it has
 * processed, and opens a new connection after an error or a restart.
 */
const withLogicalReplication = (open: (connection: Connection) => Database): ClientBinding =>
  watchClientOn<Position>((connection) => {
    const database = open(connection);
    /**
     * The replication slot of this client's most recent watcher. When the client starts a new watcher, this slot is no
     * longer needed and can be dropped.
     */
    let lastSlot: string | undefined;
    return {
      ...keysIn(database),
      async entries(signal) {
        if (lastSlot !== undefined) await dropSlot(database, lastSlot);
        const slot = (lastSlot = newSlotName());
        const create = "SELECT lsn FROM pg_create_logical_replication_slot($1, 'pgoutput')";
        const [row] = await database.write(create, [slot], signal);
        return { events: [], position: { slot, lsn: String(row?.['lsn']) } };
      },
      async resume({ slot, lsn }, signal, form) {
        lastSlot = slot;
        const { LogicalReplicationService, PgoutputPlugin } = await import('pg-logical-replication');
        if ((await database.write(FREE_SLOT, [slot], signal)).length === 0)
          throw new PositionGone('the primary does not have the slot');
        const timeoutSeconds = Number(connection.settings.options['status-interval'] ?? 0);
        const socket = new Socket();
        const service = new LogicalReplicationService(
          { ...parseAddress(await database.primaryAddress(signal)), ...ACCOUNT, stream: () => socket },
          { acknowledge: { auto: false, timeoutSeconds } },
        );
        const plugin = new PgoutputPlugin({ protoVersion: 1, publicationNames: [PUBLICATION] });
        const cursor = new SlotCursor(service, () => service.subscribe(plugin, slot, lsn), connection.time);
        return form({ plain: cursor, 'back-pressure': pushingBack(cursor, socket) });
      },
      close: () => database.close(),
    };
  });

/** Returns a cursor that reads from its connection only while the watcher is asking for events. */
const pushingBack = (cursor: Cursor<Position>, socket: Socket): Cursor<Position> => ({
  async next(position, signal) {
    socket.resume();
    const batch = await cursor.next(position, signal);
    socket.pause();
    return batch;
  },
  close() {
    socket.resume();
    cursor.close();
  },
});

/**
 * A cursor over one replication connection. It returns only whole transactions, and acknowledges them as it returns
 * them.
 */
class SlotCursor implements Cursor<Position> {
  readonly #service: LogicalReplicationService;
  readonly #arrivals: Arrivals;
  /** The events of the transaction that is currently being received. */
  readonly #uncommitted: WatchEvent[] = [];
  readonly #committed: { readonly events: readonly WatchEvent[]; readonly end: string }[] = [];
  #isStarted = false;
  #heartbeats = 0;
  #failure: Error | undefined;

  /** @param stream a function that starts replication, and whose promise settles when replication ends */
  constructor(service: LogicalReplicationService, stream: () => Promise<unknown>, time: Time) {
    this.#service = service;
    this.#arrivals = new Arrivals(time);
    const fail = ({ message }: Error): void => this.#note(() => (this.#failure ??= new NotApplied(message)));
    service.on('error', fail);
    service.on('start', () => this.#note(() => (this.#isStarted = true)));
    service.on('heartbeat', () => this.#note(() => this.#heartbeats++));
    service.on('data', (_: string, message: Pgoutput.Message) => this.#receive(message));
    stream().then(() => fail(new Error('the server ended the replication')), fail);
  }

  async next(position: Position, signal: AbortSignal): Promise<Batch<Position>> {
    const waitUntil = async (isTrue: () => boolean): Promise<void> => {
      while (!isTrue() && this.#committed.length === 0 && !this.#failure) await this.#arrivals.wait(signal);
    };
    await waitUntil(() => this.#isStarted);
    if (this.#committed.length === 0 && !this.#failure) {
      await this.#arrivals.wait(signal);
      // Before reporting that there are no events, wait for a heartbeat from the server. Receiving nothing does not
      // prove that the watcher is up to date, because a connection to a dead server may stay open forever without
      // delivering any data.
      const before = this.#heartbeats;
      if (this.#committed.length === 0) await this.#service.acknowledge(position.lsn, true);
      await waitUntil(() => this.#heartbeats > before);
    }
    // If the call was aborted, its events will not appear in the history, so they must not be acknowledged to the
    // server.
    signal.throwIfAborted();
    const transactions = this.#committed.splice(0);
    const lsn = transactions.at(-1)?.end;
    if (lsn === undefined && this.#failure) throw this.#failure;
    if (lsn === undefined) return { events: [], position };
    await this.#service.acknowledge(lsn);
    return { events: transactions.flatMap(({ events }) => events), position: { ...position, lsn } };
  }

  close(): void {
    this.#service.stop().catch(() => {});
  }

  #receive(message: Pgoutput.Message): void {
    if (message.tag === 'insert' || message.tag === 'update')
      this.#uncommitted.push([message.new['name'] as string, message.new['value'] as number]);
    else if (message.tag === 'delete') this.#uncommitted.push([message.key?.['name'] as string, null]);
    else if (message.tag === 'commit') {
      const events = this.#uncommitted.splice(0).filter(([key]) => !key.startsWith(OTHER_KEY));
      const transaction = { events, end: message.commitEndLsn as string };
      this.#note(() => this.#committed.push(transaction));
    }
  }

  #note(change: () => unknown): void {
    change();
    this.#arrivals.notify();
  }
}

/**
 * Returns the client that uses Postgres.js. This library creates the slot, acknowledges transactions, finds the primary
 * and reconnects on its own.
 */
const withPostgresJs = (open: (connection: Connection) => Database): ClientBinding =>
  subscriberOn((connection) => {
    const database = open(connection);
    return {
      ...keysIn(database),
      async subscribe(receive) {
        const { default: postgres } = await import('postgres');
        const slot = newSlotName();
        const hosts = connection.nodes.map((node) => node.address('sql')).join();
        const sql = postgres(`postgres://${hosts}`, {
          ...ACCOUNT,
          target_session_attrs: 'primary',
          connect_timeout: 2,
          // The server releases the slot of a lost connection after this time, in ms.
          connection: { wal_sender_timeout: 5000 },
          publications: PUBLICATION,
          slot,
        });
        const end = async (): Promise<void> => {
          await sql.end({ timeout: 0 });
          const other = open(connection);
          await dropSlot(other, slot);
          other.close();
        };
        // Changes are delivered at least once, so we drop duplicates. Each transaction contains a single change, so its
        // LSN identifies the change.
        const delivered = new Set<unknown>();
        const onChange: Parameters<typeof sql.subscribe>[1] = (row, { command, lsn }) => {
          if (delivered.has(lsn)) return;
          delivered.add(lsn);
          receive([row?.['name'] as string, command === 'delete' ? null : (row?.['value'] as number)]);
        };
        const ignore = (): void => {};
        await sql.subscribe('*:registers', onChange, ignore, ignore).catch((cause: Error) => {
          end().catch(ignore);
          throw new NotApplied(cause.message, { cause });
        });
        return end;
      },
      close: () => database.close(),
    };
  });
