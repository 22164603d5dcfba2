import { rmSync } from 'node:fs';
import * as fc from 'fast-check';
import type { Operations } from 'knossos-js';
import { generatorOf } from '../drive/load/source.ts';
import type { Fault } from '../fault.ts';
import { parseNemesis } from '../plan/parse.ts';
import type { Plan, ScheduledFault } from '../record/plan.ts';
import { prepare, type PreparedTest } from '../plan/prepare.ts';
import { runTest, type Run } from '../run/run-test.ts';
import { ThreadPolicy } from '../run/thread-policy.ts';
import type { Invocation, OperationGenerator } from '../workload.ts';
import { completedRun, testOf, type RunOptions, type TestRun } from './run.ts';

/**
 * Describes the operations and faults of one simulated run. A scenario is plain data, and the same scenario always
 * produces the same history.
 */
export interface Scenario {
  /** The random seed, which determines the message delays and the timing of the operations. */
  readonly seed: number;
  readonly operations: readonly ScenarioOperation[];
  readonly faults: readonly ScenarioFault[];
}

/**
 * An operation in a scenario, along with the client that performs it. The client invokes it after its previous
 * operation has ended, but not before `atMs`.
 */
export type ScenarioOperation = Invocation<Operations> & { readonly client: number; readonly atMs: number };
export type ScenarioFault = Pick<ScheduledFault, 'fault' | 'variant' | 'atMs' | 'durationMs'>;

export interface SimulationOptions extends Pick<
  RunOptions,
  'workload' | 'model' | 'with' | 'nemesis' | 'nodes' | 'options' | 'bug' | 'checkBudget' | 'results'
> {
  /** The maximum number of operations in a scenario. The default is 200. */
  readonly operations?: number;
  /** The maximum number of faults in a scenario. The default is 5. */
  readonly faults?: number;
  /** The number of concurrent clients. The default is 6. */
  readonly clients?: number;
}

/** The fast-check arbitraries for a simulated system. Their values shrink toward fewer operations and faults. */
export interface Simulation {
  /** An arbitrary that generates subsets of the workload's operations, up to and including all of them. */
  readonly operations: fc.Arbitrary<readonly ScenarioOperation[]>;
  /**
   * An arbitrary that generates schedules of the faults named in the `nemesis` option. The schedules are empty if that
   * option is not set.
   */
  readonly faults: fc.Arbitrary<readonly ScenarioFault[]>;
  /** An arbitrary that generates complete scenarios, each with operations, faults and a seed. */
  readonly scenarios: fc.Arbitrary<Scenario>;
  /**
   * Runs a scenario and checks its history. A single scenario can pass even if very little happened in it, because
   * confidence comes from running many scenarios. If the verdict is a violation, `report` is the path of its report,
   * which is kept only until the next violation is found. If a check is undecided, the scenario is skipped as if by
   * `fc.pre`, so it counts as neither a pass nor a failure.
   */
  run(scenario: Scenario): Promise<TestRun>;
}

/** The number of operations per second, across all clients. */
const RATE = 200;
/** How many times per second an idle client checks whether its next operation is due. */
const POLL_RATE = 2000;

/**
 * Prepares a system for property-based tests. Its nodes must be Node programs or be built on the protocol kit.
 *
 * @param system a name from `labrys list systems`, or the path of a file
 */
export async function simulation(
  system: string | URL,
  { operations = 200, faults = 5, clients = 6, results = 'results', ...options }: SimulationOptions = {},
): Promise<Simulation> {
  const test = testOf(system, { ...options, clients, results, runtime: 'sim', seed: 1, time: '10s' });
  const prepared = await prepare(test.system, test.options);
  const simulated = new SimulatedSystem(prepared, results);
  const pool = await simulated.recordOperations(operations);
  const lengthMs = Math.round((1000 * pool.length) / RATE);
  const named = parseNemesis(options.nemesis ?? 'none');
  const variantsOf = (fault: Fault): readonly string[] => {
    const requested = named.find(({ name }) => name === fault.name)?.variant;
    return requested === undefined ? (fault.variantsOf?.(prepared.system) ?? fault.variants) : [requested];
  };
  const variants = [...prepared.faults.values()].flatMap((fault) =>
    variantsOf(fault)
      .filter((variant) => variant !== 'leader' || prepared.system.leaders !== undefined)
      .map((variant) => ({ fault: fault.name, variant })),
  );
  const arbitraries = {
    operations: fc.subarray([...pool]),
    faults:
      variants.length === 0
        ? fc.constant([])
        : fc.array(
            fc
              .record({
                kind: fc.constantFrom(...variants),
                atMs: fc.nat(lengthMs),
                durationMs: fc.integer({ min: 50, max: Math.max(50, lengthMs) }),
              })
              .map(({ kind, ...times }) => ({ ...kind, ...times })),
            { maxLength: faults },
          ),
  };
  return {
    ...arbitraries,
    // Do not shrink the seed. A different seed gives different delays rather than a simpler scenario, and trying other
    // seeds would take up half of the time.
    scenarios: fc.record({ seed: fc.noShrink(fc.nat()), ...arbitraries }),
    run: (scenario) => simulated.run(scenario),
  };
}

/**
 * A generator that plays back the operations of a scenario. `replaying`, if present, is the workload's own generator.
 * It is notified of the operations that are played back, because the workload's final phase may depend on them.
 */
type ScenarioSource = OperationGenerator<Operations> & {
  readonly replaying?: OperationGenerator<Operations>;
};

class SimulatedSystem {
  readonly #prepared: PreparedTest;
  readonly #results: string;
  readonly #threads = new ThreadPolicy();
  /** The recorded run that shows the most recent violation. */
  #violation: Run | undefined;

  constructor(prepared: PreparedTest, results: string) {
    this.#prepared = prepared;
    this.#results = results;
  }

  /**
   * Performs a run without faults, and returns its first `count` operations. A run is needed because some workloads
   * choose operations based on earlier results.
   */
  async recordOperations(count: number): Promise<readonly ScenarioOperation[]> {
    const { workload } = this.#prepared;
    const recorded: ScenarioOperation[] = [];
    const { clients } = this.#prepared.plan;
    const test = this.#testOf({ seed: 1, faults: [] }, RATE, (options, random) => {
      const generator = generatorOf(workload.main(options, random));
      // Discard any operations that were recorded earlier, because the run may be executed more than once.
      recorded.length = 0;
      return {
        next(turn) {
          if (recorded.length === count) return 'done';
          const next = generator.next(turn);
          if (typeof next === 'object') {
            const atMs = Math.round(turn.time / 1e6);
            recorded.push({ client: turn.process % clients, atMs, ...next });
          }
          return next;
        },
        observe: (event) => generator.observe?.(event),
      };
    });
    const { failure } = await this.#threads.tryTest(test);
    if (failure) throw failure;
    return recorded;
  }

  async run({ operations, ...scenario }: Scenario): Promise<TestRun> {
    const { clients } = this.#prepared.plan;
    const main: PreparedTest['workload']['main'] = (options, random): ScenarioSource => {
      const generator = generatorOf(this.#prepared.workload.main(options, random));
      const remaining = Map.groupBy(operations, ({ client }) => client);
      return {
        replaying: generator.replay && generator,
        next(turn) {
          const { process, time } = turn;
          const own = remaining.get(process % clients) ?? [];
          const [next] = own;
          if (next === undefined) return 'done';
          // Every operation has its own start time, so that the other operations are unaffected when fast-check removes
          // one.
          if (time < next.atMs * 1e6) return 'wait';
          own.shift();
          const { client: _, atMs: __, ...invocation } = next;
          return generator.replay ? (generator.replay(invocation, turn) ?? 'wait') : invocation;
        },
        answer: generator.answer?.bind(generator),
        observe: (event) => generator.replay && generator.observe?.(event),
      };
    };
    const { result, failure } = await this.#threads.tryTest(this.#testOf(scenario, POLL_RATE, main), {
      needsMap: 'complete',
    });
    if (failure) throw failure;
    // When fast-check removes operations, the verdict may become undecided, for example if only writes remain. Skip
    // such a scenario, so that fast-check does not mistake it for a smaller case of the violation.
    if (result.verdict === 'undecided')
      throw Object.assign(new fc.PreconditionFailure(), { message: result.sentence });
    if (result.verdict === 'violation') await this.#keep(this.#testOf(scenario, POLL_RATE, main));
    const folder = result.verdict === 'violation' ? this.#violation?.folder : undefined;
    // No `reproduce` command is needed, because fast-check prints the seed and path that reproduce the scenario.
    return { ...completedRun(result, folder), reproduce: undefined };
  }

  #testOf(
    { seed, faults }: Omit<Scenario, 'operations'>,
    perSecond: number,
    main: PreparedTest['workload']['main'],
  ): PreparedTest {
    const { workload, plan: usual } = this.#prepared;
    const plan: Plan = {
      ...usual,
      run: this.#violation?.plan.run ?? usual.run,
      seed,
      phases: usual.phases.map((phase) => (phase.name === 'main' ? { ...phase, perSecond } : phase)),
      faults: faults
        .toSorted((a, b) => a.atMs - b.atMs)
        .map((fault, i): ScheduledFault => ({ number: i + 1, ...fault })),
      requires: { ...usual.requires, allowLittleEvidence: true },
      reproduce: 'npx vitest',
    };
    const final: typeof workload.final =
      workload.final &&
      ((options, random, source?: ScenarioSource, ...others) =>
        workload.final?.(options, random, source?.replaying, ...others) ?? []);
    return { ...this.#prepared, plan, workload: { ...workload, main, final } };
  }

  /**
   * Reruns a scenario that caused a violation, this time recording it in a directory. Only the latest such directory is
   * retained, because fast-check keeps shrinking the scenario, so the last one that fails is the smallest.
   */
  async #keep(test: PreparedTest): Promise<void> {
    const previous = this.#violation?.folder;
    if (previous !== undefined) rmSync(previous, { recursive: true, force: true });
    this.#violation = await runTest(test, { results: this.#results });
  }
}
