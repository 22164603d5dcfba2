/** Two kinds of change streams on a log in memory, with mistakes that were seen in client libraries. */
import type { Connection, System, Time } from '../../../harness/index.ts';
import inMemory from '../../../harness/in-tests/testing/in-memory.ts';
import { watchedLog } from '../../../workloads/testing/watched-log.ts';
import type { WatchEvent } from '../../../workloads/watch.ts';
import { subscriberOn, WAIT_MS, watchClientOn } from '../watch-client.ts';

/** A slot with the mistake confirms what has arrived when its watcher has confirmed nothing for this long, in ns. */
const STATUS_INTERVAL = 2e9;
/** The connections of subscriptions are down during the last part of each period. Both are in ns. */
const OUTAGES = { period: 1e9, down: 0.5e9 };
const POLL_MS = 10;

/** The log of each simulated run, which has its own time. */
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

/** The server resumes after what the slot has confirmed, even if the watcher asks for more. */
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

/** Both mistakes affect only a subscription that has received nothing when its connection breaks. */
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
