import type { Checker } from './checker.ts';
import { OTHER_CHECKERS } from './checker-names.ts';
import { bank } from './invariants/bank/bank.ts';
import { causal } from './causal/causal.ts';
import { convergence } from './invariants/convergence/convergence.ts';
import { counterBounds } from './invariants/counter-bounds/counter-bounds.ts';
import { linearizable, type LinearizableOptions } from './linearizable/linearizable.ts';
import { log } from './invariants/log/log.ts';
import { longFork } from './transactions/long-fork/long-fork.ts';
import { models } from './linearizable/models/named.ts';
import { regularRegister, safeRegister, stronglyRegularRegister } from './registers/regular/regular.ts';
import { sequential } from './sequential/sequential.ts';
import { GUARANTEES, sessions } from './sessions/sessions.ts';
import { setFull } from './invariants/set-full/set-full.ts';
import { staleness, type StalenessOptions } from './registers/staleness/staleness.ts';
import { totalQueue } from './invariants/total-queue/total-queue.ts';
import { listAppend, type TransactionOptions } from './transactions/lists/list-append.ts';
import { requirementOf } from './transactions/levels.ts';
import { rwRegister } from './transactions/registers/rw-register.ts';
import { linearizableKeys } from './transactions/linearizable-keys.ts';
import { predicates } from './transactions/predicates/predicates.ts';
import { redelivery } from './invariants/total-queue/redelivery.ts';
import { timestamps } from './invariants/unique-ids/timestamps.ts';
import { uniqueIds } from './invariants/unique-ids/unique-ids.ts';

/** Options from a command line. Each checker uses those that it knows. */
export interface NamedOptions
  extends LinearizableOptions, Pick<StalenessOptions, 'k' | 'deltaMs'>, TransactionOptions {}

/** The checkers for other properties than linearizability. */
const others: Readonly<Record<(typeof OTHER_CHECKERS)[number], (options?: NamedOptions) => Checker>> = {
  'safe-register': () => safeRegister(),
  'regular-register': () => regularRegister(),
  'strongly-regular-register': () => stronglyRegularRegister(),
  staleness: (options?: NamedOptions) => staleness(options),
  'set-full': () => setFull(),
  'total-queue': () => totalQueue(),
  redelivery: ({ deltaMs }: NamedOptions = {}) => redelivery({ withinMs: deltaMs ?? Infinity }),
  'counter-bounds': () => counterBounds(),
  'unique-ids': () => uniqueIds(),
  timestamps: () => timestamps(),
  bank: ({ level }: NamedOptions = {}) =>
    bank({ latest: level === undefined ? 'if decidable' : requirementOf(level).family === 'realtime' }),
  log: () => log(),
  'long-fork': () => longFork(),
  convergence: () => convergence(),
  'list-append': (options?: NamedOptions) => listAppend(options),
  'rw-register': (options?: NamedOptions) => rwRegister(options),
  'linearizable-keys': (options?: NamedOptions) => linearizableKeys(options),
  predicates: (options?: NamedOptions) => predicates(options),
  causal: () => causal(),
  sessions: () => sessions({ guarantees: GUARANTEES }),
  sequential: () => sequential(),
};

/**
 * All checkers by the name used on the command line. The name of a model stands for linearizability against
 * that model.
 */
export const checkers: ReadonlyMap<string, (options?: NamedOptions) => Checker> = new Map([
  ...[...models].map(
    ([name, model]) => [name, (options?: NamedOptions) => linearizable(model, options)] as const,
  ),
  ...OTHER_CHECKERS.map((name) => [name, others[name]] as const),
]);
