import { join } from 'node:path';
import { escapeControls } from 'knossos-js/results';
import { formatCount, plural } from '../../report/format.ts';
import { isFresh, ranLast, type Night, type CampaignTest } from '../campaign/campaign.ts';
import { describeAbsence } from '../../report/trend/absence.ts';
import { factsOf, regressionOf, reproduceOf, SHRUNK } from '../../report/trend/regression.ts';
import {
  describeSearch,
  describeUnmet,
  distinctViolations,
  noteOf,
  shortName,
  signaturesIn,
  unmetAssertions,
} from './sentences.ts';
import { swarmCountsOf } from './labels.ts';
import { EXPECTED, headlineOf } from '../overview/summary.ts';
import { displayPath, shellPath } from '../../support/source-location.ts';
import { command, localCommand } from '../../support/hints.ts';
import type { NightResult } from '../end-night.ts';
import type { TrendLine } from '../../report/trend/trend.ts';
import { knownProblemsIn, standingOf } from '../../record/signature.ts';
import { describeProblem } from '../../report/known-problems.ts';
import { withSeed } from '../../support/shell-words.ts';

/**
 * Formats the result of a nightly run for the terminal. It shows the headline, what was simulated, and how to reproduce
 * each new violation.
 */
export function nightInTerminal({ campaign, results }: NightResult): string {
  const tonight = ranLast(campaign);
  const { text, detail, countsTests } = headlineOf(campaign);
  const failed = tonight.filter(({ change }) => change?.kind === 'could-not-run').length;
  const notRun = failed + campaign.missing.length;
  const lines = [
    text,
    ...(detail === undefined ? [] : [`  ${detail}`]),
    ...tonight.flatMap(coverage),
    ...tonight.flatMap(unmet),
    ...tonight.flatMap(absentViolation),
    ...tonight.filter(({ change }) => isFresh(change)).flatMap((test) => reproduction(test, results)),
    ...tonight.flatMap(withoutVerdict),
    ...(countsTests
      ? []
      : [
          `  ${tonight.filter(isExpected).length} of ${plural(tonight.length + campaign.missing.length, 'test')} ${EXPECTED}${notRun > 0 ? `, ${formatCount(notRun)} did not run` : ''}`,
        ]),
    ...campaign.known.flatMap((status) => {
      const note = noteOf(status);
      return note === undefined ? [] : [`  ${note.label}: ${note.text}`];
    }),
  ];
  return `${lines.map(escapeControls).join('\n')}\n  report     ${displayPath(join(results, 'index.html'))}\n`;
}

/** Returns the result of a nightly run for `--json`, with the worst run of each test. */
export function nightAsJson({ campaign, exitCode, night }: NightResult): object {
  const runs = ranLast(campaign).map((test) => {
    const tonight = test.nights.at(-1) as Night;
    const { worst, outcome, searched } = tonight;
    const { run, verdict, sentence, replays, seed } = worst;
    return {
      test: test.test,
      seed,
      run,
      verdict,
      outcome,
      sentence,
      signatures: worst.signatures && signaturesIn(tonight),
      replays,
      searched,
      swarm: swarmCountsOf(tonight.runs),
      unmetAssertions: unmetAssertions(tonight),
      absence: test.absence && {
        isFixed: test.change?.kind === 'fixed',
        toFind: test.absence.toFind,
        fresh: test.absence.fresh,
        needed: test.absence.needed,
      },
      asExpected: isExpected(test),
    };
  });
  const known = campaign.known.map(({ entry: { signature }, state }) => ({ signature, state }));
  return { sentence: headlineOf(campaign).text, exitCode, night, runs, missing: campaign.missing, known };
}

/** Returns whether a test had the expected result in the latest nightly run. */
export const isExpected = ({ change }: CampaignTest): boolean =>
  !/^(new|returned|still|missed|undecided|could-not-run)$/.test(change?.kind ?? '');

/**
 * Formats a run that has just ended as a single line, followed by its summary sentence if the result was unexpected.
 */
export function runInTerminal(line: TrendLine): string {
  const { bug, test, seed, sentence, replays } = line;
  const standing = standingOf(line);
  if (standing === 'known' && bug === undefined)
    return [
      `~ known  ${shortName(withSeed(test, seed))}`,
      ...knownProblemsIn(line.symptoms).map(describeProblem),
    ]
      .map(escapeControls)
      .join('\n    ');
  const isGood = standing === (bug === undefined ? 'pass' : 'violation');
  const name = `${standing}  ${shortName(withSeed(test, seed))}`;
  const again =
    replays === undefined ? '' : `  ${replays.violations} of ${replays.of} repetitions showed it.`;
  return (
    escapeControls(`${isGood ? '✓' : '✗'} ${name}`) +
    (isGood ? '' : `\n    ${escapeControls(sentence)}${again}`)
  );
}

/** Returns the signatures with which a test that has no verdict can be listed as known. */
function withoutVerdict({ test, nights }: CampaignTest): string[] {
  const { outcome, worst } = nights.at(-1) as Night;
  const unknown = worst.symptoms?.filter(({ known }) => !known) ?? [];
  if ((outcome !== 'undecided' && outcome !== 'could-not-run') || unknown.length === 0) return [];
  return [`  no verdict ${shortName(test)}`, ...unknown.map(({ name }) => `  signature  ${name}`)];
}

/** Describes how many seeds of a test were simulated, and what they covered. */
function coverage({ test, nights }: CampaignTest): string[] {
  const { searched } = nights.at(-1) as Night;
  if (searched === undefined) return [];
  const { elections, states, faults } = searched;
  const kinds = Object.entries(faults).map(([name, count]) => `${formatCount(count)} ${name}`);
  return [
    `  ${shortName(test)}`,
    `    ${describeSearch(searched)}`,
    ...(states > 0
      ? [`    ${plural(elections, 'election')}, ${plural(states, 'combination')} of node roles`]
      : []),
    ...(kinds.length > 0 ? [`    faults: ${kinds.join(', ')}`] : []),
  ];
}

const unmet = ({ test, nights }: CampaignTest): string[] =>
  describeUnmet(nights.at(-1) as Night).flatMap((sentence) => [
    `  not met    ${shortName(test)}`,
    `    ${sentence}`,
  ]);

/**
 * Describes whether an earlier violation of a test is fixed or was merely not seen, with the numbers behind that
 * conclusion.
 */
const absentViolation = ({ test, change, absence }: CampaignTest): string[] =>
  change && absence
    ? [`  ${change.kind.padEnd(11)}${shortName(test)}`, `    ${describeAbsence(absence)}`]
    : [];

/**
 * Returns lines that show how to reproduce each violation of a test, when it was introduced, and which signature to list under
 * `known` in the configuration.
 */
export function reproduction({ nights }: CampaignTest, results: string): string[] {
  const all = nights.flatMap(({ runs }) => runs);
  return distinctViolations(nights.at(-1) as Night).flatMap(({ line, signatures }) => {
    const { replays, run, shrunk } = line;
    const shown = replays === undefined ? '' : `  (${replays.violations} of ${replays.of} times)`;
    return [
      `  reproduce  ${localCommand(reproduceOf(line))}${shown}`,
      `  shrink     ${command('shrink')} ${shellPath(join(results, run))}`,
      ...(shrunk ? [`  small run  ${displayPath(join(results, run, SHRUNK, 'index.html'))}`] : []),
      ...factsOf(line, regressionOf(all, line)).map(([label, text]) => `  ${label.padEnd(11)}${text}`),
      ...signatures.map((signature) => `  signature  ${signature}`),
    ];
  });
}
