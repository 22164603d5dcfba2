import { NotApplied, type Call, type Client } from '../../harness/client.ts';
import type { WatchEvent, WatchOps } from '../watch.ts';

/**
 * A function that simulates a watcher resuming on another connection. It receives the events that the watcher missed,
 * and returns the events that the store delivers.
 */
export type Resume = (missed: readonly WatchEvent[], before: readonly WatchEvent[]) => readonly WatchEvent[];

/** The number of changes that the store keeps for watchers. */
const KEPT = 60;

/**
 * Creates a store for the workload `watch`, which is backed by a log of changes. A watcher's token is the number of log
 * entries that it has seen.
 */
export function watchedLog(log: WatchEvent[] = [], resume: Resume = (missed) => missed): Client<WatchOps> {
  const valueOf = ({ key }: Call): number | null => log.findLast(([changed]) => changed === key)?.[1] ?? null;
  let lastSent: number | undefined;
  return {
    write: async ({ key, value }) => void log.push([`${key}`, value]),
    delete: async (call) => void (valueOf(call) !== null && log.push([`${call.key}`, null])),
    read: async (call) => valueOf(call),
    async watch({ session }) {
      const seen = session.token as number | undefined;
      if (seen !== undefined && (seen < log.length - KEPT || seen > log.length)) {
        session.token = undefined;
        throw new NotApplied('the position is gone');
      }
      const isResumed = seen !== lastSent;
      session.token = lastSent = log.length;
      if (seen === undefined) return [...new Map(log)];
      return isResumed ? resume(log.slice(seen), log.slice(0, seen)) : log.slice(seen);
    },
  };
}
