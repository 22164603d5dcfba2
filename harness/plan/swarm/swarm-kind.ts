import type { Fault } from '../../fault.ts';
import type { TestOptions } from '../test-options.ts';
import type { Order, SwarmRole } from './role.ts';

/**
 * Describes how a swarm tests one kind of system. The kinds are in kinds.ts, and `npm run docs` turns them into
 * docs/reference/swarms.md.
 */
export interface SwarmKind extends Order {
  /** The systems that are tested in this way, as the heading of a section in the documentation. */
  readonly title: string;
  readonly isSimulated: boolean;
  /** The shape of each kind of test. A kind of test that is not listed has the shape `other`. */
  readonly shapes: { readonly other: Shape } & Partial<Readonly<Record<'turn' | 'mix' | 'tour', Shape>>>;
  /**
   * Returns the variants of an included fault that the swarm may use with this many nodes. The list is empty if the
   * fault is of no use, and `undefined` in the list stands for all of the fault's default variants.
   */
  readonly variantsOf: (fault: Fault, nodes: number) => readonly (string | undefined)[];
  /** Chooses the faults of one test. The result is empty only if `supported` is empty. */
  readonly drawFaults: (supported: readonly Fault[], test: TestToDraw) => readonly Fault[];
  /**
   * Returns options that apply to every test with this many nodes, unless the user gives others. A quiet
   * test runs only maintenance commands.
   */
  readonly defaults?: (
    nodes: number,
    isQuiet?: boolean,
  ) => Pick<TestOptions, 'time' | 'quorum' | 'nemesisInterval'>;
}

/** The size and the pace of a test. The test's seed picks one value from each list. */
export interface Shape {
  readonly nodes: readonly number[];
  /** The numbers of clients. If there are none, the test has the usual number. */
  readonly clients?: (nodes: number, hasTransactions: boolean) => readonly number[];
  /** The rates in operations per second. If there are none, or if the system has a rate of its own, that is used. */
  readonly rates?: readonly number[];
  /** True if the chosen rate is used even if the system specifies a higher one. */
  readonly isFrugal?: true;
  /**
   * For a test in a tour of `parts` tests, the mean durations of its faults and of the pauses between them, in
   * milliseconds.
   */
  readonly intervalsMs?: (parts: number) => readonly number[];
}

/** What the choice of a test's faults depends on. */
export interface TestToDraw {
  readonly seed: number;
  readonly role: SwarmRole;
  readonly nodes: number;
  readonly isSimulated: boolean;
  /** Whether the workload runs transactions, and so can detect violations of isolation levels. */
  readonly hasTransactions?: boolean | undefined;
}

/**
 * The number of tests after which the order of a swarm on real nodes repeats. The first runs alone. The other twelve take
 * about equally long, so they keep a machine busy to the end whether it runs two, three, four or six at a time.
 */
export const REAL_CYCLE = 13;

/**
 * Every cycle after the first has long tests, because some bugs need a long log, or many faults in a row. `at` lists
 * their positions in the cycle, counting from 0, and each takes the time of `slots` ordinary tests.
 */
export const LONG_TESTS: { readonly at: readonly number[]; readonly slots: number } = {
  at: [0, 4, 8],
  slots: 4,
};

/** The highest rate at which a test on real nodes counts as light, in operations per second. */
export const LIGHT_RATE = 50;
/**
 * The load of a light test. It has few clients, because a fault leaves each blocked client with an unknown outcome, and
 * too many of those among few operations would make the test undecided. Most of its CPU time is proportional to the rate.
 */
const LIGHT: Partial<Shape> = { clients: (nodes) => [nodes + 3], rates: [40], isFrugal: true };

/** Returns the shape of a test that has the given role. */
export function shapeOf({ shapes }: SwarmKind, { faults, turn, isLight }: SwarmRole): Shape {
  const own = turn ? shapes.turn : typeof faults === 'object' ? shapes.tour : faults === 'mix' && shapes.mix;
  const shape = own || shapes.other;
  return isLight ? { ...shape, ...LIGHT } : shape;
}
