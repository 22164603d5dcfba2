import { isMaintenance, isScenario, type Fault } from '../../fault.ts';
import { pickWeighted, seeded } from '../../random.ts';
import type { AnyWorkload } from '../../workload.ts';
import { MANY_KINDS } from '../fault-schedule.ts';
import type { TourPart } from './role.ts';
import type { TestToDraw } from './swarm-kind.ts';

/** The weights of faults that do not specify their own. See {@link Fault.swarmWeight}. */
const DEFAULT_WEIGHT = { scenario: 1, plain: 0.7 } as const;
/** The weight on real nodes of a scenario that is {@link Fault.pacedByElections}, which has time for few rounds there. */
const PACED_WEIGHT = 0.25;

/**
 * Chooses the faults of one test, which are either a scenario or some of the simple faults. Many different selections
 * find more bugs than a single selection with every fault, because some faults mask others ("Swarm testing", Groce et
 * al., 2012).
 */
export function drawByRole(supported: readonly Fault[], test: TestToDraw): readonly Fault[] {
  const { faults } = test.role;
  // These tests run maintenance commands too. If the test supports no such scenario, it has a mix of faults instead.
  const own = supported.filter((fault) =>
    faults === 'members'
      ? fault.forMembers
      : faults === 'scenarios' && isScenario(fault) && !fault.forMembers,
  );
  if (own.length > 0) return own;
  // Among many other faults, a test has time for only one or two maintenance commands.
  const drawn =
    test.role.faults === 'mix' && isQuiet(supported, test) ? [] : drawScenarioOrPlain(supported, test);
  return test.role.favorsMaintenance ? withMaintenance(drawn, supported) : drawn;
}

function drawScenarioOrPlain(supported: readonly Fault[], test: TestToDraw): readonly Fault[] {
  const {
    seed,
    role: { faults: wanted, turn },
  } = test;
  const random = seeded(seed).fork('swarm');
  const scenarios = supported.filter(isScenario);
  const plain = supported.filter((fault) => !isScenario(fault));
  const weightOf = (fault: Fault): number => weightIn(test, fault);
  if (scenarios.length > 0 && (plain.length === 0 || wanted === 'scenario')) {
    const hasElections = scenarios.some(({ needsFeatures }) => needsFeatures?.includes('leaders'));
    // Some scenarios repeat continuously and do little but crash single nodes. They find fewer bugs in a system with
    // elections, because the other nodes make up for most of a crashed node's mistakes, so choose them less often.
    const findsLess = ({ continuous, needs }: Fault) =>
      test.isSimulated && hasElections && continuous && !needs.includes('cut') && !needs.includes('disk');
    const weightHere = (one: Fault): number => (findsLess(one) ? 0.2 : 1) * weightOf(one);
    if (turn === undefined) return [pickWeighted(scenarios, weightHere, random)];
    return [inTurn(seeded(turn.seed).fork('turns').shuffle(scenarios), weightHere, turn.number)];
  }
  const mix =
    typeof wanted === 'object'
      ? faultsOfPart(plain, wanted, weightOf)
      : plain.filter((fault) => random.fraction() < weightOf(fault));
  return mix.length > 0 || plain.length === 0 ? mix : [pickWeighted(plain, weightOf, random)];
}

/**
 * Returns the item that gets the turn `number`, counting from 0, if the items take turns in proportion to their
 * weights. The heaviest item goes first, and the turns of each item are spread evenly ("smooth weighted round-robin",
 * as in nginx). A few random choices, by contrast, would often repeat one item and miss a more important one.
 */
export function inTurn<T>(items: readonly T[], weightOf: (item: T) => number, number: number): T {
  const accounts = items.map((item) => ({ item, weight: weightOf(item), credit: 0 }));
  const total = accounts.reduce((sum, { weight }) => sum + weight, 0);
  for (let turn = 0; ; turn++) {
    for (const account of accounts) account.credit += account.weight;
    const richest = accounts.reduce((best, account) => (account.credit > best.credit ? account : best));
    if (turn === number) return richest.item;
    richest.credit -= total;
  }
}

/**
 * Returns the kinds of fault for one test of a tour. A crash
 * is always included, because damage to a node's data often shows only when the node has to recover. The crash is a
 * power failure if one is supported. If the test has fewer than {@link MANY_KINDS} kinds, the most basic kinds are
 * added, so that the schedule cycles through all of them.
 */
function faultsOfPart(
  plain: readonly Fault[],
  { part, parts, seed }: TourPart,
  weightOf: (fault: Fault) => number,
): readonly Fault[] {
  const sorted = seeded(seed)
    .fork('tour')
    .shuffle(plain)
    .toSorted((a, b) => weightOf(b) - weightOf(a));
  const firstOf = (number: number): number => Math.ceil((number * sorted.length) / parts);
  const crashes = sorted.filter(({ leaves }) => leaves === 'dead');
  const crash = crashes.find(({ needs }) => needs.includes('disk')) ?? crashes[0];
  const kinds = new Set([...sorted.slice(firstOf(part), firstOf(part + 1)), ...(crash ? [crash] : [])]);
  for (const fault of sorted) if (kinds.size < MANY_KINDS) kinds.add(fault);
  return plain.filter((fault) => kinds.has(fault));
}

/**
 * Adds the system's maintenance commands, such as compaction, to the faults of a test on real nodes. Such commands are
 * routine in production, and their bugs often appear only in combination with another fault.
 */
function withMaintenance(drawn: readonly Fault[], supported: readonly Fault[]): readonly Fault[] {
  return supported.filter((fault) => drawn.includes(fault) || isMaintenance(fault));
}

/** Returns true if a workload runs transactions, and so can detect violations of isolation levels. */
export const hasTransactions = (workload: Pick<AnyWorkload, 'models'> | undefined): boolean =>
  workload?.models?.refutes.includes('serializable') === true;

/** Returns whether a test may run maintenance commands and no other faults, so that many transactions race with them. */
export const prefersQuiet = ({
  role,
  hasTransactions,
}: Pick<TestToDraw, 'role' | 'hasTransactions'>): boolean =>
  role.favorsMaintenance === true && hasTransactions === true;

const isQuiet = (supported: readonly Fault[], test: TestToDraw): boolean =>
  prefersQuiet(test) && supported.some(isMaintenance);

/**
 * Chooses the faults for a test of a single real server. It always runs maintenance commands, because few other faults
 * apply to it. The common faults keep the server down for much of the time, but transactions race with maintenance
 * commands only while the server is busy. Half of the tests with transactions therefore have no other faults.
 */
export function drawForOneServer(supported: readonly Fault[], test: TestToDraw): readonly Fault[] {
  return withMaintenance(isQuiet(supported, test) ? [] : drawCommon(supported, test), supported);
}

/** The faults that have at least this weight are the common ones. */
const COMMON_WEIGHT = 1 / 3;

/**
 * Chooses the faults for a test of an application or of a single server. Neither has a majority to lose, and there are
 * no elections in which one fault could mask another. Each test therefore includes all the common faults, and a random
 * selection of the others.
 */
export function drawCommon(supported: readonly Fault[], test: TestToDraw): readonly Fault[] {
  const random = seeded(test.seed).fork('swarm');
  return supported.filter((fault) => {
    if (fault.forApplications) return true;
    const weight = weightIn(test, fault);
    return random.fraction() < weight || weight >= COMMON_WEIGHT;
  });
}

function weightIn({ nodes, isSimulated }: TestToDraw, fault: Fault): number {
  if (fault.pacedByElections && !isSimulated) return PACED_WEIGHT;
  const { swarmWeight = DEFAULT_WEIGHT[isScenario(fault) ? 'scenario' : 'plain'] } = fault;
  return typeof swarmWeight === 'number' ? swarmWeight : swarmWeight({ nodes, isSimulated });
}
