import { rmSync } from 'node:fs';
import * as fc from 'fast-check';
import type { Operations } from 'knossos-js';
import { generatorOf } from '../drive/source.ts';
import type { Fault } from '../fault.ts';
import { parseNemesis } from '../plan/parse.ts';
import type { Plan, ScheduledFault } from '../record/plan.ts';
import { prepare, type PreparedTest } from '../plan/prepare.ts';
import { runTest, type Run } from '../run/run-test.ts';
import { ThreadPolicy } from '../run/thread-policy.ts';
import type { Invocation, OperationGenerator } from '../workload.ts';
import { completedRun, testOf, type RunOptions, type TestRun } from './run.ts';

/** What happens in a simulated run. Plain data: the same scenario always gives the same history. */
export interface Scenario {
  /** Determines the delays of messages and the times of the operations. */
  readonly seed: number;
  readonly operations: readonly ScenarioOperation[];
  readonly faults: readonly ScenarioFault[];
}

/** An operation with its client, and when that invokes it: after the last one, and not before `atMs`. */
export type ScenarioOperation = Invocation<Operations> & { readonly client: number; readonly atMs: number };
export type ScenarioFault = Pick<ScheduledFault, 'fault' | 'variant' | 'atMs' | 'durationMs'>;

export interface SimulationOptions extends Pick<
  RunOptions,
  'workload' | 'model' | 'with' | 'nemesis' | 'nodes' | 'options' | 'bug' | 'checkBudget' | 'results'
> {
  /** The most operations in a scenario. Default 200. */
  readonly operations?: number;
  /** The most faults in a scenario. Default 5. */
  readonly faults?: number;
  /** The number of concurrent clients. Default 6. */
  readonly clients?: number;
}

/** Arbitraries of fast-check for a system in the simulation. Their values shrink to few operations and faults. */
export interface Simulation {
  /** The operations of the workload, or any part of them. */
  readonly operations: fc.Arbitrary<readonly ScenarioOperation[]>;
  /** Schedules of the faults that `nemesis` names. Empty without it. */
  readonly faults: fc.Arbitrary<readonly ScenarioFault[]>;
  /** Both, with a seed. */
  readonly scenarios: fc.Arbitrary<Scenario>;
  /**
   * Run a scenario and check its history. The verdict is about this scenario only, so it may pass with little evidence:
   * many scenarios are the evidence. After a violation, `report` is that of the last one. If a check is undecided, the scenario
   * is skipped as by `fc.pre`, so it counts neither as a pass nor as a failure.
   */
  run(scenario: Scenario): Promise<TestRun>;
}

/** Operations per second over all clients. */
const RATE = 200;
/** How often per second an idle client looks for its next operation. */
const POLL_RATE = 2000;

/**
 * Prepare a system for property tests. Its nodes must be Node programs, or built on the kit.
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
    // Another seed gives other delays, not a simpler scenario, and trying them would take half of the time.
    scenarios: fc.record({ seed: fc.noShrink(fc.nat()), ...arbitraries }),
    run: (scenario) => simulated.run(scenario),
  };
}

/** `replaying` is the workload's own generator, if it is told of the scenario. Its final phase may need it. */
type ScenarioSource = OperationGenerator<Operations> & {
  readonly replaying?: OperationGenerator<Operations>;
};

class SimulatedSystem {
  readonly #prepared: PreparedTest;
  readonly #results: string;
  readonly #threads = new ThreadPolicy();
  /** The recorded run with the last violation. */
  #violation: Run | undefined;

  constructor(prepared: PreparedTest, results: string) {
    this.#prepared = prepared;
    this.#results = results;
  }

  /** The first operations of a run without faults. Some workloads choose them by earlier results. */
  async recordOperations(count: number): Promise<readonly ScenarioOperation[]> {
    const { workload } = this.#prepared;
    const recorded: ScenarioOperation[] = [];
    const { clients } = this.#prepared.plan;
    const test = this.#testOf({ seed: 1, faults: [] }, RATE, (options, random) => {
      const generator = generatorOf(workload.main(options, random));
      // The run may be repeated.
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
          // Each has its own time, so that the others stay as they are when fast-check removes one.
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
    // A part of the operations may show nothing, such as writes without reads. Shrinking must not take that for the violation.
    if (result.verdict === 'undecided')
      throw Object.assign(new fc.PreconditionFailure(), { message: result.sentence });
    if (result.verdict === 'violation') await this.#keep(this.#testOf(scenario, POLL_RATE, main));
    const folder = result.verdict === 'violation' ? this.#violation?.folder : undefined;
    // fast-check prints the seed and the path that repeat the scenario.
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

  /** Run a violation again with a folder, which replaces that of the previous one: fast-check ends with the smallest. */
  async #keep(test: PreparedTest): Promise<void> {
    const previous = this.#violation?.folder;
    if (previous !== undefined) rmSync(previous, { recursive: true, force: true });
    this.#violation = await runTest(test, { results: this.#results });
  }
}
