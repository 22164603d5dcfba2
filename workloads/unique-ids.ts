import { timestamps, uniqueIds, type History } from 'knossos-js';
import type { Workload } from '../harness/workload.ts';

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
  *main() {
    for (;;) yield { f: 'generate', key: 'ids' };
  },
  *final() {
    for (let i = 0; i < 50; i++) yield { f: 'generate', key: 'ids' };
  },
  checkers: ({ growing }) => [growing ? timestamps() : uniqueIds()],
  sometimes: (_, { clients }) => ({ ...(clients > 1 && { 'two processes received ids': twoProcesses }) }),
};

export default workload;

function twoProcesses(history: History<UniqueIdsOps>): boolean {
  const processes = new Set<number>();
  for (const { process, outcome } of history) if (outcome === 'ok') processes.add(process);
  return processes.size > 1;
}
