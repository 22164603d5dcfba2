import type { Key } from 'knossos-js';
import lease, { type LeaseOps } from './lease.ts';
import { workloadConformance } from './testing/conformance.ts';
import type { Reference } from './testing/simulate.ts';

const OPTIONS = { ttl: 40, renewals: 5, within: 200 };

/**
 * Creates a service whose leases expire on time. `mistake` selects a bug. Some of the bugs affect only every tenth
 * lease.
 */
function leaseService(
  mistake?: 'forgets renewals' | 'never ends' | 'renews what has ended',
): Reference<LeaseOps> {
  const leases = new Map<Key | undefined, { until: number; readonly number: number }>();
  const { ttl } = OPTIONS;
  let granted = 0;
  let time = 0;
  let previous = 0;
  return (key, f, input, now = 0) => {
    // Time restarts at 0 in the final phase, so we keep our own running total.
    time += now >= previous ? now - previous : now;
    previous = now;
    const held = leases.get(key);
    const isUnlucky = ((held?.number ?? 0) + 1) % 10 === 0;
    if (f === 'grant') {
      leases.set(key, { until: time + ttl * 1e6, number: granted++ });
      return input;
    }
    if (f === 'renew') {
      if (held === undefined || held.until <= time) return mistake === 'renews what has ended' ? ttl : false;
      if (mistake !== 'forgets renewals' || !isUnlucky) held.until = time + ttl * 1e6;
      return ttl;
    }
    return [...leases]
      .filter(([, { until, number }]) => until > time || (mistake === 'never ends' && number % 10 === 0))
      .map(([each]) => each);
  };
}

workloadConformance(lease, {
  options: OPTIONS,
  reference: () => leaseService(),
  mistakes: {
    'a renewal is acknowledged without effect': () => leaseService('forgets renewals'),
    'a lease that has ended is renewed without its key': () => leaseService('renews what has ended'),
    'an abandoned lease does not end': () => leaseService('never ends'),
  },
});
