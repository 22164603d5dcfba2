import { timestamps, uniqueIds, type History } from 'knossos-js';
import type { RunSize, Workload } from '../harness/workload.ts';

export type UniqueIdsOps = {
  /** Returns a new number each time. */
  generate: { in: void; out: number };
};

export interface UniqueIdsOptions {
  /** Whether each id must be greater than all that were returned before its call, as a timestamp must. */
  readonly growing: boolean;
}

const workload: Workload<UniqueIdsOps, UniqueIdsOptions> = {
  name: 'unique-ids',
  about: 'generates ids; no two may be equal',
  defaults: { growing: false },
  reads: [],
  storesNothing: true,
  *main() {
    for (;;) yield { f: 'generate', key: 'ids' };
  },
  *final() {
    for (let i = 0; i < 50; i++) yield { f: 'generate', key: 'ids' };
  },
  checkers: ({ growing }) => [growing ? timestamps() : uniqueIds()],
  sometimes: (_, { clients, kills = [] }) => ({
    ...(clients > 1 && { 'two processes received ids': twoProcesses }),
    ...(kills.length > 0 && {
      'ids were generated before a kill and after it': (history) => spansKill(history, kills),
    }),
  }),
};

export default workload;

function twoProcesses(history: History<UniqueIdsOps>): boolean {
  const processes = new Set<number>();
  for (const { process, outcome } of history) if (outcome === 'ok') processes.add(process);
  return processes.size > 1;
}

/** A node that forgets its counter repeats only ids that it has given out before. */
function spansKill(history: History<UniqueIdsOps>, kills: NonNullable<RunSize['kills']>): boolean {
  let [first, last] = [Infinity, -Infinity];
  for (const { outcome, callTime, returnTime } of history)
    if (outcome === 'ok') [first, last] = [Math.min(first, returnTime), Math.max(last, callTime)];
  return kills.some(([before, after]) => first < before && after < last);
}
