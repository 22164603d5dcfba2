import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { attachment, caseName, caseOfRun, type TestCase } from '../../report/junit.ts';
import { readVerdict } from '../../report/run-files.ts';
import { systemName } from '../../report/format.ts';
import { argumentsOf } from '../../support/shell-words.ts';
import { ranLast, type Campaign, type Night, type CampaignTest } from '../campaign/campaign.ts';
import { isUnmet } from '../campaign/known-violations.ts';
import { reproduceOf } from '../../report/trend/regression.ts';
import { noteOf, sentenceOf, signaturesIn } from './sentences.ts';

/**
 * Converts the latest nightly run into JUnit test cases, with one case per test regardless of its number of seeds.
 * Tests that were planned but did not run are reported as errors.
 */
export async function casesOfNight(results: string, campaign: Campaign): Promise<readonly TestCase[]> {
  const cases = await Promise.all(ranLast(campaign).map((test) => caseOf(results, test, campaign)));
  const unmet = campaign.known.filter(isUnmet);
  return [
    ...cases,
    ...campaign.missing.map((test) => notRun(test, campaign)),
    ...unmet.map((status): TestCase => {
      const message = noteOf(status)?.text ?? '';
      return {
        system: 'known violations',
        name: status.entry.signature,
        seconds: 0,
        problem: { element: 'failure', type: status.state, message },
      };
    }),
  ];
}

function notRun(test: string, { tests }: Campaign): TestCase {
  const message = 'The nightly run ended before this test ran.';
  const earlier = tests.find((one) => one.test === test)?.nights.at(-1)?.worst.system;
  return {
    system: systemName(earlier ?? argumentsOf(caseName(test))[0] ?? ''),
    name: caseName(test),
    seconds: 0,
    problem: { element: 'error', type: 'not-run', message },
  };
}

async function caseOf(results: string, test: CampaignTest, campaign: Campaign): Promise<TestCase> {
  const night = test.nights.at(-1) as Night;
  const { worst, outcome, runs } = night;
  const { replays } = worst;
  const sentence = sentenceOf(test, campaign);
  const common = {
    system: systemName(worst.system),
    name: caseName(test.test),
    seconds: runs.reduce((sum, { seconds }) => sum + seconds, 0),
    run: worst.run,
    properties: {
      verdict: worst.verdict,
      seed: worst.seed,
      operations: worst.operations,
      reproduce: reproduceOf(worst),
      commit: worst.commit,
      version: worst.version,
      signature: signaturesIn(night).join('; ') || undefined,
      replays: replays && `${replays.violations} of ${replays.of}`,
    },
    ...(existsSync(join(results, worst.run)) && {
      report: attachment(join(results, worst.run, 'index.html')),
    }),
  };
  switch (outcome) {
    case 'pass':
    case 'found':
      return common;
    case 'missed': {
      const message = `the seeded bug ${worst.bug ?? ''} was not found`;
      return { ...common, problem: { element: 'failure', type: 'missed', message, details: worst.sentence } };
    }
    case 'known':
      return { ...common, problem: { element: 'skipped', type: 'known', message: sentence } };
    case 'violation':
    case 'undecided':
    case 'could-not-run': {
      const folder = join(results, worst.run);
      const run = await readVerdict(folder).catch(() => undefined);
      const element = outcome === 'violation' ? 'failure' : 'error';
      // A run with a known violation can be undecided for another reason.
      const problem = run?.result.verdict === outcome ? caseOfRun(run, folder).problem : undefined;
      return {
        ...common,
        problem: { element, type: outcome, ...problem, message: sentence },
      };
    }
  }
}
