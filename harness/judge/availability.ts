import { OK } from 'knossos-js/results';
import type { Sample } from '../record/long/sample.ts';
import type { Plan } from '../record/plan.ts';
import type { Metrics } from '../record/result.ts';
import type { Finding } from './finding.ts';
import { count, moment, plural } from './operation-phrases.ts';
import type { Overload } from './overload.ts';

/** A summary of the operations that failed or received no response before their deadline. */
export interface UnavailableOperations {
  readonly operations: number;
  /** The number of operations that they are compared with. The default is the number of all operations. */
  readonly total?: number;
  /** A description of the first such operation, such as `read at n1, at 4.177 s: no answer in 5000 ms`. */
  readonly first?: string;
}

/**
 * Counts the operations that did not succeed in time. This includes operations that succeeded after their deadline,
 * because the client had already given up by then.
 */
export function unavailableIn(history: Sample, deadlineMs: number): UnavailableOperations {
  const { length, outcome, callTime, returnTime, names, f, nodes, node, errors, error } = history;
  let operations = 0;
  let first: string | undefined;
  for (let id = 0; id < length; id++) {
    const ms = (returnTime[id]! - callTime[id]!) / 1e6;
    if (outcome[id] === OK && ms <= deadlineMs) continue;
    operations += history.weights?.[id] ?? 1;
    const why = outcome[id] === OK ? `the response took ${count(Math.round(ms))} ms` : errors[error[id]!];
    first ??= `${names[f[id]!]} at ${nodes[node[id]!]}, at ${moment(callTime[id]! / 1e9)}${why ? `: ${why}` : ''}`;
  }
  return { operations, first };
}

interface AvailabilityStatistics {
  readonly unavailable?: UnavailableOperations;
  readonly metrics: Pick<Metrics, 'operations'>;
  readonly crashes: readonly unknown[];
  readonly overload?: Overload | undefined;
}

/**
 * Checks whether enough operations succeeded to satisfy `--availability`. A run that ended early is not judged on its
 * availability. If a node crashed or the machine was overloaded, low availability still prevents a pass, but does not
 * count as a violation.
 */
export function availabilityFindings(
  { requires }: Plan,
  statistics: AvailabilityStatistics,
  isCutShort: boolean,
): Finding[] {
  const { availability: least } = requires;
  const { unavailable, metrics, crashes, overload } = statistics;
  if (least === undefined || !unavailable || metrics.operations === 0 || isCutShort) return [];
  const total = Math.max(1, unavailable.operations, unavailable.total ?? metrics.operations);
  const share = (total - unavailable.operations) / total;
  const percent = (part: number): string => `${Math.floor(part * 1e4 + 1e-6) / 100} %`;
  const enough = share >= least;
  return [
    {
      kind: 'availability',
      what: 'availability',
      required: least === 1 ? 'total' : `≥ ${percent(least)}`,
      seen: percent(share),
      enough,
      isBasic: true,
      isBadNews: true,
      shortfall: `availability was ${percent(share)}, but ${percent(least)} is required: ${count(unavailable.operations)} of ${plural(total, 'operation')} did not succeed in time. The first was ${unavailable.first}.`,
      ...(!enough && crashes.length === 0 && !overload && { isViolation: true }),
    },
  ];
}
