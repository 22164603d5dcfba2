import type { Verdict } from 'knossos-js';
import { describeExtent, escapeControls } from 'knossos-js/results';
import type { FaultInterval, Result } from '../record/result.ts';
import { linkOf, proofOf, type Proof } from './counterexample/proof.ts';
import { leaves } from '../record/leaves.ts';
import { capitalise, violationExtent } from './headline.ts';
import { formatKey, formatName, formatDuration, formatValue, plural } from './format.ts';

/** A part of the verdict sentence. All parts joined are the sentence. */
export interface SentencePart {
  readonly text: string;
  /** `name`: a key or a value. `wrong`: the response that violates the consistency model. */
  readonly kind: 'plain' | 'name' | 'wrong';
}

/** The end of the sentence of every pass. The page shows it separately, below the sentence. */
export const NO_PROOF = 'This run found no violation. It does not prove that none exists.';

/** The verdict sentence without the extent. */
function exampleOf({ sentence, extent }: Result): string {
  return extent !== undefined && sentence.toLowerCase().startsWith(`${extent.toLowerCase()}. `)
    ? sentence.slice(extent.length + 2)
    : sentence;
}

/**
 * Splits the verdict sentence so that its keys and values can be highlighted. Without the extent of a violation, which
 * a title shows.
 */
export function sentenceParts(result: Result): SentencePart[] {
  const sentence = escapeControls(exampleOf(result));
  const proof = result.counterexample && proofOf(result.counterexample);
  if (proof === undefined) return [{ text: sentence, kind: 'plain' }];
  const wrong = formatValue(proof.impossible.output);
  const names = new Set([
    ...proof.operations.flatMap(({ key, input, output }) => [
      formatKey(key),
      formatValue(input),
      formatValue(output),
    ]),
    wrong,
  ]);
  names.delete('');
  names.delete('nothing');
  const parts: SentencePart[] = [];
  // Only after these words: the 5 in "got 5" is a value, the 5 in "client 5" is not.
  for (const part of sentence.split(
    /(?<=\b(?:got|of|read|returned|wrote|write|written|writing|value|key|add|added|element) )(\S+?)(?=[.,;:]?(?: |$))/,
  )) {
    const kind = !names.has(part)
      ? 'plain'
      : part === wrong && /(got|returned) $/.test(parts.at(-1)?.text ?? '')
        ? 'wrong'
        : 'name';
    if (part !== '') parts.push({ text: part, kind });
  }
  return parts;
}

/** More would hide the example. */
const MOST_EXTENTS = 2;

/** Sentences that follow the verdict of a violation: the node and the faults, the number of anomalies, advice. */
export function furtherFacts(result: Result, proof: Proof | undefined): string[] {
  if (proof === undefined) return [];
  const { impossible, activeFaults } = proof;
  const sentences: string[] = [];
  const fault =
    activeFaults.find(({ nodes }) => impossible.node !== undefined && nodes.includes(impossible.node)) ??
    activeFaults[0];
  const node = impossible.node === undefined ? undefined : formatName(impossible.node);
  const { faults, otherFaults = [], story } = proof.counterexample;
  const known = [...faults, ...otherFaults];
  const ofStory = [...(story?.faults ?? []), ...(story?.otherFaults ?? [])].filter(
    ({ from }) => !known.some((one) => one.from === from),
  );
  const earlier = [...known, ...ofStory].filter((one) => one !== fault && one.from <= impossible.call);
  if (
    fault?.restart !== undefined &&
    fault.restart <= impossible.call &&
    fault.nodes.includes(impossible.node ?? '')
  )
    sentences.push(
      `${node} answered ${formatDuration(impossible.call - fault.restart)} after its restart, before ${fault.nodes.length > 1 ? 'all restarted nodes were' : 'it was'} ready (${formatFault(fault)}).`,
    );
  else if (fault !== undefined)
    sentences.push(
      `${node === undefined ? 'It was invoked' : `${node} answered,`} ${formatDuration(impossible.call - fault.from)} into ${formatFault(fault)}.`,
    );
  else if (node !== undefined)
    sentences.push(
      `${node} answered${result.reproduce === '' || earlier.length > 0 ? '' : '; no fault was active'}.`,
    );
  const move = linkOf(proof, impossible)?.move;
  if (move) sentences.push(`The session had moved there from ${move.from}.`);
  if (earlier.length > 0) sentences.push(`Earlier faults: ${faultSummary(earlier)}.`);
  const { checker } = proof.counterexample;
  const verdict = leaves(result.checks).find((one) => one.checker === checker && one.valid === false);
  sentences.push(...(verdict === undefined ? [] : otherExtents(verdict, result.extent)));
  // A client that reports an unknown outcome as a failure makes a correct system look wrong. It is the most common client bug.
  if (/\b(rejected|failed)\b/.test(proof.counterexample.anomaly.explanation.replace(/ is unknown \(.*/s, '')))
    sentences.push(
      'If the operation may have taken effect after all, the client must not throw NotApplied for it.',
    );
  return sentences;
}

/** More are in the steps. */
const MOST_FAULTS = 3;

/** The latest faults: `4 × kill n1 (planned outage); partition n1 | n2 n3; and 7 more faults`. */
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

/** What else a violation affects: `38 % of keys gave contradictory answers (23 of 61).` */
function otherExtents(verdict: Verdict, shown: string | undefined): string[] {
  const { extents = [] } = verdict;
  if (extents.length > 0)
    return extents
      .flatMap((extent) => describeExtent(extent) ?? [])
      .filter((phrase) => phrase !== shown)
      .slice(0, MOST_EXTENTS)
      .map((phrase) => `${capitalise(escapeControls(phrase))}.`);
  const anomalies = violationExtent(verdict);
  if (/^(1 |$)/.test(anomalies)) return [];
  return [anomalies.includes('key') ? `${anomalies} show an anomaly.` : `${anomalies} in total.`];
}

/** `partition n1 | n2 n3`. Adds the fault's name unless its description begins with it. */
export function formatFault(fault: { readonly name: string; readonly what: string }): string {
  const kind = fault.name === 'fault' ? '' : formatName(fault.name);
  const what = formatName(fault.what, 80);
  if (what === '') return kind;
  if (kind === 'outage') return `kill ${what} (planned outage)`;
  return what.toLowerCase().startsWith(kind.toLowerCase()) ? what : `${kind} ${what}`;
}
