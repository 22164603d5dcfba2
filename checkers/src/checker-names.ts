import { models } from './linearizable/models/named.ts';

/** The names in `checkers` that are not those of models. */
export const OTHER_CHECKERS = [
  'safe-register',
  'regular-register',
  'strongly-regular-register',
  'staleness',
  'set-full',
  'total-queue',
  'redelivery',
  'counter-bounds',
  'unique-ids',
  'timestamps',
  'bank',
  'log',
  'long-fork',
  'convergence',
  'list-append',
  'rw-register',
  'linearizable-keys',
  'predicates',
  'causal',
  'sessions',
  'sequential',
] as const;

/** The names in `checkers`, for programs that load a checker when it is used. */
export const CHECKER_NAMES: readonly string[] = [...models.keys(), ...OTHER_CHECKERS];
