import { html, type Html } from '../../report/markup/html.ts';
import { scroll } from '../../report/sections/scroll.ts';
import { formatName } from '../../report/format.ts';
import type { Campaign, Night, CampaignTest } from '../campaign/campaign.ts';
import { changeLabel, detailOf, subjectOf } from '../reports/labels.ts';
import { linkTo } from './link.ts';
import { SHRUNK } from '../../report/trend/regression.ts';
import { isFolderName, nightLabel, type TrendLine } from '../../report/trend/trend.ts';
import { noteOf, sentenceOf } from '../reports/sentences.ts';

/** Renders the tests whose result has changed since the previous nightly run, and the tests that are still failing. */
export function changes(campaign: Campaign, folders: ReadonlySet<string>): Html | '' {
  const { tests, nights, known } = campaign;
  const changed = tests.filter(({ change }) => change !== undefined);
  const previous = nights.at(-2);
  // A rare known problem is absent from most nights, which is no change.
  const notes = known.filter(({ state }) => state !== 'absent').flatMap((status) => noteOf(status) ?? []);
  if (changed.length + notes.length === 0) return '';
  return html`<section class="card" id="changed">
    <h2>${previous === undefined ? 'Unexpected results' : html`Changes since ${nightLabel(previous)}`}</h2>
    ${scroll(
      'Changes',
      html`<table class="tbl broad stack">
        <tbody>
          ${notes.map(
            ({ label, tone, text }) =>
              html`<tr>
                <td><span class="pill ${tone}">${label}</span></td>
                <td colspan="3">${formatName(text, 400)}</td>
              </tr>`,
          )}
          ${changed.map((test) => row(test, campaign, folders))}
        </tbody>
      </table>`,
    )}
  </section>`;
}

function row(test: CampaignTest, campaign: Campaign, folders: ReadonlySet<string>): Html {
  const { worst } = test.nights.at(-1) as Night;
  const { label, tone } = changeLabel(test) ?? { label: '', tone: 'good' };
  return html`<tr>
    <td><span class="pill ${tone}">${label}</span></td>
    <td>
      ${linkTo(worst, folders, html`<b>${subjectOf(worst)}</b>`)}
      <small class="quiet">${detailOf(worst)}</small>
    </td>
    <td>${formatName(sentenceOf(test, campaign), 400)}${smallRun(worst, folders)}</td>
    <td class="mono right">seed ${String(worst.seed)}</td>
  </tr>`;
}

function smallRun({ run, shrunk }: TrendLine, folders: ReadonlySet<string>): Html | '' {
  if (shrunk === undefined || !isFolderName(run) || !folders.has(run)) return '';
  return html`<br /><a href="./${run}/${SHRUNK}/index.html">Shrunk to ${formatName(shrunk.size, 60)}</a>:
    ${formatName(shrunk.sentence, 300)}`;
}
