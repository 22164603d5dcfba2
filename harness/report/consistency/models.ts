import { titleImplies } from 'knossos-js/results';

/** A consistency model as it appears in the report's diagram of models. */
export interface ConsistencyModel {
  /** The model's position in the diagram. Stronger models are further to the left. */
  readonly column: number;
  readonly row: number;
  /** A short explanation of the model, in at most 45 characters. */
  readonly meaning: string;
  /** The models that this model directly implies. */
  readonly implies: readonly string[];
}

type Place = Omit<ConsistencyModel, 'implies'>;

const at = (column: number, row: number, meaning: string): Place => ({ column, row, meaning });

const registers: Readonly<Record<string, Place>> = {
  linearizable: at(0, 1.3, 'behaves like a single copy'),
  'strongly regular': at(1, 0, 'regular, with one order of writes'),
  regular: at(2, 0, 'no read misses a completed write'),
  safe: at(3, 0, 'correct unless a write is concurrent'),
  sequential: at(1, 2, 'one total order, ignoring real time'),
  causal: at(2, 1.4, 'causes before effects, one order of writes'),
  'causal memory': at(2, 2.6, 'causes before effects, one order per session'),
  'weak causal': at(3, 1.4, 'no effect is visible without its cause'),
  PRAM: at(3, 2.6, 'each session’s writes are seen in order'),
  'writes follow reads': at(4, 0.5, 'writes follow their session’s reads'),
  'read your writes': at(4, 1.5, 'sessions see their own writes'),
  'monotonic writes': at(4, 2.5, 'each session’s writes keep their order'),
  'monotonic reads': at(4, 3.5, 'a session never reads an older state'),
};

/** The isolation levels, strongest first. */
const levels = [
  ['serializable', 'as if executed one after another'],
  ['snapshot isolation', 'each transaction reads one snapshot'],
  ['parallel snapshot isolation', 'no transaction is partially visible'],
  ['read committed', 'aborted writes are never read'],
  ['read uncommitted', 'writes of transactions do not interleave'],
] as const;

/**
 * The additional orders that transactions may have to respect: real-time order, the order within each session, or none.
 */
const orders = [
  ['strong', 'in real time'],
  ['strong session', 'in each session’s order'],
  ['', ''],
] as const;

const transactions: Readonly<Record<string, Place>> = Object.fromEntries(
  orders.flatMap(([prefix, order], row) =>
    levels.map(([level, meaning], column): readonly [string, Place] => [
      column === 0 && row === 0 ? 'strict serializable' : `${prefix} ${level}`.trim(),
      at(column, row, order === '' ? meaning : `the same, ${order}`),
    ]),
  ),
);

/**
 * Adds an edge from each model in a diagram to the models that it directly implies. If A implies B and B implies C, the
 * edge from A to C is omitted.
 */
function withEdges(places: Readonly<Record<string, Place>>): [string, ConsistencyModel][] {
  return Object.entries(places).map(([model, place]) => [
    model,
    {
      ...place,
      // The edges are found on demand, because every test loads this module before it starts.
      get implies() {
        return strongestOf(
          Object.keys(places).filter((other) => other !== model && titleImplies(model, other)),
        );
      },
    },
  ]);
}

/** Returns the models that are not implied by any other model in the list. */
export function strongestOf(models: readonly string[]): string[] {
  return models.filter((model) => !models.some((other) => other !== model && titleImplies(other, model)));
}

/**
 * All the models in the diagrams, by name. Repeatable read is omitted because it differs from serializable only in
 * predicate reads, which just one workload performs. The levels between read committed and parallel snapshot isolation
 * are also omitted, because few systems mention them.
 */
export const consistencyModels: ReadonlyMap<string, ConsistencyModel> = new Map(
  [registers, transactions].flatMap(withEdges),
);
