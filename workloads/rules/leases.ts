import {
  anomaly,
  atTime,
  clientName,
  defineChecker,
  examplesOf,
  duration,
  extent,
  forms,
  keyPhrase,
  passive,
  phrase,
  subject,
  verdictFrom,
} from 'knossos-js/authoring';
import type { Anomaly, Checker, Verdict, History, Key, Operation, Operations } from 'knossos-js';

export interface LeasesOptions {
  /**
   * How soon an abandoned lease must expire once all faults are healed, in ms. At least twice the lease's duration is
   * always allowed, because a service may restart the lease after a failover. The default is 8000.
   */
  readonly withinMs?: number;
}

/**
 * Returns a checker that verifies that leases last as long as their clients renew them, and expire when they are
 * abandoned (Gray & Cheriton 1989). Each key belongs to one lease. `grant` and `renew` return the duration of the lease
 * in ms, or false if it has expired. `list` returns the keys of all leases, and `settled` does the same after all
 * faults are healed.
 *
 * ```
 * grant x → 2000  |──|
 * renew x → 2000            |──|·············· 2 s ··············┤      x must be listed until here
 * renew x → false                     |──|                              renewal denied
 * list → []                                 |──|                        ended early
 * ```
 *
 * A lease must not be listed before it was requested, or if its grant failed. A lease that has expired may be listed
 * again, because a service may restart it after a failover.
 *
 * Each lease is measured from the call that granted or renewed it. The service's own timer starts later than that, so
 * there are no false positives as long as all clocks run at the same rate. The check takes O(n log n + listed keys)
 * time.
 */
export function leases<Ops extends Operations = Operations>({
  withinMs = 8000,
}: LeasesOptions = {}): Checker<Ops> {
  return defineChecker({
    name: 'leases',
    operations: {
      grant: { output: forms.NUMBER },
      renew: { output: forms.anyOf(forms.NUMBER, forms.exactly(false)) },
      list: { output: forms.listOf(forms.NAME) },
      settled: { output: forms.listOf(forms.NAME) },
    },
    excusable: 'all',
    bytesPerOperation: 300,
    isSafety: true,
    check: (history) => check(history, withinMs),
  });
}

/** The clock rates of different machines are assumed to differ by less than this fraction. */
const CLOCK_DRIFT = 0.001;

interface Lease {
  readonly grant: Operation;
  /**
   * `renewal` is the grant or renewal that guarantees the latest expiry for this lease, and `until` is that expiry
   * time, in ns.
   */
  renewal: Operation;
  until: number;
  /** The kinds of anomaly that have already been found for this lease. */
  readonly found: Set<Kind>;
}

type Kind = 'lease ended early' | 'renewal denied';

function check(history: History, withinMs: number): Verdict {
  const { leases: granted, firstCalls, lastAttempts, failedGrants } = leasesOf(history);
  const anomalies: Anomaly[] = [];
  const facts = {
    leases: granted.length,
    lists: 0,
    'ended early': 0,
    'renewals denied': 0,
    'outlived their clients': 0,
  };
  const broken = (lease: Lease, kind: Kind, operation: Operation, how: string): void => {
    const { grant, renewal, found } = lease;
    if (found.has(kind)) return;
    found.add(kind);
    facts[kind === 'renewal denied' ? 'renewals denied' : 'ended early']++;
    anomalies.push(
      anomaly(
        kind,
        [...new Set([grant, renewal, operation])],
        phrase`${subject(renewal)} ${renewal === grant ? 'received' : 'renewed'} the lease on${keyPhrase(grant)} for ${duration(1e6 * (renewal.output as number))}${atTime(renewal.callTime)}, but ${how}${atTime(operation.returnTime)}.`,
      ),
    );
  };

  const byKey = new Map(granted.map((lease) => [lease.grant.key, lease]));
  const outlived = new Set<Key>();
  const listedAfterFailure = new Set<Key>();
  /**
   * The leases that were listed although no client had requested them. Each maps to the first operation that listed it.
   */
  const unrequested = new Map<Key, Operation>();
  /** The leases that were granted before the current operation and have not expired yet. */
  let current: Lease[] = [];
  let next = 0;
  for (const operation of history) {
    const { f, key, outcome, output, call, callTime, returnTime } = operation;
    if (outcome !== 'ok') continue;
    if (f === 'renew' && output === false) {
      const lease = byKey.get(key);
      if (lease && lease.grant.return < call && returnTime < lease.until)
        broken(lease, 'renewal denied', operation, 'was told that it had ended');
    }
    if ((f !== 'list' && f !== 'settled') || !Array.isArray(output)) continue;
    facts.lists++;
    while ((granted[next]?.grant.return ?? Infinity) < call) current.push(granted[next++]);
    current = current.filter(({ until }) => until > callTime);
    const listed = new Set(output as readonly Key[]);
    for (const lease of current)
      if (returnTime < lease.until && !listed.has(lease.grant.key as Key))
        broken(lease, 'lease ended early', operation, `${clientName(operation)} no longer found it`);
    for (const each of listed) {
      if ((firstCalls.get(each) ?? Infinity) > operation.return && !unrequested.has(each))
        unrequested.set(each, operation);
      const grant = failedGrants.get(each);
      if (grant === undefined || listedAfterFailure.has(each)) continue;
      listedAfterFailure.add(each);
      anomalies.push(
        anomaly(
          'lease of a failed grant',
          [grant, operation],
          `${subject(operation)} found the lease on ${each}${atTime(returnTime)}, although ${clientName(grant)}’s request for it had failed.`,
        ),
      );
    }
    if (f === 'settled')
      for (const each of listed) {
        const last = lastAttempts.get(each);
        const leaseMs = Number(byKey.get(each)?.renewal.output ?? 0);
        const requiredMs = Math.max(withinMs, 2 * leaseMs);
        if (last === undefined || callTime - endOf(last) < requiredMs * 1e6 || outlived.has(each)) continue;
        outlived.add(each);
        facts['outlived their clients']++;
        anomalies.push(
          anomaly(
            'lease outlived its client',
            [last, operation],
            `The lease on ${each} still existed${atTime(callTime)}, ${duration(callTime - endOf(last))} after the last request to renew it.`,
          ),
        );
      }
  }

  for (const [key, list] of unrequested)
    anomalies.push(
      anomaly(
        'lease without a grant',
        [list],
        `${subject(list)} found the lease on ${key}${atTime(list.returnTime)}, although no client had requested it by then.`,
      ),
    );

  const reason =
    facts.leases === 0 || facts.lists === 0
      ? 'no lease was granted and listed afterward, so no violation could be observed'
      : granted.some(({ until }) => Number.isNaN(until))
        ? 'the history has no timestamps'
        : undefined;
  return verdictFrom('leases', {
    anomalies: examplesOf(anomalies),
    reason,
    extents: [
      ...extent(facts['ended early'], facts.leases, 'leases', 'ended too early', 'lease ended early'),
      ...extent(
        facts['renewals denied'],
        facts.leases,
        'leases',
        passive('reported as ended too early'),
        'renewal denied',
      ),
      ...extent(
        facts['outlived their clients'],
        facts.leases,
        'leases',
        'did not end after their clients were gone',
        'lease outlived its client',
      ),
      ...extent(
        listedAfterFailure.size,
        failedGrants.size,
        'failed grants',
        'created a lease',
        'lease of a failed grant',
      ),
      ...extent(
        unrequested.size,
        new Set([...firstCalls.keys(), ...unrequested.keys()]).size,
        'leases',
        passive('listed without a request'),
        'lease without a grant',
      ),
    ],
    facts,
  });
}

/** Returns the time at which an operation ended, or the time of its call if it never returned. */
const endOf = ({ callTime, returnTime }: Operation): number =>
  Number.isFinite(returnTime) ? returnTime : callTime;

/**
 * Extracts the following from a history:
 *
 * - `leases`: the granted leases, in the order in which their grants returned.
 * - `firstCalls`: for each key, the index of the history event that first requested it.
 * - `lastAttempts`: for each key, the last request that may have renewed its lease.
 * - `failedGrants`: one grant for each key whose grants all failed.
 */
function leasesOf(history: History): {
  readonly leases: readonly Lease[];
  readonly firstCalls: ReadonlyMap<Key, number>;
  readonly lastAttempts: ReadonlyMap<Key, Operation>;
  readonly failedGrants: ReadonlyMap<Key, Operation>;
} {
  const byKey = new Map<Key, Lease>();
  const firstCalls = new Map<Key, number>();
  const lastAttempts = new Map<Key, Operation>();
  const failedGrants = new Map<Key, Operation>();
  const mayBeGranted = new Set<Key>();
  const renewals: Operation[] = [];
  for (const operation of history) {
    const { f, key, outcome, output } = operation;
    if ((f !== 'grant' && f !== 'renew') || key === undefined) continue;
    if (f === 'grant' && outcome === 'fail') failedGrants.set(key, operation);
    else if (f === 'grant') mayBeGranted.add(key);
    // If a key first appears in a renewal, its lease was granted before the history began. The event index −1
    // represents such a grant.
    if (!firstCalls.has(key)) firstCalls.set(key, f === 'grant' ? operation.call : -1);
    const last = lastAttempts.get(key);
    if (last === undefined || endOf(operation) > endOf(last)) lastAttempts.set(key, operation);
    if (outcome !== 'ok' || typeof output !== 'number') continue;
    if (f === 'renew') renewals.push(operation);
    else
      byKey.set(key, {
        grant: operation,
        renewal: operation,
        until: guaranteedUntil(operation),
        found: new Set(),
      });
  }
  for (const key of mayBeGranted) failedGrants.delete(key);
  for (const renewal of renewals) {
    const lease = byKey.get(renewal.key as Key);
    const until = guaranteedUntil(renewal);
    if (lease && until > lease.until) Object.assign(lease, { renewal, until });
  }
  return {
    leases: [...byKey.values()].toSorted((a, b) => a.grant.return - b.grant.return),
    firstCalls,
    lastAttempts,
    failedGrants,
  };
}

const guaranteedUntil = ({ callTime, output }: Operation): number =>
  callTime + (output as number) * 1e6 * (1 - CLOCK_DRIFT);
