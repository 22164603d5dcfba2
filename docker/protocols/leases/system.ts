import lock from 'labrys/workloads/lock';
import { kitClient, kitSystem } from 'labrys/kit/system';
import { bugs } from './bugs.ts';
import protocol from './leases.ts';

export default kitSystem({
  name: 'leases',
  about: 'locks based on leases that a majority grants, with clocks that drift',
  module: new URL('./leases.ts', import.meta.url),
  protocol,
  bugs,
  options: {
    lease: { about: 'the duration of a lease in milliseconds', default: '2000', variations: ['2000', '500'] },
    drift: { about: 'the maximum ratio between the speeds of any two clocks', default: '1.25' },
  },
  tolerates: ['wall clock'],
  workloads: {
    // Allow extra time for recovery. A lock becomes free only when its lease expires, and a restarted node grants
    // nothing for one lease duration.
    lock: {
      workload: 'lock',
      with: ({ lease }) => ({ recovery: String(Math.max(8000, 2 * Number(lease) + 2000)) }),
    },
  },
  clients: [kitClient(lock)],
});
