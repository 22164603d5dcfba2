import type { System } from '../system.ts';

/** The workload in a file's default export: that of a system's client for this name, or else the export itself. */
export function workloadIn(exported: unknown, name: string): unknown {
  const { clients } = (exported ?? {}) as Partial<System>;
  return Array.isArray(clients)
    ? (clients as System['clients']).find(({ workload }) => workload === name)?.definition
    : exported;
}
