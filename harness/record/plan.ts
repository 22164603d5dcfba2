import * as v from 'valibot';
import { seeded, type Random } from '../random.ts';
import {
  command,
  flag,
  fromZero,
  list,
  mapOf,
  oneOf,
  parse,
  positive,
  record,
  recordOf,
  strictRecordOf,
  string,
  text,
  wholeFrom,
  type Parsed,
  type Schema,
  type TypeOf,
} from '../support/schema.ts';
import type * as known from '../known-problem.ts';
import type * as system from '../system.ts';

/** One entry of the fault schedule, chosen by the seed before the run and written into the plan. */
export const ScheduledFault = record({
  /** The fault's position in the schedule. Together with the seed, it determines the fault's random choices. */
  number: wholeFrom(0),
  fault: text,
  variant: text,
  /** The time at which to inject the fault, in milliseconds after the start of the main phase. */
  atMs: fromZero,
  durationMs: fromZero,
  /** True if the fault waits, for at most a few seconds, until all earlier faults have been healed. */
  exclusive: v.optional(flag),
  /**
   * True if the fault waits up to 1.5 s for an event to trigger it. The event is a message, an operation or a role
   * change, and its kind is chosen at random. A fault with the variant `one` then targets a node that was involved in
   * the event.
   */
  aimed: v.optional(flag),
  /**
   * The number of times that this fault occurs earlier in the schedule, including occurrences that `--only-faults`
   * omits. It is set for the variants `link` and `service`.
   */
  turn: v.optional(wholeFrom(0)),
});
export type ScheduledFault = TypeOf<typeof ScheduledFault>;

const oneOrMore = v.message(v.pipe(v.array(text), v.nonEmpty()), 'a list of one or more strings');
export const Circumstances = strictRecordOf<known.Circumstances>({
  versions: v.optional(oneOrMore),
  options: v.optional(mapOf(oneOrMore)),
  forms: v.optional(oneOrMore),
  after: v.optional(oneOrMore),
  during: v.optional(oneOrMore),
  message: v.optional(oneOrMore),
  printed: v.optional(oneOrMore),
});

const ofProblem = {
  /** A sentence that says what the problem is. */
  reason: text,
  /** A link to a description of the problem. */
  issue: v.optional(string),
  /** The last day (in UTC) on which the problem is accepted. */
  until: v.optional(string),
  /** Who lists the problem as known. */
  source: oneOf('system', 'configuration'),
};

/** What the user is told about a known problem. */
export const ProblemDescription = record(ofProblem);
export type ProblemDescription = TypeOf<typeof ProblemDescription>;

/** A known problem that a test may show. */
const PlannedProblem = record({
  ...ofProblem,
  /** The part of the problem's signature that follows the workload. It is empty if any violation matches. */
  symptom: string,
  when: v.optional(Circumstances),
});
export type PlannedProblem = TypeOf<typeof PlannedProblem>;

const ofSwarmCounts = {
  tests: wholeFrom(0),
  /** The number of tests that reached no verdict, for reasons that are not known problems. */
  undecided: wholeFrom(0),
  /** The number of tests that found a violation that is not known. This field is absent if there are none. */
  violations: v.optional(wholeFrom(0)),
  /** The number of tests that showed only known problems. This field is absent if there are none. */
  known: v.optional(wholeFrom(0)),
  operations: wholeFrom(0),
};

/** How the tests of a swarm ended, and how many operations they had in all. */
export const SwarmCounts = record(ofSwarmCounts);
export type SwarmCounts = TypeOf<typeof SwarmCounts>;

/** The totals across all tests of a swarm. */
const SwarmTotals = record({
  ...ofSwarmCounts,
  /** The known problems that occurred, each with the number of tests that showed it. */
  problems: v.optional(list(record({ ...ofProblem, tests: wholeFrom(1) }))),
  /** Why tests reached no verdict. The list has at most three different reasons. */
  reasons: v.optional(list(string)),
  /** The number of operations that succeeded. */
  ok: wholeFrom(0),
  /**
   * How often each fault occurred, either alone or as a step of a scenario. Every fault that was available to the swarm
   * is listed.
   */
  faults: mapOf(wholeFrom(0)),
  /**
   * How many tests reached each rare path. Rare paths are code paths that the system declares to be rarely executed.
   * This field is absent if the system declares none.
   */
  rarePaths: v.optional(mapOf(wholeFrom(0))),
  /** The number of progress checks that had a result. */
  progressChecks: v.optional(wholeFrom(0)),
  /** The number of changes of members that another member has confirmed. Simulated protocols on the kit have none. */
  memberChanges: v.optional(wholeFrom(0)),
  /** The longest stall of a healthy quorum, with the seed of its test. */
  longestStall: v.optional(record({ seconds: fromZero, what: string, seed: wholeFrom(0) })),
});
export type SwarmTotals = TypeOf<typeof SwarmTotals>;

const ofFailureRate = { runs: wholeFrom(0), failures: wholeFrom(0) };
/** How often a test was run, and how many of those runs showed a certain violation. */
const FailureRate = record(ofFailureRate);
export type FailureRate = TypeOf<typeof FailureRate>;

/** A phase of a run. The next phase begins when all operations of this phase have completed. */
export const Phase = record({
  name: oneOf('main', 'final'),
  /**
   * The rate of operations across all clients, which arrive as a Poisson process. If it is absent, each client invokes
   * its next operation as soon as the previous one returns.
   */
  perSecond: v.optional(positive),
  /** The duration of the phase. If it is absent, the phase ends when the workload has no more operations. */
  seconds: v.optional(positive),
  /**
   * True if the phase goes on after `seconds` until each service of an application has been killed and each of its links
   * has been disrupted.
   */
  finishesRound: v.optional(flag),
  /**
   * Whether faults are injected during this phase. A phase without faults does not begin until all faults have been
   * healed and all nodes are ready.
   */
  faultsAllowed: flag,
  /**
   * Restricts the phase to these operations, which are numbered from 0 in the order in which the workload generates
   * them. All other operations are skipped when their turn comes.
   */
  operations: v.optional(list(wholeFrom(0))),
});
export type Phase = TypeOf<typeof Phase>;

const limit = v.optional(v.message(v.union([fromZero, v.literal('any')]), 'a number of at least 0, or any'));
export const Limits = recordOf<system.Limits>({
  isolatedWrites: limit,
  silence: limit,
  slowdown: limit,
  growth: limit,
  leaders: limit,
  evictions: v.optional(v.literal('any')),
});

/**
 * The requirements that this run must meet in order to pass. Some additional requirements apply to every run. For
 * example, each fault must overlap some operations.
 */
export const Requirements = record({
  /** The minimum number of successful operations. */
  okOperations: wholeFrom(0),
  /** Whether a probe must have confirmed each injected fault. */
  faultsConfirmed: flag,
  /** Whether nodes are allowed to crash when no fault has killed them. */
  allowCrashes: v.optional(flag),
  /**
   * Whether a run passes as long as all its checks succeed, no matter how little it exercised the system. Property
   * tests use this, because their evidence comes from all of their runs together.
   */
  allowLittleEvidence: v.optional(flag),
  /**
   * The amount of evidence that is required. With `basic`, a run passes if it completed and each kind of operation
   * succeeded, and the verdict lists any other evidence that is missing.
   */
  evidence: v.optional(oneOf('full', 'basic')),
  /** The fraction of operations that must succeed before their deadline. A lower fraction is a violation. */
  availability: v.optional(fromZero),
  /** Whether the workload checks only the user's own properties. See {@link Workload.hasProperties}. */
  hasProperties: v.optional(flag),
  /** The limits that the system sets on its own behavior. */
  limits: v.optional(Limits),
  /** How long the system may take to replace a leader, in seconds. The default is 5. */
  electionSeconds: v.optional(fromZero),
  /** Regular expressions for the errors that need no explanation. See {@link System.expectedErrors}. */
  expectedErrors: v.optional(list(record({ source: string, flags: string }))),
});
export type Requirements = TypeOf<typeof Requirements>;

const FORMAT = 'labrys/plan@3';
// The names of runs and nodes are used as directory names, so they must not allow path traversal.
const runName = v.message(
  v.pipe(v.string(), v.regex(/^[A-Za-z0-9][A-Za-z0-9-]{0,250}$/)),
  'a name of letters, digits and hyphens',
);
const nodeName = v.message(
  v.pipe(v.string(), v.regex(/^\w[\w.-]{0,250}$/)),
  'a name of letters, digits, dots and hyphens',
);
const nodeNames: Schema<readonly string[]> = v.message(
  v.pipe(
    v.array(nodeName),
    v.nonEmpty(),
    v.check((names) => new Set(names).size === names.length),
  ),
  'a list of unique names',
);
const seed = v.message(
  v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(2 ** 32 - 1)),
  'a whole number from 0 to 4294967295',
);

/**
 * Everything that was decided before a run began, as plain data. It is stored in `plan.json`, the first file that a run
 * writes. The plan and the commit together determine the run, because the same plan produces the same operations and
 * the same faults.
 */
export const Plan = record({
  format: oneOf(FORMAT),
  /**
   * The run's id, such as `2026-11-21T02-14-07-etcd-register-7`. It is used to name the run's directory and everything
   * that the run creates on a machine.
   */
  run: runName,
  seed,
  /** The system under test, specified as a name from `labrys list` or as the path of a custom system file. */
  system: text,
  /** The name that the system's definition declares. */
  name: text,
  /**
   * The nightly run (`labrys nightly`) that this run belongs to. The nightly run started the test with the command line
   * `test` and the seed `seed`. For a swarm, the run's own seed is derived from `seed`. For a simulated swarm, `tests`
   * says how many of its tests reached a verdict.
   */
  night: v.optional(
    record({
      name: text,
      test: text,
      seed: v.optional(seed),
      tests: v.optional(wholeFrom(0)),
    }),
  ),
  /**
   * True if the result is preliminary. That is the case if the simulated Node programs reused threads from earlier
   * tests, and the test has not yet been rerun in fresh threads.
   */
  unconfirmed: v.optional(flag),
  /** If this run is one of several tests in a swarm, the swarm's command line without the seed, and its seed. */
  partOf: v.optional(record({ test: text, seed })),
  /** The totals across all tests of a swarm. They are set if this run represents the swarm. */
  swarm: v.optional(SwarmTotals),
  /**
   * What `labrys shrink` measured on real nodes, if this run is its result: how often this test failed, and how often it
   * did without its faults. `from` is the command of the original run, and `isSimpler` is false if this is the same test.
   */
  shrunk: v.optional(
    record({
      ...ofFailureRate,
      failures: wholeFrom(1),
      withoutFaults: v.optional(FailureRate),
      from: command,
      isSimpler: flag,
    }),
  ),
  options: mapOf(string),
  bug: v.optional(text),
  /** The forms of operations that clients mix with the usual ones. This field is absent if there are none. */
  forms: v.optional(list(text)),
  /** The workload and its options. If `inSystem` is true, the workload is defined in the system's file. */
  workload: record({ name: text, inSystem: v.optional(flag), options: mapOf(v.unknown()) }),
  /**
   * The consistency models to check, using the names that `--model` accepts. This field is absent if the workload
   * checks only its own rules.
   */
  models: v.optional(list(text)),
  /**
   * True if the system guarantees linearizability for this workload, regardless of which models are checked. A client's
   * session then needs no token to track which writes it has seen.
   */
  promisesLinearizability: v.optional(flag),
  runtime: oneOf('local', 'docker', 'kubernetes', 'ssh', 'vm', 'sim'),
  nodes: nodeNames,
  /** The number of concurrent clients. Client `i` connects to node `i mod nodes`. */
  clients: wholeFrom(1),
  phases: list(Phase),
  quorum: oneOf('never', 'always', 'mix'),
  faults: list(ScheduledFault),
  /**
   * Whether to kill each node once after all faults have been healed. The remaining nodes must keep serving clients
   * while it is down.
   */
  outages: v.optional(flag),
  /** The evidence that is required for a pass. A run with less evidence is `undecided`. */
  requires: Requirements,
  /** The known problems that the test may show. This field is absent if there are none. */
  known: v.optional(list(PlannedProblem)),
  /** The known problems that the test cannot show with its options and forms. This field is absent if there are none. */
  ruledOut: v.optional(list(PlannedProblem)),
  /**
   * The time after which a client stops waiting for a response and continues as a new process. The operation's outcome
   * is then `info` (unknown), unless a response arrives later.
   */
  deadlineMs: positive,
  /** Whether to stop the run as soon as a check finds a violation. */
  stopOnViolation: v.optional(flag),
  /** The time and memory limits for checking the history, or each part or million operations of a long one. */
  check: record({ seconds: positive, memoryBytes: positive }),
  /** The command that reproduces the run. */
  reproduce: command,
  /**
   * The versions of Labrys, Node and the kernel, the tested project's `commit`, and the version of the system under
   * test (`system`). On the `vm` runtime, it also lists everything that a replay depends on.
   */
  versions: mapOf(text),
});
export type Plan = TypeOf<typeof Plan>;

/** Returns the random stream of a scheduled fault, which depends only on the seed and the fault's number. */
export const randomOf = (plan: Pick<Plan, 'seed'>, { number }: ScheduledFault): Random =>
  seeded(plan.seed).fork(`strike ${number}`);

/**
 * Returns true if a scheduled fault must leave a majority of the nodes up and connected. With `--quorum mix`, this is
 * chosen at random based on the seed.
 */
export const keepsMajority = (plan: Pick<Plan, 'seed' | 'quorum'>, fault: ScheduledFault): boolean =>
  plan.quorum === 'mix' ? randomOf(plan, fault).fork('quorum').fraction() < 0.5 : plan.quorum === 'never';

/** Validates a value as a plan. Returns either the plan or a list of all its problems. */
export function parsePlan(value: unknown): Parsed<Plan> {
  const format = (value as { format?: unknown } | null)?.format;
  if (typeof format === 'string' && format.startsWith('labrys/plan@') && format !== FORMAT)
    return {
      problems: [
        `format: ${JSON.stringify(format)} is from another version of Labrys; this version reads ${FORMAT}`,
      ],
    };
  const parsed = parse(Plan, value);
  const problems = parsed.problems ?? contradictions(parsed.value);
  return problems.length > 0 ? { problems } : parsed;
}

/** Finds inconsistencies between fields that are each valid on their own. */
function contradictions({ phases, faults }: Plan): readonly string[] {
  const main = phases[0];
  const problems: string[] = [];
  if (main?.name !== 'main') problems.push('phases: should begin with main');
  if (phases.length > 2 || (phases.length === 2 && phases[1]?.name !== 'final'))
    problems.push('phases: should be main, optionally followed by final');
  if (faults.length > 0 && main?.faultsAllowed !== true)
    problems.push('phases[0].faultsAllowed: should be true, because faults are scheduled');
  if (new Set(faults.map(({ number }) => number)).size !== faults.length)
    problems.push('faults: should have unique numbers');
  return problems;
}
