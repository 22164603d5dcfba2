/** The values of {@link Fault.swarmWeight} that several included faults share. */
import type { SwarmWeight } from '../../harness/fault.ts';

/** For a plain fault that runs code which no other fault does, or widens the time in which a crash interrupts a write. */
export const OCCASIONAL = 0.35;

/** For a plain fault that finds few bugs which kills, pauses and partitions do not find. */
export const RARE = 0.1;

/** For a fault of the disk. Simulated disks are cheap, and a kill of a simulated Node program keeps its unsynced data. */
export const ofDiskFault: SwarmWeight = ({ isSimulated }) => (isSimulated ? 0.3 : RARE);

/** For a scenario that is paced for real products, and so has few steps in each test. */
export const ofSlowScenario: SwarmWeight = ({ isSimulated }) => (isSimulated ? 0.05 : 0.25);

/** For a scenario that gains from more nodes. A cluster of three has no halves, and few members to lose. */
export const inLargeClusters: SwarmWeight = ({ nodes }) => (nodes > 3 ? 3 : 0.3);
