import { readFileSync, writeSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { escapeControls } from 'knossos-js/results';
import { writeFailure } from '../../support/inspect-error.ts';
import { formatCount, plural } from '../../report/format.ts';
import { junitXml } from '../../report/junit.ts';
import { casesOfNight } from './junit.ts';
import { nightInMarkdown } from './markdown.ts';
import { readNightPlans } from '../campaign/night-plan.ts';
import {
  campaignOf,
  isFresh,
  lastNightOf,
  ranLast,
  type Campaign,
  type Night,
  type Test,
} from '../campaign/campaign.ts';
import { factsOf, regressionOf, reproduceOf, SHRUNK } from '../../report/trend/regression.ts';
import { describeSearch, noteOf, sentenceOf, shortName } from './sentences.ts';
import { EXPECTED, headlineOf } from '../overview/summary.ts';
import { writeFromTrend } from './write-from-trend.ts';
import { renderResults } from '../overview/overview.ts';
import { displayPath, shellPath } from '../../support/source-location.ts';
import { codeBlock } from '../notify/messages.ts';
import type { Notify, NotifyOptions } from '../notify/notify.ts';
import type { NightRecord } from '../campaign/night-record.ts';
import { printOut } from '../../support/output.ts';
import { command, localCommand } from '../../support/hints.ts';

/**
 * Writes the reports of a night: `junit.xml` and `index.html`, which also have the results of nights that run at the same time,
 * and on GitHub the job's summary.
 */
export class NightReports {
  readonly #record: NightRecord;
  readonly #print: (line: string) => void;
  /** GitHub's file, and what other commands of the same step had written to it before. */
  readonly #summary: { readonly path: string; readonly before: string } | undefined;
  /** What has been reported. */
  readonly #unwritable = new Set<string>();
  #last: Promise<Campaign> = Promise.resolve(campaignOf([]));

  constructor(record: NightRecord, print: (line: string) => void) {
    this.#record = record;
    this.#print = print;
    const path = process.env['GITHUB_STEP_SUMMARY'];
    if (path !== undefined) this.#summary = { path, before: read(path) };
  }

  /** Write them again, after a test has ended. Calls are executed one after another. Returns the results of this night alone. */
  write(): Promise<Campaign> {
    this.#last = this.#last.then(() => this.#write());
    return this.#last;
  }

  async #write(): Promise<Campaign> {
    const { plan, results } = this.#record;
    const others = (await readNightPlans(results)).filter(({ night }) => night !== plan.night);
    const campaign = await this.#record.campaign();
    await this.#try('junit.xml', () =>
      writeFromTrend(results, 'junit.xml', async () =>
        junitXml(await casesOfNight(results, lastNightOf(this.#record.read(), [plan, ...others]))),
      ),
    );
    await this.#try('index.html', () => renderResults(results));
    const summary = this.#summary;
    if (summary)
      await this.#try(summary.path, () =>
        writeFile(summary.path, `${summary.before}${summaryOf(campaign, results)}\n`),
      );
    return campaign;
  }

  /** A report that cannot be written does not end the night. */
  async #try(name: string, write: () => Promise<unknown>): Promise<void> {
    await write().catch((error: unknown) => {
      if (!this.#unwritable.has(name))
        this.#print(`${resolve(this.#record.results, name)} cannot be written: ${writeFailure(error)}`);
      this.#unwritable.add(name);
    });
  }
}

/** The night in Markdown, and how to reproduce its first new violations. */
function summaryOf(campaign: Campaign, results: string): string {
  const fresh = campaign.tests.filter(({ change }) => isFresh(change)).slice(0, MAX_ANNOTATIONS);
  const details = fresh.map((test) => codeBlock(reproduction(test, results).map(escapeControls).join('\n')));
  return [nightInMarkdown(campaign), ...details].join('\n\n');
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

export interface EndOptions extends NotifyOptions {
  readonly json?: boolean;
  readonly keep?: string;
}

/** Print the result of a night, notify people, and return the exit code. It is not 0 if they could not be notified. */
export async function endNight(
  record: NightRecord,
  campaign: Campaign,
  { json }: EndOptions,
  notify?: Notify,
): Promise<number> {
  const { results, plan } = record;
  const isSent = notify === undefined || (await notify(campaign, (line) => record.add(line)));
  const exitCode = exitCodeOf(campaign) || (isSent ? 0 : 3);
  const tonight = ranLast(campaign);
  const isExpected = ({ change }: Test): boolean =>
    !/^(new|returned|still|missed|undecided|could-not-run)$/.test(change?.kind ?? '');
  const { text, detail } = headlineOf(campaign);
  if (json) {
    const runs = tonight.map((test) => {
      const { worst, outcome, searched } = test.nights.at(-1) as Night;
      const { run, verdict, sentence, signatures, replays, seed } = worst;
      return {
        test: test.test,
        seed,
        run,
        verdict,
        outcome,
        sentence,
        signatures,
        replays,
        searched,
        asExpected: isExpected(test),
      };
    });
    printOut(`${JSON.stringify({ sentence: text, exitCode, night: plan.night, runs })}\n`);
  } else {
    const failed = tonight.filter(({ change }) => change?.kind === 'could-not-run').length;
    const notRun = failed + campaign.missing.length;
    const lines = [
      text,
      ...(detail === undefined ? [] : [`  ${detail}`]),
      ...tonight.flatMap(coverage),
      ...tonight.filter(({ change }) => isFresh(change)).flatMap((test) => reproduction(test, results)),
      ...(text.endsWith(EXPECTED)
        ? []
        : [
            `  ${tonight.filter(isExpected).length} of ${plural(tonight.length + campaign.missing.length, 'test')} ${EXPECTED}${notRun > 0 ? `, ${formatCount(notRun)} did not run` : ''}`,
          ]),
      ...campaign.known.flatMap((status) => {
        const note = noteOf(status);
        return note === undefined ? [] : [`  ${note.label}: ${note.text}`];
      }),
    ];
    printOut(
      `${lines.map(escapeControls).join('\n')}\n  report     ${displayPath(join(results, 'index.html'))}\n`,
    );
  }
  if (process.env['GITHUB_ACTIONS'] === 'true') writeSync(2, annotations(tonight, campaign));
  record.end();
  return exitCode;
}

/** How many seeds of a test were simulated, and what they covered. */
function coverage({ test, nights }: Test): string[] {
  const { searched } = nights.at(-1) as Night;
  if (searched === undefined) return [];
  const { elections, states, faults } = searched;
  const kinds = Object.entries(faults).map(([name, count]) => `${formatCount(count)} ${name}`);
  return [
    `  ${shortName(test)}`,
    `    ${describeSearch(searched)}`,
    ...(states > 0
      ? [`    ${plural(elections, 'election')}, ${plural(states, 'combination')} of the nodes’ roles`]
      : []),
    ...(kinds.length > 0 ? [`    faults: ${kinds.join(', ')}`] : []),
  ];
}

/** How to repeat a new violation, its origin, and its signature for the configuration's `known`. */
function reproduction({ nights }: Test, results: string): string[] {
  const { worst } = nights.at(-1) as Night;
  const { replays, signatures = [], run, shrunk } = worst;
  const regression = regressionOf(
    nights.flatMap(({ runs }) => runs),
    worst,
  );
  const shown = replays === undefined ? '' : `  (${replays.violations} of ${replays.of} times)`;
  return [
    `  reproduce  ${localCommand(reproduceOf(worst))}${shown}`,
    `  shrink     ${command('shrink')} ${shellPath(join(results, run))}`,
    ...(shrunk ? [`  small run  ${displayPath(join(results, run, SHRUNK, 'index.html'))}`] : []),
    ...factsOf(worst, regression).map(([label, text]) => `  ${label.padEnd(11)}${text}`),
    ...signatures.map((signature) => `  signature  ${signature}`),
  ];
}

/** 1: a violation that is not known, or a known one that is fixed. 3: a test did not run. 2: one is undecided. */
function exitCodeOf(campaign: Campaign): 0 | 1 | 2 | 3 {
  const tonight = ranLast(campaign);
  const has = (...kinds: readonly string[]): boolean =>
    tonight.some(({ nights }) => kinds.includes((nights.at(-1) as Night).outcome));
  if (has('violation', 'missed') || campaign.known.some(({ state }) => state === 'fixed')) return 1;
  if (has('could-not-run') || campaign.missing.length > 0) return 3;
  return has('undecided') ? 2 : 0;
}

/** GitHub shows at most ten annotations of a step. */
const MAX_ANNOTATIONS = 9;

/** Annotations for GitHub, which it reads from the output of a step: the new violations first. */
function annotations(tests: readonly Test[], campaign: Campaign): string {
  const failed = tests.filter(({ change }) =>
    /^(new|returned|missed|still|could-not-run)$/.test(change?.kind ?? ''),
  );
  const lines = failed.slice(0, MAX_ANNOTATIONS).map((test) => {
    const title = `${test.change?.kind}: ${shortName(test.test)}`;
    return `::error title=${escapeData(title).replaceAll(':', '%3A').replaceAll(',', '%2C')}::${escapeData(sentenceOf(test, campaign))}\n`;
  });
  const rest = failed.length - MAX_ANNOTATIONS;
  return lines.join('') + (rest > 0 ? `::error::and ${plural(rest, 'other test')}; see the summary\n` : '');
}

const escapeData = (text: string): string =>
  escapeControls(text).replaceAll('%', '%25').replaceAll('\r', '%0D').replaceAll('\n', '%0A');
