import {
  printEvent,
  readJsonl,
  type History,
  type ModelName,
  type Operations,
  type Verdict,
} from 'knossos-js';
import { describe, expect, test } from 'vitest';
import { assertNoAccusation } from '../../checkers/src/testing/unexpected-forms.ts';
import { seeded } from '../../harness/random.ts';
import type { Workload } from '../../harness/workload.ts';
import { generatorOf, simulate, type Reference } from './simulate.ts';

export interface WorkloadConformance<Ops extends Operations, Options> {
  readonly options?: Partial<Options>;
  /** The consistency models to check. The default is the workload's usual models. */
  readonly models?: readonly ModelName[];
  /** Creates a correct implementation of the object that the workload tests. */
  readonly reference: () => Reference<Ops>;
  /**
   * Functions that create faulty objects, keyed by a description of the bug. Some checker must find a violation for
   * each of them.
   */
  readonly mistakes: Readonly<Record<string, () => Reference<Ops>>>;
  readonly operations?: number;
}

const SEEDS = [1, 2, 3, 4, 5];

/** Defines the tests that apply to every workload. Each workload's test file calls this function. */
export function workloadConformance<Ops extends Operations, Options extends object>(
  workload: Workload<Ops, Options>,
  {
    options: overrides,
    models = workload.models?.usual ?? [],
    reference,
    mistakes,
    operations = 2000,
  }: WorkloadConformance<Ops, Options>,
): void {
  const options: Options = { ...workload.defaults, ...overrides };
  const settings = { operations, clients: 8, lost: 0.04, reads: workload.reads };
  const histories = new Map<number, string>();

  describe(`workload ${workload.name}`, () => {
    test('has a valid name and a one-line description', () => {
      expect(workload.name).toMatch(/^[a-z][a-z0-9-]*$/);
      expect(workload.about).toMatch(/^[^\n]{10,100}$/);
    });

    test('has options that survive JSON, as the plan file requires', () => {
      expect(JSON.parse(JSON.stringify(options))).toEqual(options);
    });

    test.each(SEEDS)('the same seed generates the same operations (%i)', (seed) => {
      expect(run(seed)).toEqual(correctRun(seed));
    });

    test('different seeds generate different operations', () => {
      expect(correctRun(1)).not.toEqual(correctRun(2));
    });

    test('every operation survives JSON, and its key is safe in a path', () => {
      const text = correctRun(1);
      const { history } = readJsonl(text);
      expect(history.length).toBeGreaterThan(100);
      for (const key of history.keys) expect(String(key)).toMatch(/^[A-Za-z0-9][A-Za-z0-9_-]*$/);
    });

    test('the final phase ends', () => {
      expect(run(1, reference(), 'final').length).toBeGreaterThan(0);
    });

    test.each(SEEDS)('a correct system passes, and all required events occur (%i)', async (seed) => {
      const { history } = readJsonl<Ops>(correctRun(seed));
      for (const verdict of await check(history)) expect(verdict).toMatchObject({ valid: true });
      for (const [what, occurred] of Object.entries(
        workload.sometimes?.(options, { nodes: 3, clients: 5 }, models) ?? {},
      ))
        expect({ what, occurred: occurred(history) }).toEqual({ what, occurred: true });
    });

    test('an answer of an unexpected form is not a violation', () =>
      assertNoAccusation(
        workload.checkers(options, models),
        (seed) => readJsonl<Ops>(run(seed, reference(), undefined, Math.min(operations, 200))).history,
      ));

    test.each(Object.keys(mistakes))('finds a violation if: %s', async (name) => {
      const { history } = readJsonl<Ops>(run(1, mistakes[name]?.()));
      expect((await check(history)).map(({ valid }) => valid)).toContain(false);
    });
  });

  /** Returns the history of the correct object for a seed. Several tests examine it, so it is generated only once. */
  function correctRun(seed: number): string {
    const history = histories.get(seed) ?? run(seed);
    histories.set(seed, history);
    return history;
  }

  /** Runs the main phase and then the final phase against the same object, and returns the history. */
  function run(seed: number, object = reference(), only?: 'final', length = operations): string {
    const generator = generatorOf(workload.main(options, seeded(seed).fork('main')));
    const main =
      only === 'final' ? [] : simulate(generator, object, { ...settings, seed, operations: length });
    const source = workload.final?.(
      options,
      seeded(seed).fork('final'),
      only ? undefined : generator,
      models,
    );
    const final =
      source === undefined ? [] : simulate(source, object, { ...settings, seed, operations: 10_000 });
    const end = main.at(-1)?.time ?? 0;
    const later = final.map((event, i) => ({
      ...event,
      index: main.length + i,
      time: end + 1 + event.time,
      // The final phase uses new process ids, because a retired process must never be reused.
      process: event.process + 1_000_000,
    }));
    return [...main, ...later].map((event) => `${printEvent(event)}\n`).join('');
  }

  async function check(history: History<Ops>): Promise<Verdict[]> {
    const context = {
      now: () => performance.now(),
      deadline: performance.now() + 20_000,
      memoryBytes: 2 ** 29,
    };
    const verdicts: Verdict[] = [];
    for (const checker of workload.checkers(options, models))
      verdicts.push(await checker.check(history, context));
    return verdicts;
  }
}
