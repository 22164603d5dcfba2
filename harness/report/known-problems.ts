/** Describes known problems, and how the tests of a swarm ended. */
import type { ProblemDescription, SwarmCounts } from '../record/plan.ts';
import type { Result } from '../record/result.ts';
import { standingOf } from '../record/signature.ts';
import { punctuateForeign } from '../support/foreign-sentence.ts';
import { formatCount, formatName, plural } from './format.ts';
import { html, type Html } from './markup/html.ts';

const MAX_REASON = 1000;

const sentenceOf = ({ reason, until }: ProblemDescription): string =>
  `Known${until === undefined ? '' : ` until ${formatName(until)}`}: ${punctuateForeign(formatName(reason, MAX_REASON))}`;

/** Returns a problem's sentence and its link, as in `Known: A failover loses writes. See https://example.org/12`. */
export const describeProblem = (problem: ProblemDescription): string =>
  `${sentenceOf(problem)}${problem.issue === undefined ? '' : ` See ${formatName(problem.issue, MAX_REASON)}`}`;

/** Renders {@link describeProblem} as HTML. Only a web address becomes a link. */
export const knownProblem = (problem: ProblemDescription): Html =>
  /^https?:\/\/\S+$/.test(problem.issue ?? '')
    ? html`${sentenceOf(problem)} See <a href="${problem.issue}">${problem.issue}</a>`
    : html`${describeProblem(problem)}`;

/** Returns a sentence that says how much of what went wrong in a run is known. Some of it must be. */
export function extentOfKnown(result: Pick<Result, 'verdict' | 'symptoms'>): string {
  if (standingOf(result) !== 'known') return 'Only part of what went wrong is known.';
  return result.verdict === 'violation' ? 'This violation is known.' : 'This problem is known.';
}

/** Describes each symptom that is not known, in a run that also shows a known problem. */
export const unknownExamples = ({ symptoms = [] }: Result): string[] =>
  symptoms.flatMap(({ name, example }) =>
    example === undefined ? [] : formatName(`Not known (${name}): ${example}`, MAX_REASON),
  );

/** Describes how the tests of a swarm ended, as in `13 tests: 9 passed, 4 with known problems only`. */
export function describeCounts({ tests, undecided, violations = 0, known = 0 }: SwarmCounts): string {
  const outcomes = [
    [tests - undecided - violations - known, 'passed'],
    [violations, 'with a violation'],
    [known, 'with known problems only'],
    [undecided, 'without a verdict'],
  ] as const;
  const parts = outcomes.flatMap(([count, what]) => (count > 0 ? `${formatCount(count)} ${what}` : []));
  return `${plural(tests, 'test')}${parts.length > 0 ? `: ${parts.join(', ')}` : ''}`;
}
