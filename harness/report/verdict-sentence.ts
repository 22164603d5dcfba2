import type { Verdict, Mention } from 'knossos-js';
import { describeExtent, escapeControls } from 'knossos-js/results';
import type { Counterexample, Election, FaultInterval, Result } from '../record/result.ts';
import { linkOf, type Proof } from './counterexample/proof.ts';
import { leaves } from '../record/leaves.ts';
import { capitalise, countAnomalies } from './headline.ts';
import { formatName, formatDuration, plural } from './format.ts';
import { statementOf } from '../record/statement.ts';

/** A part of the verdict sentence. Concatenating all the parts gives the full sentence. */
export interface SentencePart {
  readonly text: string;
  /**
   * How to highlight the part. `name` marks a key or a value, and `wrong` marks the response that violates the
   * consistency model.
   */
  readonly kind: 'plain' | 'name' | 'wrong';
}

const KINDS: Readonly<Record<Mention['kind'], SentencePart['kind']>> = {
  key: 'name',
  value: 'name',
  answer: 'wrong',
  transaction: 'plain',
  model: 'plain',
  quote: 'plain',
};

/**
 * Splits a result's verdict sentence into parts, so that keys and values can be highlighted. The statement of how
 * widespread a violation is does not appear in the parts, because the title shows it.
 */
export function sentenceParts(result: Result): SentencePart[] {
  return statementOf(result).parts.map((part) =>
    typeof part === 'string'
      ? { text: escapeControls(part), kind: 'plain' }
      : { text: escapeControls(part.text), kind: KINDS[part.kind] },
  );
}

/**
 * How many sentences may be added to the verdict to say how widespread a violation is. More would distract from the
 * main sentence, which describes one example of the violation.
 */
const MOST_EXTENTS = 2;

/**
 * Returns the additional sentences to show after the verdict when a run has found a violation. They identify the node,
 * name the election, the restart and the faults that came before, count the anomalies, and give advice.
 */
export function furtherFacts(result: Result, proof: Proof | undefined): string[] {
  if (proof === undefined) return [];
  const { impossible, activeFaults } = proof;
  const sentences: string[] = [];
  const node = impossible.node === undefined ? undefined : formatName(impossible.node);
  const { faults, otherFaults = [], leadUp, election, restart } = proof.counterexample;
  const known = [...faults, ...otherFaults];
  const ofLeadUp = [...(leadUp?.faults ?? []), ...(leadUp?.otherFaults ?? [])].filter(
    ({ from }) => !known.some((one) => one.from === from),
  );
  const earlier = [...known, ...ofLeadUp].filter(
    (one) => !activeFaults.includes(one) && one.from <= impossible.call,
  );
  const starting = activeFaults.find(
    (one) => (one.restart ?? Infinity) <= impossible.call && one.nodes.includes(impossible.node ?? ''),
  );
  const restartedAt = starting?.restart ?? (restart?.node === impossible.node ? restart?.at : undefined);
  const afterRestart =
    restartedAt !== undefined &&
    restartedAt <= impossible.call &&
    `, ${formatDuration(impossible.call - restartedAt)} after its restart`;
  const beforeReady =
    starting && `, before ${starting.nodes.length > 1 ? 'all restarted nodes were' : 'it was'} ready`;
  const isQuiet =
    result.reproduce !== '' && activeFaults.length + earlier.length === 0 && '; no fault was active';
  if (node !== undefined)
    sentences.push(
      `The response came from ${node}${[afterRestart, beforeReady, isQuiet].filter(Boolean).join('')}.`,
    );
  const move = linkOf(proof, impossible)?.move;
  if (move) sentences.push(`The session had moved there from ${move.from}.`);
  if (election) sentences.push(electionSentence(election, impossible.call));
  // That a fault was active does not show that the violation needs it. Only `labrys shrink` can tell.
  if (activeFaults.length > 0)
    sentences.push(`Active faults, which may be unrelated: ${faultSummary(activeFaults)}.`);
  if (earlier.length > 0) sentences.push(`Earlier faults: ${faultSummary(earlier)}.`);
  const { checker } = proof.counterexample;
  const verdict = leaves(result.checks).find((one) => one.checker === checker && one.valid === false);
  sentences.push(...(verdict === undefined ? [] : otherExtents(verdict, result.extent)));
  sentences.push(...formSentences(proof.counterexample));
  // A client that reports an unknown outcome as a failure makes a correct system look broken. This is the most common
  // bug in clients.
  if (proof.operations.some(({ outcome }) => outcome === 'fail'))
    sentences.push(
      'Check the client: it must not throw NotApplied for an operation that may have taken effect.',
    );
  return sentences;
}

/** Says when a new leader was seen, relative to the time at which the impossible operation was invoked. */
function electionSentence({ node, term, at }: Election, call: number): string {
  const leader = `${formatName(node)}${term === undefined ? '' : `, term ${term}`}`;
  // A poll can see a leader only some time after its election.
  if (at > call) return `A new leader (${leader}) was elected at about that time.`;
  return `A new leader (${leader}) was seen ${formatDuration(call - at)} before the request.`;
}

/** The verdict lists the forms of a counterexample only up to this number. A longer list would point at nothing. */
const MOST_FORMS = 8;

/** Names the forms of operations that all anomalies have in common, or else those that the counterexample used. */
function formSentences({ forms }: Counterexample): string[] {
  if (forms === undefined) return [];
  const { used, suspects } = forms;
  if (suspects.length > 0)
    return suspects.map(
      ({ name, anomalies, share }) =>
        `${anomalies === 1 ? 'The anomaly involves' : `All ${anomalies} listed anomalies involve`} the form ${formatName(name)}, which only ${Math.ceil(100 * share)} % of the operations used.`,
    );
  const names = used.map((name) => formatName(name)).join(', ');
  return used.length > MOST_FORMS
    ? []
    : [`These operations used the ${used.length === 1 ? 'form' : 'forms'} ${names}.`];
}

/**
 * The verdict lists at most this many distinct faults that preceded the violation. The rest appear in the explanation
 * of the counterexample.
 */
const MOST_FAULTS = 3;

/** Summarizes the most recent faults, as in `4 × kill n1; partition n1 | n2 n3; and 7 more faults`. */
function faultSummary(faults: readonly FaultInterval[]): string {
  const alike = [
    ...Map.groupBy(
      faults.toSorted((a, b) => b.from - a.from),
      formatFault,
    ),
  ];
  const others = alike.slice(MOST_FAULTS).flatMap(([, each]) => each).length;
  return [
    ...alike.slice(0, MOST_FAULTS).map(([name, { length }]) => (length > 1 ? `${length} × ${name}` : name)),
    ...(others > 0 ? [`and ${plural(others, 'more fault')}`] : []),
  ].join('; ');
}

/**
 * Returns additional sentences about how widespread a violation is, such as
 * `38 % of keys returned contradictory results (23 of 61).`
 */
function otherExtents(verdict: Verdict, shown: string | undefined): string[] {
  const { extents = [] } = verdict;
  if (extents.length > 0)
    return extents
      .flatMap((extent) => describeExtent(extent) ?? [])
      .filter((phrase) => phrase !== shown)
      .slice(0, MOST_EXTENTS)
      .map((phrase) => `${capitalise(escapeControls(phrase))}.`);
  const { count, of, text } = countAnomalies(verdict);
  if (count < 2) return [];
  return [of === 'keys' ? `${text} show an anomaly.` : `${text} in total.`];
}

/** Formats the name of a fault together with its effect, as in `partition n1 | n2 n3`. */
export function formatFault({ name, what }: Pick<FaultInterval, 'name' | 'what'>): string {
  return what === '' ? formatName(name) : `${formatName(name)} ${formatName(what, 80)}`;
}
