/**
 * Turns the entries of `Verdict.facts` into text for people. The names of the facts are keys in JSON output, so they
 * are short and must not change. The terminal and the HTML report show the labels below instead.
 */

/** A label, optionally with the unit that follows the value. */
type Label = readonly [label: string, unit?: string];

/** The labels of the facts whose names do not explain themselves. */
const LABELS: ReadonlyMap<string, Label> = new Map<string, Label>([
  ['ms', ['time to check', 'ms']],
  ['explored', ['configurations explored']],
  ['keys violated', ['keys with a violation']],
  ['keys undecided', ['keys without a verdict']],
  ['valid if registers began with', ['initial value that would make the history valid']],

  ['proven', ['strongest levels satisfied']],
  ['refuted', ['weakest levels violated']],
  ['chains of versions', ['version chains']],
  ['cyclic components', ['groups of transactions that form cycles']],
  ['largest component', ['transactions in the largest group']],

  ['reads judged', ['reads checked']],
  ['reads during writes', ['reads that overlapped a write']],
  ['writes during writes', ['writes that overlapped another write']],
  ['keys without an order of writes', ['keys with no consistent order of writes']],
  ['k', ['staleness in versions (k)']],
  ['Δ, ms', ['staleness in time (Δ)', 'ms']],
  ['keys where values repeat', ['keys with repeated values']],
  ...quantileLabels('versions behind', 'versions that a read was behind', undefined, 'most'),
  ...quantileLabels('ms stale', 'staleness of a read', 'ms'),

  ['keys diverged', ['keys that diverged']],
  ['nodes not read in the end', ['nodes without a final read']],
  ['ms to converge, at least', ['time to converge, lower bound', 'ms']],
  ['ms to converge, at most', ['time to converge, upper bound', 'ms']],
  ...quantileLabels('ms until in every read', 'time until every read included a message', 'ms'),
  ...quantileLabels('ms until stable', 'time until every read included an element', 'ms'),
  ...quantileLabels('ms until lost', 'time until an element was lost', 'ms'),

  ['reads of some accounts only', ['reads of only some accounts']],
  ['reads that could only be one value', ['reads with only one valid result']],
  ['too low', ['reads that were too low']],
  ['too high', ['reads that were too high']],
  ['given', ['timestamps or ids issued']],
  ['ids given more than once', ['ids issued more than once']],

  ['in doubt', ['periods in doubt']],
  ['in doubt, longest ms', ['longest time in doubt', 'ms']],
  ['in doubt, longest ms, until a commit', ['longest time in doubt before a commit', 'ms']],
  ['in doubt, longest ms, until an abort', ['longest time in doubt before an abort', 'ms']],
  [
    'in doubt, longest ms, while another node knew',
    ['longest time in doubt while another node knew the decision', 'ms'],
  ],
  ['proposals answered', ['proposals with a response']],
  ['proposals without an answer', ['proposals without a response']],
  ...quantileLabels('ms to an answer', 'response time', 'ms'),
  ...quantileLabels('ms to detect', 'time to detect a silent node', 'ms'),
  ['keys moved, ideally', ['keys that an ideal placement would move']],
  ['most moved, times the ideal', ['highest ratio of keys moved to the ideal']],
  ['largest share, times the fair one', ['highest ratio of keys owned to a fair share']],
  ['copies compared in the end', ['copies compared with the final state']],
]);

/** Returns the labels for the three facts that `quantiles` in histogram.ts derives from `name` and `maximum`. */
function quantileLabels(name: string, label: string, unit?: string, maximum = 'longest'): [string, Label][] {
  return [
    [`${name}, median`, [`${label}, median`, unit]],
    [`${name}, 99 %`, [`${label}, 99th percentile`, unit]],
    [`${name}, ${maximum}`, [`${label}, maximum`, unit]],
  ];
}

/**
 * Formats one entry of `Verdict.facts`, as in `time to check: 24.6 ms`. A fact that has no label, such as one from your
 * own checker, is shown under its name. The result is not escaped.
 */
export function describeFact(name: string, value: number | string): string {
  const [label, unit] = LABELS.get(name) ?? [name];
  return `${label}: ${value}${unit === undefined ? '' : ` ${unit}`}`;
}
