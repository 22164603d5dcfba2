/** Defines the consistency models that `--model` accepts in every command, and the checker for each. */
import { causal } from './causal/causal.ts';
import type { Checker } from './checker.ts';
import { convergence } from './invariants/convergence/convergence.ts';
import { linearizable, type LinearizableOptions } from './linearizable/linearizable.ts';
import { casRegister } from './linearizable/models/register.ts';
import { regularRegister, safeRegister, stronglyRegularRegister } from './registers/regular/regular.ts';
import { staleness, type StalenessOptions } from './registers/staleness/staleness.ts';
import { sequential } from './sequential/sequential.ts';
import { sessions, type Guarantee } from './sessions/sessions.ts';
import { levelNamed, LEVELS, plainName, requirementOf, type Level } from './transactions/levels.ts';
import { rwRegister } from './transactions/registers/rw-register.ts';
import { isSessionGuarantee, titleImplies, type RegisterPromise } from './model-order.ts';

export interface ModelOptions extends LinearizableOptions, Pick<StalenessOptions, 'k' | 'deltaMs'> {
  /**
   * Returns the checker for an isolation level. The caller can supply this function because the right checker depends
   * on what the transactions do. The default is `rwRegister`.
   */
  readonly ofLevel?: (level: Level) => Checker;
}

interface Row {
  /** The model's name as it is printed in results, such as `causal memory`. */
  readonly title: RegisterPromise;
  readonly about: string;
  /**
   * Creates the model's checker. It is absent for the session guarantees and PRAM, because a single checker decides
   * them all together.
   */
  readonly checker?: (options: ModelOptions) => Checker;
}

/** The names of the consistency models other than isolation levels. */
type RowName =
  | 'linearizable'
  | 'sequential'
  | 'causal'
  | 'causal-memory'
  | 'weak-causal'
  | 'pram'
  | 'read-your-writes'
  | 'monotonic-reads'
  | 'monotonic-writes'
  | 'writes-follow-reads'
  | 'strongly-regular'
  | 'regular'
  | 'safe'
  | 'staleness'
  | 'convergence';

const ROWS: Readonly<Record<RowName, Row>> = {
  linearizable: {
    title: 'linearizable',
    about: 'every operation takes effect at a single instant between its call and its return',
    checker: (options) => linearizable(casRegister, options),
  },
  sequential: {
    title: 'sequential',
    about: 'all sessions see all operations in the same order, which may lag behind real time',
    checker: () => sequential(),
  },
  causal: {
    title: 'causal',
    about:
      'no effect is seen before its cause, and all sessions agree on the order of concurrent writes (CCv)',
    checker: () => causal({ level: 'CCv' }),
  },
  'causal-memory': {
    title: 'causal memory',
    about:
      'no effect is seen before its cause, and each session keeps its own order of concurrent writes (CM)',
    checker: () => causal({ level: 'CM' }),
  },
  'weak-causal': {
    title: 'weak causal',
    about: 'no effect is seen before its cause; each read may order concurrent writes differently (CC)',
    checker: () => causal({ level: 'CC' }),
  },
  pram: {
    title: 'PRAM',
    about: 'each session sees every other session’s writes in the order they were issued',
  },
  'read-your-writes': { title: 'read your writes', about: 'a session sees its own earlier writes' },
  'monotonic-reads': {
    title: 'monotonic reads',
    about: 'a session never reads older data than it has already read',
  },
  'monotonic-writes': {
    title: 'monotonic writes',
    about: 'a session that sees a write also sees the writer’s earlier writes',
  },
  'writes-follow-reads': {
    title: 'writes follow reads',
    about: 'a session that sees a write also sees the writes that the writer had read',
  },
  'strongly-regular': {
    title: 'strongly regular',
    about: 'like regular, and a single order of the writes explains all reads',
    checker: () => stronglyRegularRegister(),
  },
  regular: {
    title: 'regular',
    about: 'a read returns the last value written, or the value of a concurrent write',
    checker: () => regularRegister(),
  },
  safe: {
    title: 'safe',
    about: 'a read that overlaps no write returns the last value written',
    checker: () => safeRegister(),
  },
  staleness: {
    title: 'staleness',
    about: 'measures how stale reads are, in versions and in milliseconds',
    checker: staleness,
  },
  convergence: {
    title: 'convergence',
    about: 'after the last write, all nodes eventually hold the same data',
    checker: () => convergence(),
  },
};

type Hyphenated<Words extends string> = Words extends `${infer First} ${infer Rest}`
  ? `${First}-${Hyphenated<Rest>}`
  : Words;

/** The name of a consistency model, such as `causal`, `read-your-writes` or `snapshot-isolation`. */
export type ModelName = RowName | Hyphenated<Level>;

/** The model names of the transaction isolation levels. */
export const LEVEL_MODELS: readonly ModelName[] = LEVELS.map(nameOfLevel);

export const SESSION_GUARANTEES: readonly ModelName[] = (Object.keys(ROWS) as RowName[]).filter((name) =>
  isSessionGuarantee(ROWS[name].title),
);

/** The models that order the operations of each session, and ignore real time. They apply to registers, lists and transactions. */
export const SESSION_MODELS: readonly ModelName[] = [
  'sequential',
  'causal',
  'causal-memory',
  'weak-causal',
  'pram',
  ...SESSION_GUARANTEES,
];

export const MODEL_NAMES: readonly ModelName[] = [...(Object.keys(ROWS) as ModelName[]), ...LEVEL_MODELS];

/**
 * Additional names by which users can refer to models. This table need not list a model's printed name, or the names of
 * isolation levels (see {@link levelNamed}).
 */
const SYNONYMS: Readonly<Record<string, readonly ModelName[]>> = {
  sessions: SESSION_GUARANTEES,
  'causal convergence': ['causal'],
  ccv: ['causal'],
  cm: ['causal-memory'],
  cc: ['weak-causal'],
  'strongly regular register': ['strongly-regular'],
  'regular register': ['regular'],
  'safe register': ['safe'],
};

/** The models that are not isolation levels, by the plain forms of their names and of their titles. */
const BY_PLAIN_NAME = new Map(
  (Object.keys(ROWS) as ModelName[]).flatMap((model) =>
    [model, rowOf(model).title].map((name) => [plainName(name), model] as const),
  ),
);

/**
 * Returns the models that a name stands for, or `undefined` if the name is unknown. This is a single model, except that
 * `sessions` stands for the four session guarantees. Case is ignored, and spaces may be used instead of hyphens.
 */
export function modelsNamed(name: string): readonly ModelName[] | undefined {
  const plain = plainName(name);
  if (Object.hasOwn(SYNONYMS, plain)) return SYNONYMS[plain];
  const level = levelNamed(name);
  if (level !== undefined) return [nameOfLevel(level)];
  const found = BY_PLAIN_NAME.get(plain);
  return found && [found];
}

/** Returns a model's name as it is printed in results, such as `causal memory` or `snapshot isolation`. */
export function titleOf(model: ModelName): string {
  return levelNamed(model) ?? rowOf(model).title;
}

/** Returns a one-line description of what a model requires. */
export function aboutModel(model: ModelName): string {
  return levelNamed(model) ? 'a transaction isolation level' : rowOf(model).about;
}

/**
 * Returns whether a model requires the order of each session's operations to be respected, but ignores real time. A
 * test can find a violation of such a model only if sessions move between nodes.
 */
export function isAboutSessions(model: ModelName): boolean {
  const level = levelNamed(model);
  return level ? requirementOf(level).family === 'process' : SESSION_MODELS.includes(model);
}

/**
 * Returns whether every system that satisfies `strong` also satisfies `weak`. A model without transactions, such as
 * linearizability, never implies a transaction isolation level.
 */
export function modelImplies(strong: ModelName, weak: ModelName): boolean {
  return titleImplies(titleOf(strong), titleOf(weak));
}

/**
 * Returns the checkers for the given models, for histories of registers, lists or transactions. The session guarantees
 * and PRAM share one checker, which comes last.
 */
export function checkersOf(models: readonly ModelName[], options: ModelOptions = {}): readonly Checker[] {
  const { ofLevel = (level) => rwRegister({ level }), ...others } = options;
  const guarantees: Guarantee[] = [];
  const own = models.flatMap((model) => {
    const level = levelNamed(model);
    if (level) return ofLevel(level);
    const { checker, title } = rowOf(model);
    if (!checker) guarantees.push(title as Guarantee);
    return checker?.(others) ?? [];
  });
  return guarantees.length > 0 ? [...own, sessions({ guarantees })] : own;
}

function rowOf(model: ModelName): Row {
  return ROWS[model as RowName];
}

function nameOfLevel(level: Level): ModelName {
  return level.replaceAll(' ', '-') as ModelName;
}
