/**
 * The entry point `knossos-js/results`, for programs that only display results. It omits the checkers, because loading
 * them takes longer than checking a small file.
 */
export { parseJson, parseJsonForPrinting, printJson } from './exact-json.ts';
export { escapeControls } from './escape-controls.ts';
export { describeFact } from './describe-fact.ts';
export { describeExtent, passive } from './extent.ts';
export { inferredMap } from './registers/map/inferred.ts';
export { withDecisiveAppends } from './linearizable/decisive-appends.ts';
export { mapMsAfter, processorTime } from './tools/budget.ts';
export { partsOfState } from './linearizable/state-text.ts';
export { FAIL, INFO, OK } from './history/outcome-codes.ts';
export {
  asQuote,
  asTransaction,
  briefOf,
  explained,
  explanationOf,
  joinPhrases,
  phrase,
  Phrase,
  reasonOf,
  type Explained,
} from './phrase.ts';
export { adjectiveOf, isSessionGuarantee, nounOf, titleImplies } from './model-order.ts';
export { SESSION_GUARANTEES as GUARANTEE_TITLES } from './sessions/guarantees.ts';
