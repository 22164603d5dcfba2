/**
 * The entry point `knossos-js/authoring`. It exports the building blocks of this package's checkers, so that you can
 * write your own.
 */
export { extent, extentsByKind, passive, type Effect } from './extent.ts';
export { AFTERMATH_NS, isCloseTo, type Occasion } from './disturbance.ts';
export { histogram, quantiles } from './histogram.ts';
export { FAIL, INFO, OK } from './history/outcome-codes.ts';
export { rowsByKey, select } from './history/table.ts';
export { withOriginalIds } from './restrict-to.ts';
export { canonical, decode } from './history/values.ts';
export { print } from './linearizable/models/print.ts';
export { withPossibleStates, withRegisterStates } from './linearizable/possible-states.ts';
export * from './phrase.ts';
export * from './phrases.ts';
export { having, type CheckerDescription, type Form, type Signature } from './checker-description.ts';
export * as forms from './forms.ts';
export { defineChecker, descriptionOf, type CheckerDefinition } from './define-checker.ts';
export { firstWhere } from './tools/binary-search.ts';
export { anomaly, Examples, examplesOf, verdictFrom } from './verdict-from.ts';
