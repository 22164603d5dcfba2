import { escapeControls } from 'knossos-js/results';
import type { Campaign, Night } from '../campaign/campaign.ts';
import { headlineOf } from '../overview/summary.ts';
import { changeLabel, detailOf, outcomeLabels, subjectOf } from './labels.ts';
import { reproduceOf } from '../../report/trend/regression.ts';
import { noteOf, sentenceOf } from './sentences.ts';

/** The most rows. GitHub discards a summary of more than 1 MiB. */
const MOST = 100;

/** The summary of the last night for `$GITHUB_STEP_SUMMARY`: the headline and a table of changes. */
export function nightInMarkdown(campaign: Campaign): string {
  const { text, tone, detail } = headlineOf(campaign);
  const changed = campaign.tests.filter(({ change }) => change !== undefined);
  const rows = changed.slice(0, MOST).map((test) => {
    const { worst, outcome } = test.nights.at(-1) as Night;
    const cells = [
      changeLabel(test)?.label ?? outcomeLabels[outcome].label,
      `${subjectOf(worst)} (${detailOf(worst)})`,
      sentenceOf(test, campaign),
    ];
    return `| ${cells.map(plain).join(' | ')} | ${code(reproduceOf(worst))} |`;
  });
  return [
    `## ${tone === 'good' ? '✓' : tone === 'bad' ? '✗' : '?'} ${plain(text)}`,
    ...(detail === undefined ? [] : [`> ${plain(detail)}`]),
    ...(rows.length === 0
      ? []
      : [['| | test | result | reproduce |', '|---|---|---|---|', ...rows].join('\n')]),
    ...campaign.known.flatMap((status) => {
      const note = noteOf(status);
      return note === undefined ? [] : [`**${note.label}** ${plain(note.text)}`];
    }),
    ...(changed.length > MOST ? [`And ${changed.length - MOST} more.`] : []),
  ].join('\n\n');
}

/** Escapes Markdown and HTML, and what would make a URL a link. */
const escaped = (text: string): string =>
  escapeControls(text).replace(
    /[&<>|\\`*_[\]#~!@$]|:(?=\/\/)|(?<=www)\./gi,
    (character) => `&#${character.charCodeAt(0)};`,
  );

/** GitHub finds `@name` and `#12` even if they are escaped, but not with a zero-width space, and not in code. */
const plain = (text: string): string => escaped(text).replace(/&#(64|35);/g, '$&&#8203;');

/** Not in backticks, because the text may contain backticks and vertical bars. */
const code = (text: string): string => `<code>${escaped(text)}</code>`;
