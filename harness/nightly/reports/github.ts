/** Produces the output that GitHub Actions shows for a nightly run, which is the job summary and the annotations. */
import { escapeControls } from 'knossos-js/results';
import { plural } from '../../report/format.ts';
import { nightInMarkdown } from './markdown.ts';
import { isFresh, ranLast, type Campaign } from '../campaign/campaign.ts';
import { sentenceOf, shortName } from './sentences.ts';
import { codeBlock } from '../notify/messages.ts';
import { isExpected, reproduction } from './terminal.ts';

/**
 * Returns the job summary, which describes the nightly run in Markdown and shows how to reproduce its first few new
 * violations.
 */
export function jobSummary(campaign: Campaign, results: string): string {
  const fresh = campaign.tests.filter(({ change }) => isFresh(change)).slice(0, MAX_ANNOTATIONS);
  const details = fresh.map((test) => codeBlock(reproduction(test, results).map(escapeControls).join('\n')));
  return [nightInMarkdown(campaign), ...details].join('\n\n');
}

/**
 * GitHub shows at most ten annotations per step. Nine are used for individual tests, and the tenth says how many more
 * tests failed.
 */
const MAX_ANNOTATIONS = 9;

/**
 * Returns the workflow commands that make GitHub show annotations for the failed tests. The caller must print them. New
 * violations come first.
 */
export function annotations(campaign: Campaign): string {
  const failed = ranLast(campaign).filter((test) => !isExpected(test));
  const lines = failed.slice(0, MAX_ANNOTATIONS).map((test) => {
    const title = `${test.change?.kind}: ${shortName(test.test)}`;
    return `::error title=${escapeData(title).replaceAll(':', '%3A').replaceAll(',', '%2C')}::${escapeData(sentenceOf(test, campaign))}\n`;
  });
  const rest = failed.length - MAX_ANNOTATIONS;
  return lines.join('') + (rest > 0 ? `::error::and ${plural(rest, 'other test')}; see the summary\n` : '');
}

const escapeData = (text: string): string =>
  escapeControls(text).replaceAll('%', '%25').replaceAll('\r', '%0D').replaceAll('\n', '%0A');
