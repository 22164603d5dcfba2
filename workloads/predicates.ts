import { checkersOf, LEVEL_MODELS, predicates, type History } from 'knossos-js';
import type { Random } from '../harness/random.ts';
import type { Invocation, Workload } from '../harness/workload.ts';
import { wholeNumber } from './shared/options.ts';
import { keyName } from './shared/rotating-keys.ts';

/** A select returns the rows whose value has this remainder, as `{ row: value }` in place of `null`. */
export type PredicateStep =
  | readonly [f: 'insert', row: string, value: number]
  | readonly [
      f: 'rp',
      predicate: readonly ['mod', divisor: number, remainder: number],
      found: Readonly<Record<string, number>> | null,
    ];

/** Each key is a table. All steps take effect atomically, or none does. */
export type PredicateOps = {
  txn: { in: readonly PredicateStep[]; out: readonly PredicateStep[] };
};

export interface PredicateOptions {
  /** Number of transactions on a table, before the next one is used. */
  readonly perKey: number;
}

/** Few remainders, so that concurrent transactions often insert what the other one selects. */
const DIVISOR = 2;

/** No row is written twice, so locks on rows prevent nothing: a database must protect rows that do not exist yet. */
const workload: Workload<PredicateOps, PredicateOptions> = {
  name: 'predicates',
  about: 'transactions that select rows by a predicate and insert others; no phantoms may occur',
  defaults: { perKey: 20 },
  reads: [],
  returnsObjects: true,
  allowedValues: {
    perKey: wholeNumber(2, 1000),
  },
  main: selectsAndInserts,
  final: () => [{ f: 'txn', key: keyName(0), value: [select(0), select(1)] }],
  models: { refutes: LEVEL_MODELS, usual: ['serializable'] },
  checkers: (_, models) => checkersOf(models, { ofLevel: (level) => predicates({ level }) }),
  sometimes: () => ({ 'a select returned a row': selectedRow }),
};

export default workload;

const select = (remainder: number): PredicateStep => ['rp', ['mod', DIVISOR, remainder], null];

/** Each transaction selects and inserts. Half of them select again, which shows rows that appeared meanwhile. */
function* selectsAndInserts(
  { perKey }: PredicateOptions,
  random: Random,
): Iterable<Invocation<PredicateOps>> {
  for (let i = 0; ; i++) {
    const value: PredicateStep[] = [
      select(random.below(DIVISOR)),
      ['insert', `r${i}`, DIVISOR * i + random.below(DIVISOR)],
      ...(random.fraction() < 0.5 ? [select(random.below(DIVISOR))] : []),
    ];
    yield { f: 'txn', key: keyName(Math.floor(i / perKey)), value };
  }
}

function selectedRow(history: History<PredicateOps>): boolean {
  for (const { output = [] } of history) if (Object.keys(output[0]?.[2] ?? {}).length > 0) return true;
  return false;
}
