import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as fc from 'fast-check';
import { registerMap, type Operations } from 'knossos-js';
import { inferredMap } from 'knossos-js/results';
import { prepare, type PreparedTest } from '../plan/prepare.ts';
import { selectRuntime } from '../plan/select-runtime.ts';
import { resultOfSimulated, simulateTest, type SimulatedRun } from '../run/simulate.ts';
import { generatorOf } from '../drive/source.ts';
import type { Fault } from '../fault.ts';
import { writeResult } from '../judge/write-result.ts';
import { writePlan } from '../plan/files.ts';
import { parseNemesis } from '../plan/parse.ts';
import type { Plan, ScheduledFault } from '../plan/plan.ts';
import type { Result } from '../record/result.ts';
import { renderRun } from '../report/report.ts';
import { shellPath } from '../support/source-location.ts';
import type { Invocation } from '../workload.ts';
import type { RunOptions } from './options.ts';
import { completedRun, type TestRun } from './run.ts';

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
  'workload' | 'with' | 'nemesis' | 'nodes' | 'options' | 'bug' | 'results'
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
  const pairs = (values: RunOptions['options'] = {}): string[] =>
    Object.entries(values).map(([name, value]) => `${name}=${value}`);
  const prepared = await prepare(system instanceof URL ? fileURLToPath(system) : system, {
    runtime: 'sim',
    seed: '1',
    time: '10s',
    ...(options.workload !== undefined && { workload: options.workload }),
    ...(options.nemesis !== undefined && { nemesis: options.nemesis }),
    ...(options.nodes !== undefined && { nodes: String(options.nodes) }),
    ...(options.bug !== undefined && { bug: options.bug }),
    option: pairs(options.options),
    with: pairs(options.with),
  });
  const simulated = new SimulatedSystem(prepared, clients, resolve(results));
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

class SimulatedSystem {
  readonly #prepared: PreparedTest;
  readonly #clients: number;
  readonly #results: string;
  /** The run's folder with the last violation. */
  #violation: { readonly folder: string; readonly plan: Plan } | undefined;

  constructor(prepared: PreparedTest, clients: number, results: string) {
    this.#prepared = prepared;
    this.#clients = clients;
    this.#results = results;
  }

  /** The first operations of a run without faults. Some workloads choose them by earlier results. */
  async recordOperations(count: number): Promise<readonly ScenarioOperation[]> {
    const { workload } = this.#prepared;
    const recorded: ScenarioOperation[] = [];
    const clients = this.#clients;
    await this.#drive({ seed: 1, faults: [] }, RATE, (options, random) => {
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
    return recorded;
  }

  async run({ operations, ...scenario }: Scenario): Promise<TestRun> {
    const clients = this.#clients;
    const { plan, ...simulated } = await this.#drive(scenario, POLL_RATE, (options, random) => {
      const generator = generatorOf(this.#prepared.workload.main(options, random));
      const remaining = Map.groupBy(operations, ({ client }) => client);
      return {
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
        observe: (event) => generator.replay && generator.observe?.(event),
      };
    });
    const result = await this.#check(plan, simulated);
    // A part of the operations may show nothing, such as writes without reads. Shrinking must not take that for the violation.
    if (result.verdict === 'undecided')
      throw Object.assign(new fc.PreconditionFailure(), { message: result.sentence });
    if (result.verdict !== 'violation') {
      const { report: _, reproduce: __, ...run } = completedRun(result, '');
      return run;
    }
    const folder = await this.#keep(plan, simulated.text, result);
    const { reproduce: _, ...run } = completedRun(result, folder);
    return run;
  }

  async #drive(
    { seed, faults }: Omit<Scenario, 'operations'>,
    perSecond: number,
    main: PreparedTest['workload']['main'],
  ): Promise<SimulatedRun & { readonly plan: Plan }> {
    const { system, settings, workload } = this.#prepared;
    const plan: Plan = {
      ...this.#prepared.plan,
      seed,
      clients: this.#clients,
      phases: this.#prepared.plan.phases.map(({ seconds, ...phase }) =>
        phase.name === 'main'
          ? { ...phase, perSecond }
          : { ...phase, ...(seconds !== undefined && { seconds }) },
      ),
      faults: faults
        .toSorted((a, b) => a.atMs - b.atMs)
        .map((fault, i): ScheduledFault => ({ number: i + 1, ...fault })),
      // fast-check prints the seed and the path that repeat the scenario.
      reproduce: 'npx vitest',
    };
    const environment = await selectRuntime(system, plan.system, seed, settings);
    const simulated = await simulateTest({
      ...this.#prepared,
      plan,
      environment,
      workload: { ...workload, main },
    });
    return { plan, ...simulated };
  }

  async #check(plan: Plan, simulated: SimulatedRun): Promise<Result> {
    const { history, verdicts } = simulated;
    const result = resultOfSimulated({ ...this.#prepared, plan }, simulated);
    // Few operations are no reason against a pass.
    if (result.verdict === 'undecided' && verdicts.every(({ valid }) => valid === true))
      return { ...result, verdict: 'pass', sentence: 'This scenario has no violation.' };
    return result.verdict === 'violation' && inferredMap(verdicts)?.some(({ proof }) => proof === 'unknown')
      ? { ...result, map: await registerMap(history, { seconds: 5 }, verdicts) }
      : result;
  }

  /** Write the run's folder, which replaces the previous violation: fast-check ends with the smallest one. */
  async #keep(plan: Plan, history: string, result: Result): Promise<string> {
    this.#violation ??= writePlan(this.#results, plan);
    const { folder, plan: written } = this.#violation;
    const { run } = written;
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'plan.json'), `${JSON.stringify({ ...plan, run }, null, 2)}\n`);
    writeFileSync(join(folder, 'history.jsonl'), history);
    writeResult(folder, { ...result, run, recheck: `npx labrys check ${shellPath(folder)}` });
    await renderRun(folder);
    return folder;
  }
}
