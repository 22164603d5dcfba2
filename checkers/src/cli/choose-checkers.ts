/** From the words of `--model` and the operations of a history to the checkers. */
import type { Checker, Verdict } from '../checker.ts';
import {
  checkersOf,
  LEVEL_MODELS,
  MODEL_NAMES,
  SESSION_MODELS,
  type ModelName,
} from '../consistency-models.ts';
import { defineChecker, descriptionOf } from '../define-checker.ts';
import type { History } from '../history.ts';
import { linearizable, type LinearizableOptions } from '../linearizable/linearizable.ts';
import { reportingSet } from '../linearizable/models/set.ts';
import { answeredWithFalse } from '../unlike-written.ts';
import { checkers, descriptionNamed, type NamedOptions } from '../named-checkers.ts';
import { implies, levelNamed, type Level } from '../transactions/levels.ts';

const REGISTERS: readonly string[] = ['register', 'cas-register'];
const TRANSACTIONS: readonly string[] = ['list-append', 'rw-register', 'linearizable-keys'];
const COLLECTIONS: readonly string[] = ['set', 'set-full', 'counter', 'counter-bounds'];

/** For a data type whose own checker decides something else: the checker of its linearizability, and that of its levels. */
const LINEARIZABLE_AS: Readonly<Record<string, string>> = {
  'set-full': 'set',
  'total-queue': 'queue',
  'counter-bounds': 'counter',
};
const LEVELS_AS: Readonly<Record<string, string>> = {
  register: 'rw-register',
  'cas-register': 'rw-register',
  'append-list': 'list-append',
};

/** The consistency models that can be checked on the histories of a data type, which is a name from `checkers`. */
export function modelsOfType(type: string): readonly ModelName[] {
  if (REGISTERS.includes(type)) return MODEL_NAMES;
  if (TRANSACTIONS.includes(type) || type === 'append-list')
    return ['linearizable', ...SESSION_MODELS, ...LEVEL_MODELS];
  if (COLLECTIONS.includes(type)) return ['linearizable', ...SESSION_MODELS, 'convergence'];
  if (type === 'predicates') return ['linearizable', ...LEVEL_MODELS];
  // Weaker levels allow lost updates or fractured reads, and so a wrong total.
  if (type === 'bank')
    return [
      'linearizable',
      ...LEVEL_MODELS.filter((model) => implies(levelNamed(model) as Level, 'parallel snapshot isolation')),
    ];
  return isLinearizability(LINEARIZABLE_AS[type] ?? type) ? ['linearizable'] : [];
}

/** Whether the checker of a model depends on the data type. All others take the operations as they are. */
export function needsType(model: ModelName): boolean {
  return model === 'linearizable' || LEVEL_MODELS.includes(model);
}

/** The checkers of models, which must be among {@link modelsOfType}. Without models, the type's own checker. */
export function checkersFor(
  models: readonly ModelName[],
  type: string | undefined,
  history: History,
  options: Omit<NamedOptions, 'level'>,
): readonly Checker[] {
  if (type === undefined) return checkersOf(models, options);
  // A result of true alone may be a mere acknowledgement.
  const make = (name: string, level?: Level): Checker =>
    name === 'set' && answeredWithFalse(history, ['add', 'remove'])
      ? ofReportingSet(options)
      : (checkers.get(name)?.({ ...options, level }) as Checker);
  if (models.length === 0) return [make(type, descriptionOf(make(type)).defaultLevel?.(history))];
  const ofLevel = (level: Level): Checker => make(LEVELS_AS[type] ?? type, level);
  const others = models.filter((model) => model !== 'linearizable');
  return [
    ...(others.length < models.length ? [make(LINEARIZABLE_AS[type] ?? type, 'strict serializable')] : []),
    ...checkersOf(others, { ...options, ofLevel }),
  ];
}

/** The linearizability of a {@link reportingSet}, which has the operations of a set. */
function ofReportingSet(options: LinearizableOptions): Checker {
  const checker = linearizable(reportingSet, options) as Checker;
  return defineChecker({
    name: checker.name,
    isSafety: true,
    ...descriptionNamed('set'),
    id: reportingSet.name,
    // This checker answers at once.
    check: (history, context) => checker.check(history, context) as Verdict,
  });
}

function isLinearizability(type: string): boolean {
  return checkers.get(type)?.().name === 'linearizable';
}
