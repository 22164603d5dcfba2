import type { Tone } from '../../report/headline.ts';
import type { TrendLine } from '../../report/trend/trend.ts';
import { html, type Html } from '../../report/markup/html.ts';
import { formatCount, formatName, plural } from '../../report/format.ts';
import {
  isAccepted,
  isFresh,
  ranLast,
  type Campaign,
  type Night,
  type NightOutcome,
  type CampaignTest,
} from '../campaign/campaign.ts';
import { subjectOf, type OutcomeTone } from '../reports/labels.ts';

/** Renders the headline of the latest nightly run, and the number of tests with each result. */
export function nightSummary(campaign: Campaign): Html {
  const { text, tone, detail } = headlineOf(campaign);
  const nights = lastNights(campaign);
  const total = (outcome: NightOutcome) => nights.filter((night) => night.outcome === outcome).length;
  // Tests can also be missing altogether, for example if a shard was killed.
  const notRun = total('could-not-run') + campaign.missing.length;
  const seededBugs = total('found') + total('missed');
  const figures: readonly (readonly [figure: string, label: string, tone: OutcomeTone | ''])[] = [
    [formatCount(total('violation')), 'violations', total('violation') > 0 ? 'bad' : ''],
    [formatCount(total('undecided')), 'undecided', total('undecided') > 0 ? 'warn' : ''],
    [formatCount(notRun), 'did not run', notRun > 0 ? 'warn' : ''],
    ...(total('known') > 0 ? [[formatCount(total('known')), 'known', 'known'] as const] : []),
    [formatCount(total('pass')), 'passed', total('pass') > 0 ? 'good' : ''],
    ...(seededBugs === 0
      ? []
      : [
          [
            `${total('found')}/${seededBugs}`,
            'seeded bugs found',
            total('missed') > 0 ? 'bad' : 'good',
          ] as const,
        ]),
  ];
  return html`<section class="card tonight ${tone}" id="tonight">
    <div>
      <h1>${text}</h1>
      ${detail !== undefined && html`<p class="quiet">${detail}</p>`}
    </div>
    <dl class="figures">
      ${figures.map(
        ([figure, label, colour]) =>
          html`<div>
            <dt>${label}</dt>
            <dd class="${colour}">${figure}</dd>
          </div>`,
      )}
    </dl>
  </section>`;
}

interface Headline {
  readonly text: string;
  readonly tone: Tone;
  /** The text to show below the headline. It is either a description of the first violation or a hint for the user. */
  readonly detail?: string;
  /**
   * True if the headline already says that all tests had the expected result, so the number of tests need not be
   * repeated.
   */
  readonly countsTests?: true;
}

/** The words that end the headline when nothing needs attention. */
export const EXPECTED = 'had the expected result';

/** Returns a one-sentence headline about the most urgent change in the latest nightly run. */
export function headlineOf(campaign: Campaign): Headline {
  const { tests, known, missing } = campaign;
  const changed = (kind: string) => tests.filter(({ change }) => change?.kind === kind);
  const [fresh, missed, still] = [
    tests.filter(({ change }) => isFresh(change)),
    changed('missed'),
    changed('still'),
  ];
  const counts = ['new', 'returned'].flatMap((kind) => {
    const count = countViolations(campaign, kind) || changed(kind).length;
    return count === 0 ? [] : [plural(count, `${kind === 'returned' ? 'recurring' : kind} violation`)];
  });
  if (fresh.length > 0) return failure(counts.join(', '), fresh);
  if (missed.length > 0) return failure(`${plural(missed.length, 'seeded bug')} missed`, missed);
  const required = known.filter(({ state }) => state === 'missed');
  if (required.length > 0)
    return {
      text: `${plural(required.length, 'required violation')} missed`,
      tone: 'bad',
      detail: required.map(({ entry }) => formatName(entry.signature, 200)).join('; '),
    };
  const repaired = known.filter(({ state }) => state === 'fixed');
  if (repaired.length > 0)
    return {
      text: `${plural(repaired.length, 'known violation')} fixed: remove ${repaired.length === 1 ? 'its entry' : 'their entries'}`,
      tone: 'bad',
      detail: repaired.map(({ entry }) => formatName(entry.signature, 200)).join('; '),
    };
  if (still.length > 0)
    return failure(`No new violation, ${plural(still.length, 'unfixed violation')}`, still);
  const ran = lastNights(campaign).length + missing.length;
  if (ran === 0) return { text: 'No runs yet', tone: 'warn', detail: 'Start one with “labrys test”.' };
  const outOfTime = (before: TrendLine['budgetEndedBefore']): readonly TrendLine[] =>
    lastNights(campaign).flatMap(({ runs, worst }) =>
      (before === 'verdict' ? [worst] : runs).filter((line) => line.budgetEndedBefore === before),
    );
  const unconfirmed = outOfTime('confirmation');
  if (unconfirmed.length > 0)
    return {
      text: `${plural(unconfirmed.length, 'possible violation')}, not confirmed within the budget`,
      tone: 'warn',
      detail: unconfirmed[0]?.sentence,
    };
  const undecided = changed('undecided').length + changed('could-not-run').length + missing.length;
  if (undecided > 0)
    return {
      text: `No violation, but ${formatCount(undecided)} of ${plural(ran, 'test')} ${undecided === 1 ? 'has' : 'have'} no verdict`,
      tone: 'warn',
      detail: outOfTime('verdict')[0]?.sentence,
    };
  const good = Object.entries({ fixed: 'fixed', 'not seen': 'not seen, but not yet fixed' })
    .filter(([kind]) => changed(kind).length > 0)
    .map(
      ([kind, what]) =>
        `${failure(`${plural(changed(kind).length, 'violation')} ${what}`, changed(kind)).text}. `,
    )
    .join('');
  const accepted = lastNights(campaign).filter(({ outcome }) => outcome === 'known').length;
  if (accepted > 0)
    return { text: `${good}No new violation, ${plural(accepted, 'test')} with known problems`, tone: 'good' };
  return {
    text: `${good}${ran === 1 ? `The only test ${EXPECTED}` : `All ${formatCount(ran)} tests ${EXPECTED}`}`,
    countsTests: true,
    tone: 'good',
  };
}

/** Counts the latest night's violations of one kind. As in a notification, the signatures of one run count as one. */
function countViolations({ states, nights }: Campaign, kind: string): number {
  const tonight = states.filter(
    (state) => state.kind === kind && state.line.night === nights.at(-1) && !isAccepted(state, nights),
  );
  return new Set(tonight.map(({ line }) => line.run)).size;
}

/** Returns the headline for failing tests. If there is only one test, the headline names it. */
function failure(text: string, tests: readonly CampaignTest[]): Headline {
  const { worst } = (tests[0] as CampaignTest).nights.at(-1) as Night;
  const subject = tests.length === 1 ? `: ${subjectOf(worst)}` : '';
  return { text: `${text}${subject}`, tone: 'bad', detail: formatName(worst.sentence, 300) };
}

const lastNights = (campaign: Campaign): readonly Night[] =>
  ranLast(campaign).map(({ nights }) => nights.at(-1) as Night);
