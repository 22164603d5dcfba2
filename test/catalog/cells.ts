/** Defines the cells of the catalog (docs/results/catalog.md), and runs the simulated tests that verify each cell. */
import { relative } from 'node:path';
import { prepare, type PreparedTest } from '../../harness/plan/prepare.ts';
import { parseOptions, type GivenOptions } from '../../harness/plan/test-options.ts';
import { runTest, type Run } from '../../harness/run/run-test.ts';
import type { AnyWorkload } from '../../harness/workload.ts';
import { ROWS, type Expected, type Row } from './expectations.ts';
import {
  LASTING,
  MISTAKES,
  TIMINGS,
  VARIANTS,
  type Mistake,
  type Timing,
  type Variant,
} from './store/mistakes.ts';

/** The options of a test that select its workload and model. */
type Subject = Pick<Row, 'workload' | 'model' | 'with' | 'cheaper'>;

/**
 * One cell in the catalog's table. It tests one behavior of the reference store, using the workload and model of its
 * table row.
 */
export interface Cell {
  readonly row: Subject;
  /**
   * The name of this catalog cell, such as `lose, rarely`. It is unique among the cells for the same workload and
   * model.
   */
  readonly name: string;
  readonly mistakes: readonly Mistake[];
  readonly timing: Timing;
  readonly variant: Variant;
  readonly expected: Expected | 'correct';
}

const SYSTEM = `./${relative(process.cwd(), `${import.meta.dirname}/store/system.ts`)}`;
export const LOAD = { ms: 4000, rate: 75, clients: 6 } as const;
/**
 * The rate of operations in the first attempt to detect a mistake of the reference store. This low rate is usually
 * enough, because most mistakes show up within a few operations.
 */
export const FIRST_RATE = 20;
/**
 * A short value, in ms, for the workload option `within`, which limits how long nodes may take to converge. It saves
 * time, because a test keeps reading nodes that never converge until the limit expires. The reference store's temporary
 * mistakes are much shorter than this.
 */
const SHORT_WITHIN_MS = 1000;
/**
 * Variants of the reference store that satisfy only weak models. They must pass only where the catalog lists them under
 * `alsoCorrect`.
 */
export const WEAK_VARIANTS: readonly Variant[] = ['drops-token', 'slow'];

export const keysOf = <Key extends string>(record: Readonly<Record<Key, unknown>>): Key[] =>
  Object.keys(record) as Key[];

/** Returns the options of `labrys test` that select a row, such as `list-append --model serializable`. */
export function titleOf(row: Subject): string {
  const options = Object.entries(row.with ?? {}).map(([name, value]) => `--with ${name}=${value}`);
  return [row.workload, ...(row.model ? [`--model ${row.model}`] : []), ...options].join(' ');
}

export const timingsOf = (mistake: Mistake): Timing[] =>
  LASTING.includes(mistake) ? ['always'] : keysOf(TIMINGS);

export function expectedOf(row: Row, mistake: Mistake, timing: Timing): Expected {
  const { result, except } = row.mistakes[mistake];
  return except?.[timing] ?? result;
}

/**
 * Returns all cells in a row of the catalog. Each cell tests one mistake or variant of the reference store. The
 * mistakes that should have no effect on the row's workload are combined in a single cell, which confirms that they
 * have none.
 */
export function cellsOf(row: Row): Cell[] {
  const usual = { row, mistakes: [], timing: 'always', variant: 'plain' } as const;
  const isApplicable = (mistake: Mistake): boolean => row.mistakes[mistake].result !== 'not applicable';
  const inapplicable = keysOf(MISTAKES).filter((mistake) => !isApplicable(mistake));
  return [
    ...keysOf(MISTAKES)
      .filter(isApplicable)
      .flatMap((mistake) =>
        timingsOf(mistake).map((timing): Cell => {
          const expected = expectedOf(row, mistake, timing);
          return { ...usual, name: `${mistake}, ${timing}`, mistakes: [mistake], timing, expected };
        }),
      ),
    { ...usual, name: 'the other mistakes', mistakes: inapplicable, expected: 'not applicable' },
    ...keysOf(VARIANTS)
      .filter((variant) => !WEAK_VARIANTS.includes(variant) || row.alsoCorrect?.includes(variant))
      .map((variant): Cell => ({ ...usual, name: variant, variant, expected: 'correct' })),
  ];
}

/**
 * Returns additional cells for those consistency models of a workload that have no row in the catalog. A weak model
 * allows many histories, so it is especially likely to accept a store that retains no data. The list of models comes
 * from the workload's declaration, so that none is forgotten.
 */
export function cellsOfOtherModels({ name: workload, models }: AnyWorkload): Cell[] {
  const others = models?.refutes.filter(
    (model) => !ROWS.some((row) => row.workload === workload && row.model === model),
  );
  // Small tables keep the checker of predicates fast.
  const cheaper = workload === 'predicates' ? { perKey: 10 } : undefined;
  return (others ?? []).flatMap((model): Cell[] => {
    const usual = { row: { workload, model, cheaper }, timing: 'always', variant: 'plain' } as const;
    return [
      { ...usual, name: 'apart, always', mistakes: ['apart'], expected: 'no pass' },
      { ...usual, name: 'forget, always', mistakes: ['forget'], expected: 'no pass' },
      { ...usual, name: 'plain', mistakes: [], expected: 'not applicable' },
    ];
  });
}

/**
 * The maximum number of seeds that a cell of the catalog may try to get its expected result. One short test is not
 * always enough. It can miss the store's mistake, for example if a lost write is overwritten before any read, or it can
 * gather too little evidence for a pass.
 */
export const MAX_SEEDS = { frequent: 20, rare: 100 } as const;

/**
 * The mistakes of the reference store that Labrys must never overlook. If the store makes one of them at every
 * opportunity, no test under the full load may pass, whatever its seed.
 */
const GROSS: readonly Mistake[] = ['lose', 'forget', 'stall'];

/** Returns the minimum and maximum number of tests that a cell runs. */
function seedsFor({ expected, timing }: Cell): readonly [least: number, most: number] {
  if (expected === 'allowed' || expected === 'no pass') return [1, 1];
  if (expected === 'correct') return [2, MAX_SEEDS.frequent];
  return [1, timing === 'rarely' || timing === 'near-end' ? MAX_SEEDS.rare : MAX_SEEDS.frequent];
}

/** Runs the tests of a cell. Returns a run that contradicts the expected result, or undefined if there is none. */
export async function disagreementOf(cell: Cell, firstSeed: number): Promise<Run | undefined> {
  const mustNeverPass =
    cell.expected === 'found' && cell.timing === 'always' && cell.mistakes.some((one) => GROSS.includes(one));
  if (
    cell.expected === 'found' &&
    !mustNeverPass &&
    (await runCell(cell, firstSeed, FIRST_RATE)).result.verdict === 'violation'
  )
    return undefined;
  const [least, most] = seedsFor(cell);
  let hasAgreed = false;
  for (let tests = 1; ; tests++) {
    const run = await runCell(cell, firstSeed + tests - 1, LOAD.rate);
    const { verdict } = run.result;
    if (ACCEPTED[cell.expected].includes(verdict)) hasAgreed = true;
    else if (verdict === 'violation' || (verdict === 'pass' && mustNeverPass)) return run;
    if (hasAgreed && tests >= least) return undefined;
    if (tests === most) return run;
  }
}

const ACCEPTED: Readonly<Record<Cell['expected'], readonly string[]>> = {
  found: ['violation'],
  'no pass': ['violation', 'undecided'],
  allowed: ['pass', 'undecided'],
  'not applicable': ['pass'],
  correct: ['pass'],
};

/** Runs one simulated test of a cell. */
export async function runCell(cell: Cell, seed: number, rate: number): Promise<Run> {
  const run = await runTest(await prepareCell(cell, seed, rate), { needsMap: false });
  if (run.failure) throw run.failure;
  return run;
}

async function prepareCell(cell: Cell, seed: number, rate: number): Promise<PreparedTest> {
  const { row, mistakes, timing, variant } = cell;
  const isSlowOrder = variant === 'slow' && row.workload === 'orders';
  const needsNoTime = mistakes.length > 0 && ['sessions', 'map'].includes(row.workload);
  const options: GivenOptions = {
    workload: row.workload,
    model: row.model,
    with: {
      ...(needsNoTime && { within: SHORT_WITHIN_MS }),
      ...row.cheaper,
      ...row.with,
      ...(isSlowOrder && { within: 40_000 }),
      // A late reply outlasts the lease, so the queue rightly repeats its job without any fault.
      ...(variant === 'late-replies' && row.workload === 'jobs' && { repeats: 'any' }),
    },
    options: { mistakes: mistakes.join(','), timing, variant, loadMs: LOAD.ms },
    runtime: 'sim',
    time: `${LOAD.ms}ms`,
    rate,
    clients: LOAD.clients,
    seed,
  };
  const prepareWith = (faults: GivenOptions): Promise<PreparedTest> =>
    prepare(SYSTEM, parseOptions({ ...options, ...faults }));
  if (cell.expected === 'correct')
    return prepareWith({ nemesis: 'kill,partition,pause', nemesisInterval: '700ms' });
  const shares = restartsOf(cell);
  if (shares.length === 0) return prepareWith({});
  // Plan a schedule with many short kills, and keep only the kills that are closest to the desired times.
  const kills = { nemesis: 'kill:all', nemesisInterval: '150ms', quorum: 'always' } as const;
  const { faults } = (await prepareWith(kills)).plan;
  const onlyFaults = shares.map(
    (share) => faults.findLast(({ atMs }) => atMs <= share * LOAD.ms)?.number ?? 0,
  );
  return prepareWith({ ...kills, onlyFaults });
}

/** Returns the times at which all nodes are killed and restarted, as fractions of the load's duration. */
function restartsOf({ mistakes, timing }: Cell): readonly number[] {
  if (timing === 'after-fault') return [0.4];
  if (!mistakes.includes('forget')) return [];
  return { always: [0.3, 0.7], rarely: [0.25, 0.5, 0.75], 'near-end': [1] }[timing];
}
