import { limitFault } from './shared/limit-fault.ts';

const MIB = 1024 * 1024;

/**
 * Makes allocations fail once a process grows beyond its current size, or beyond a slightly higher limit. Most programs
 * then exit, but some fail a single request and continue. The stack of a process that is already running can still grow.
 */
export default limitFault({
  name: 'out-of-memory',
  about: 'limits nodes to the memory they are using, or slightly more, which makes many programs exit',
  resource: 'memory',
  beyond: 256 * MIB,
  spare: (random) => random.pick([0, 1, 8, 64]) * MIB,
  says: (amount) => `${amount / MIB} MiB more`,
});
