import type { Plan } from '../record/plan.ts';
import type { Limits } from '../system.ts';
import type { Finding } from './finding.ts';
import type { Health } from './health.ts';
import type { HistoryStatistics } from './statistics.ts';
import { commonestError, count, moment, plural } from './operation-phrases.ts';

/** A measurement of the cluster's health that is subject to a limit. */
interface Measured {
  readonly limit: keyof Limits;
  /** The default limit, for systems that do not set their own. */
  readonly standard: number;
  readonly what: string;
  readonly value: number;
  readonly unit: string;
  /** A description of what was observed, which is shown if the value exceeds the limit. */
  readonly sentence: string;
  readonly advice: string;
}

/**
 * Checks that the nodes worked as a single cluster and were available most of the time. No consistency model requires
 * either of these.
 */
export function limitFindings(
  { requires }: Plan,
  { health, coverage, coarse, overload, hasFailedClient }: HistoryStatistics,
): Finding[] {
  const { limits = {}, electionSeconds = 5 } = requires;
  return measure(health, electionSeconds, commonestError(coverage.error)).map(
    ({ limit, standard, what, value, unit, sentence, advice }) => {
      const most = limits[limit] ?? standard;
      const enough = most === 'any' || value <= most;
      const isAboutSpeed = limit === 'silence' || limit === 'slowdown';
      const mayBeClient = hasFailedClient === true && isAboutSpeed;
      return {
        what,
        required: most === 'any' ? 'any' : `≤ ${count(most)}${unit}`,
        seen: `${count(Number(value.toFixed(1)))}${unit}`,
        enough,
        shortfall: `${sentence}.${advice}`,
        reason: sentence,
        ...(!(overload && isAboutSpeed) && { isBadNews: true }),
        ...(isAboutSpeed && { needsRecovery: true }),
        // Exceeding a limit is a violation only if the system itself declared that limit, and neither a busy machine
        // nor the client can be the cause.
        ...(!enough &&
          limits[limit] !== undefined &&
          coarse.length === 0 &&
          !overload &&
          !mayBeClient && { isViolation: true }),
      };
    },
  );
}

function measure(
  { isolated, silence, throughput, growth }: Health,
  electionSeconds: number,
  commonest: string,
): readonly Measured[] {
  const measured: Measured[] = [];
  if (isolated) {
    const { node, writes } = isolated;
    measured.push({
      limit: 'isolatedWrites',
      standard: 3,
      what: 'writes acknowledged by an isolated node',
      value: writes,
      unit: '',
      sentence: `${node} acknowledged ${plural(writes, 'write')} while it could reach no other node`,
      advice: ' Have the nodes formed a cluster? Do they replicate a write before acknowledging it?',
    });
  }
  if (silence) {
    const { from, to, healthy } = silence;
    measured.push({
      limit: 'silence',
      standard: 10 + electionSeconds,
      what: 'longest time without an acknowledged write',
      value: healthy,
      unit: ' s',
      sentence: `no write was acknowledged from ${moment(from)} to ${moment(to)}, although a majority of the nodes was healthy for at least ${healthy.toFixed(1)} s of that time`,
      advice: commonest,
    });
  }
  if (throughput) {
    const { before, after } = throughput;
    measured.push({
      limit: 'slowdown',
      standard: 5,
      what: 'slowdown after the faults',
      value: Math.max(1, before / Math.max(after, 0.1)),
      unit: ' ×',
      sentence: `${count(Math.round(after))} operations per second succeeded after the last fault, compared with ${count(Math.round(before))} before the first`,
      advice: ' Does the system recover completely?',
    });
  }
  if (growth) {
    const { node, of, bytes, seconds, operations } = growth;
    const kilobytes = bytes / 1e3 / Math.max(1, operations);
    const where = of === 'memory' ? `the memory of ${node}` : `the data directory of ${node}`;
    measured.push({
      limit: 'growth',
      standard: 50,
      what: 'growth of a node per operation',
      value: kilobytes,
      unit: ' kB',
      sentence: `${where} grew by ${count(Math.round(bytes / 1e6))} MB in the last ${Math.round(seconds)} s of the load (${count(Math.round(kilobytes))} kB per operation) and was still growing at the end`,
      advice: of === 'memory' ? ' Does it leak memory?' : ' Does it ever delete old data?',
    });
  }
  return measured;
}
