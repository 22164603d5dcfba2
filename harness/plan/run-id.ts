/**
 * Create a run's id, such as `2026-11-21T02-14-07-etcd-register-7`. The run's folder, containers, networks
 * and namespaces carry it, so it consists of letters, digits and dashes, and fits into a host name with a
 * prefix.
 */
export function runId(now: Date, system: string, workload: string, seed: number): string {
  return [timeInName(now), abbreviate(system), abbreviate(workload), seed].join('-');
}

/** A time in UTC as the names of runs and nights have it: `2026-11-21T02-14-07`. */
export const timeInName = (time: Date): string => time.toISOString().slice(0, 19).replaceAll(':', '-');

const abbreviate = (name: string): string =>
  name
    .replaceAll(/[^A-Za-z0-9]+/g, '-')
    .replaceAll(/^-|-$/g, '')
    .slice(0, 12)
    .replace(/-$/, '') || 'x';
