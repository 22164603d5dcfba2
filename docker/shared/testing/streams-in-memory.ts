/** Two kinds of change stream over an in-memory log, with seeded bugs that were observed in real client libraries. */
import type { Connection, System, Time } from '../../../harness/index.ts';
import inMemory from '../../../harness/in-tests/testing/in-memory.ts';
import { watchedLog } from '../../../workloads/testing/watched-log.ts';
import type { WatchEvent } from '../../../workloads/watch.ts';
import { subscriberOn, WAIT_MS, watchClientOn } from '../clients/watch-client.ts';

/**
 * The status interval of the seeded bug `confirms-on-arrival`, in nanoseconds. If a watcher has confirmed nothing for
 * this long, the bug makes its replication slot confirm every event that has arrived.
 */
const STATUS_INTERVAL = 2e9;
/**
 * The schedule of outages for subscriptions. Their connections are down for the last `down` nanoseconds of every
 * `period` nanoseconds.
 */
const OUTAGES = { period: 1e9, down: 0.5e9 };
const POLL_MS = 10;

/** The log of each simulated run. Every run has its own `Time` object, which serves as the key. */
const logs = new WeakMap<Time, WatchEvent[]>();

function storeOf({ time }: Connection) {
  const log = logs.get(time) ?? [];
  logs.set(time, log);
  const { write, read, delete: remove } = watchedLog(log);
  return { log, write, read, delete: remove, close() {} };
}

interface Position {
  readonly slot: { confirmed: number };
  readonly seen: number;
}

/**
 * A client for a stream with replication slots. The server resumes after the slot's confirmed position, even if the
 * watcher asks for earlier events.
 */
const slots = watchClientOn<Position>((connection) => {
  const { time, settings } = connection;
  const { log, ...store } = storeOf(connection);
  return {
    ...store,
    entries: async () => ({ events: [], position: { slot: { confirmed: 0 }, seen: log.length } }),
    resume({ slot }) {
      let confirmedAt = time.now();
      return {
        async next({ seen }) {
          const from = Math.max(seen, slot.confirmed);
          if (from === log.length) await time.sleep(WAIT_MS);
          confirmedAt = time.now();
          slot.confirmed = log.length;
          return { events: log.slice(from), position: { slot, seen: log.length } };
        },
        close() {
          if (settings.bug === 'confirms-on-arrival' && time.now() - confirmedAt > STATUS_INTERVAL)
            slot.confirmed = log.length;
        },
      };
    },
  };
});

/**
 * A client for a stream with subscriptions. Its two seeded bugs are triggered only if a subscription loses its
 * connection before it has received any event.
 */
const subscriptions = subscriberOn((connection) => {
  const { time, settings } = connection;
  const { log, ...store } = storeOf(connection);
  const isDown = (): boolean => time.now() % OUTAGES.period >= OUTAGES.period - OUTAGES.down;
  return {
    ...store,
    async subscribe(receive) {
      while (isDown()) await time.sleep(POLL_MS);
      const start = log.length;
      let [seen, wasDown] = [start, false];
      const poll = (): void => {
        if (!isDown()) {
          if (wasDown && seen === start && settings.bug)
            seen = settings.bug === 'resumes-from-now' ? log.length : 0;
          while (seen < log.length) receive(log[seen++] as WatchEvent);
        }
        wasDown = isDown();
        timer = time.after(POLL_MS, poll);
      };
      let timer = time.after(POLL_MS, poll);
      return () => timer.cancel();
    },
  };
});

const streams: System = {
  ...inMemory,
  size: 1,
  options: { stream: { about: 'the kind of stream', default: 'slot', choices: ['slot', 'subscription'] } },
  bugs: {
    'confirms-on-arrival': 'a slot confirms events that its watcher has not processed',
    'resumes-from-now': 'a subscription skips what happened while it reconnected',
    'resumes-from-the-first': 'a subscription receives the whole log after it has reconnected',
  },
  clients: [
    {
      workload: 'watch',
      open: (connection) =>
        (connection.settings.options['stream'] === 'slot' ? slots : subscriptions).open(connection),
    },
  ],
};

export default streams;
