/** The six kinds of swarm, and the function that selects one of them for a test. */
import { APPLICATION_VARIANTS } from '../../fault.ts';
import { CLIENTS } from '../../runtime.ts';
import type { RuntimeTraits } from '../../traits.ts';
import { whySkipped } from '../skipped-faults.ts';
import { drawByRole, drawCommon, drawForOneServer } from './draw-faults.ts';
import { TOUR_PARTS, type Order, type SwarmStep } from './role.ts';
import { applicationTimeMs } from './schedule-application.ts';
import { LONG_TESTS, REAL_CYCLE, type Shape, type SwarmKind } from './swarm-kind.ts';

const times = (count: number, step: SwarmStep): readonly SwarmStep[] =>
  Array.from({ length: count }, () => step);
const allVariantsUnless = (isUseless: boolean): readonly undefined[] => (isUseless ? [] : [undefined]);
const anyClients = (): readonly number[] => [8, 20, 30];
/** Shortens the intervals of a simulated tour that has fewer tests than usual, because each must cover more kinds. */
const scaled = (intervalsMs: readonly number[]) => (parts: number) =>
  intervalsMs.map((ms) => Math.max(250, Math.round((ms * parts) / TOUR_PARTS)));

/**
 * Simulated scenarios use small clusters and light load, so that many of them fit into a swarm. For the same cost,
 * three nodes find about twice as many bugs as five.
 */
const SCENARIO: Shape = {
  nodes: [3, 3, 3, 3, 3, 3, 3, 4, 5, 5],
  clients: (nodes) => [3 * nodes],
  rates: [15, 15, 25, 35, 60],
};
/** Simulated mixes of faults vary widely in size, to find the bugs that need an unusual cluster size or heavy load. */
const MIX: Shape = { nodes: [1, 2, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 6, 7, 9], clients: anyClients };
/** All tests of a simulated tour have three nodes, so that they support the same faults. */
const TOUR: Shape = { ...SCENARIO, nodes: [3], intervalsMs: scaled([300, 450, 700]) };

/** Scenarios were designed for protocols, where they find the most bugs for their cost. */
export const kit: SwarmKind = {
  title: 'A simulated protocol on the kit',
  isSimulated: true,
  // The tour has gaps, so that even a short swarm also has ordinary tests.
  opening: ['tour', 'any', 'tour', 'tour', 'any', 'tour', 'tour'],
  cycle: ['any'],
  any: { scenario: 0.9, tour: 0 },
  tourPart: (part, parts) => ({ part, parts }),
  shapes: {
    other: SCENARIO,
    mix: { ...MIX, rates: [10, 30, 30, 30, 30, 50, 50, 100, 300] },
    tour: { ...TOUR, rates: [25, 35, 50] },
  },
  // Every kill already loses unsynced data, so a disk fault would amount to a kill or a slow sync.
  variantsOf: ({ needs }) => allVariantsUnless(needs.includes('disk')),
  drawFaults: drawByRole,
};

/**
 * Tests of Node programs are expensive, and a short swarm may not get beyond its opening, so those tests are not left
 * to chance. Most of the CPU time goes to operations, and an operation that does not run around the time of a fault
 * rarely reveals a bug, so the rates are low.
 */
export const programs: SwarmKind = {
  title: 'Simulated Node programs',
  isSimulated: true,
  opening: ['tour', ...times(5, 'turn'), 'tour', 'turn', 'tour', ...times(13, 'turn')],
  cycle: ['any'],
  // Node programs also have bugs that involve disks, sockets and signals, which scenarios rarely reach.
  any: { scenario: 0.65, tour: 0.2 },
  // Each test of the tour gets half of the kinds that are left, and the last one gets the rest. The later kinds are
  // mostly network faults, which last longer because their probes take time.
  tourPart: (index, count) =>
    index === count - 1
      ? { part: 2 ** index - 1, parts: 2 ** index }
      : { part: 2 ** (index + 1) - 2, parts: 2 ** (index + 1) },
  shapes: {
    other: SCENARIO,
    // Scenarios send bursts of operations when they need them. Idle clients cost nothing, and some must be free to read
    // while a fault blocks the others.
    turn: { nodes: [3], clients: (nodes) => [6 * nodes], rates: [10, 10, 15], isFrugal: true },
    mix: { ...MIX, rates: [10, 30, 30, 30, 50, 50, 100] },
    tour: { ...TOUR, rates: [25, 35], isFrugal: true },
  },
  // A simulated connection reset already loses replies, and a single program has no link that could be shaped.
  variantsOf: ({ needs }, nodes) =>
    allVariantsUnless(needs.includes('connections') || (nodes === 1 && needs.includes('shape'))),
  drawFaults: drawByRole,
};

const REAL: Shape = { nodes: [3, 3, 5], clients: anyClients };

/** Returns the order of a swarm on real nodes, whose later cycles have the `long` tests in place of some of the `usual` ones. */
const withLongTests = (
  usual: readonly SwarmStep[],
  long: readonly SwarmStep[],
): Pick<Order, 'opening' | 'cycle'> => ({
  opening: usual,
  cycle: usual.map((step, number) => long[LONG_TESTS.at.indexOf(number)] ?? step),
});

/**
 * A real cluster has time for only a few tests, which therefore include a whole tour and several mixes. Operations
 * are expensive and faults are cheap, so most tests are light. The first is not, because some races between
 * operations need the full rate.
 */
export const realCluster: SwarmKind = {
  title: 'A cluster of real nodes',
  isSimulated: false,
  ...withLongTests(
    [
      'any',
      'light mix',
      'light tour',
      'light scenario',
      'light mix',
      'light tour',
      'light scenario',
      'light tour',
      'light mix',
      'light tour',
      'light mix',
      'light scenario',
      'light mix',
    ],
    ['long mix', 'long scenarios', 'long mix'],
  ),
  any: { scenario: 0.65, tour: 0 },
  tourPart: (index) => ({ part: index % 4, parts: 4 }),
  // With longer faults, a test of the tour would end before it had injected all of its kinds. The mixes and the
  // scenarios have the faults that last long enough for a failover.
  shapes: { other: REAL, tour: { ...REAL, intervalsMs: () => [400, 800, 1500] } },
  variantsOf: () => [undefined],
  drawFaults: drawByRole,
};

/** A change of members takes a second or more, and often has to wait for the previous one, so several tests do little else. */
export const changingCluster: SwarmKind = {
  ...realCluster,
  title: 'A cluster of real nodes whose members can change',
  ...withLongTests(
    [
      'members',
      'light mix',
      'light tour',
      'light scenario',
      'light members',
      'light tour',
      'light members',
      'light tour',
      'light members',
      'light tour',
      'light members',
      'light scenario',
      'light mix',
    ],
    ['long mix', 'long scenarios', 'long members'],
  ),
};

/** A single server has no elections in which one fault could mask another, so every test has all the common faults. */
export const oneServer: SwarmKind = {
  ...realCluster,
  title: 'A single real server',
  ...withLongTests(['mix', ...times(REAL_CYCLE - 1, 'light mix')], times(LONG_TESTS.at.length, 'long mix')),
  // With many clients, transactions mostly wait for each other, and few of them commit.
  shapes: {
    other: { ...REAL, clients: (_, hasTransactions) => (hasTransactions ? [4, 8, 8, 20] : anyClients()) },
  },
  // The server's only links are to its clients, so network faults target those links.
  variantsOf(fault) {
    const { variants, namedVariants = [] } = fault;
    const works = (variant: string): boolean =>
      whySkipped(fault, variant, { nodes: 1, keepsMajority: false }) === undefined;
    if ([...variants, ...namedVariants].includes(CLIENTS)) return works(CLIENTS) ? [CLIENTS] : [];
    return allVariantsUnless(variants.length > 0 && !variants.some(works));
  },
  drawFaults: drawForOneServer,
  // The server is the majority, and a second fault would have no effect while it is down. It needs no time
  // to recover from a maintenance command, so these follow each other closely.
  defaults: (_, isQuiet) => ({ quorum: 'always', nemesisInterval: isQuiet ? 200 : 1000 }),
};

/** The swarm of an application is a single test, whose schedule covers each service and link in turn. */
export const application: SwarmKind = {
  ...realCluster,
  title: 'An application with several services',
  opening: [],
  cycle: ['mix'],
  // The number of clients is not varied. With only a few, all of them would soon be waiting for the faulty service.
  shapes: { other: { nodes: REAL.nodes } },
  variantsOf: ({ variants, namedVariants = [] }) =>
    [...variants, ...namedVariants].filter((variant) => APPLICATION_VARIANTS.includes(variant)),
  drawFaults: drawCommon,
  // The services of an application do not form a majority that the faults would have to spare.
  defaults: (nodes) => ({ time: applicationTimeMs(nodes), quorum: 'always' }),
};

/**
 * Selects the kind of swarm for a test. If the number of nodes is not known yet, real nodes count as a cluster. The
 * kinds for real nodes choose that number in the same way.
 *
 * @param hasProperties Whether the workload runs the user's own actions or commands.
 * @param hasMembership Whether the system can change its members.
 */
export function kindOf(
  traits: RuntimeTraits,
  nodes?: number,
  hasProperties = false,
  hasMembership = false,
): SwarmKind {
  if (traits.hasVirtualTime) return traits.killLosesUnsyncedData ? kit : programs;
  if (nodes === 1) return oneServer;
  if (hasProperties) return application;
  return hasMembership ? changingCluster : realCluster;
}
