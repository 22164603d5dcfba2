import type { Config } from '../../config.ts';
import { formatName, plural } from '../../report/format.ts';
import { describeAbsence } from '../../report/trend/absence.ts';
import type { SignatureState } from '../../report/trend/signature-states.ts';
import { campaignOf, isAccepted, ranLast, type Campaign, type Night } from '../campaign/campaign.ts';
import {
  factsOf,
  rangeOf,
  regressionOf,
  reproduceOf,
  SHRUNK,
  type Fact,
} from '../../report/trend/regression.ts';
import { withoutPrefix } from '../../known-problem.ts';
import { nightLabel, type TrendLine } from '../../report/trend/trend.ts';

/**
 * The content of a notification about one kind of violation. Violations are of the same kind if they have the same
 * signature. All strings are single lines without control characters, but they are not escaped.
 */
export interface Notice {
  readonly kind: SignatureState['kind'] | 'could-not-run' | 'missed';
  /**
   * True if the notice reports a change. It is false if the violation was merely seen again, or was fixed in an earlier
   * nightly run. Notices without a change are used only to keep an issue tracker up to date.
   */
  readonly isChange: boolean;
  /** True if an earlier nightly run should have sent the notice. */
  readonly isLate?: true;
  /** The signature of the violation, or one of the placeholders {@link NOT_RUN} and {@link MISSED}. */
  readonly signature: string;
  /**
   * The name of the run or nightly run that the notice is about. Two notices are duplicates if they refer to the same
   * violation and the same run.
   */
  readonly run: string;
  readonly owners: readonly string[];
  /** Details about what happened in this nightly run. */
  readonly facts: readonly Fact[];
  /**
   * Details that help to find the cause of the violation, such as the shrunk run and the changes since the test last
   * passed.
   */
  readonly origin: readonly Fact[];
  /** The range of commits that introduced or fixed the violation, such as `8c41e07..93bd5f0`. */
  readonly range?: string | undefined;
  readonly reproduce?: string;
  /** The URL or path of the report. */
  readonly report: string;
}

/**
 * A notice normally identifies a violation by its signature. These strings take the place of the signature in notices
 * that are not about a violation.
 */
const NOT_RUN = 'Tests could not run';
const MISSED = 'Seeded bugs were not found';

export interface Addresses {
  readonly owners: NonNullable<Config['owners']>;
  /** Returns the URL or path of a file in the results directory. */
  readonly locate: (path: string) => string;
}

/**
 * The maximum length of the command that reproduces a shrunk run. That command lists all of the run's operations, so it
 * can be long. If it exceeds this limit, the notice gives the original run's command instead.
 */
const LONGEST_COMMAND = 600;
const MOST_TESTS = 10;

/**
 * Returns the notices to send after a nightly run. Violations that are listed as known produce no notice until they are
 * fixed.
 */
export function noticesOf(campaign: Campaign, addresses: Addresses): readonly Notice[] {
  const tonight = campaign.nights.at(-1) ?? '';
  const states = campaign.states.filter(
    (state) =>
      state.kind === 'fixed' || (state.line.night === tonight && !isAccepted(state, campaign.nights)),
  );
  const testsWith = (outcome: Night['outcome']): string[] =>
    ranLast(campaign).flatMap(({ test, nights }) => {
      const last = nights.at(-1) as Night;
      return last.outcome === outcome ? [`${test}: ${last.worst.sentence}`] : [];
    });
  const missing = campaign.missing.map((test) => `${test}: The nightly run ended before this test ran.`);
  return [
    ...states.map((state) => noticeOf(state, campaign, addresses)),
    aboutTests('could-not-run', [...testsWith('could-not-run'), ...missing], tonight, addresses),
    aboutTests('missed', testsWith('missed'), tonight, addresses),
  ];
}

/**
 * Finds the runs from earlier nights whose notifications could not be sent. Returns each run together with the notices
 * that should have been sent on that night.
 */
export function unsentOf(
  { nights, tests, known }: Campaign,
  addresses: Addresses,
): readonly (readonly [TrendLine, readonly Notice[]])[] {
  const lines = tests
    .flatMap((test) => test.nights.flatMap(({ runs }) => runs))
    .toSorted((a, b) => nights.indexOf(a.night) - nights.indexOf(b.night));
  const unsent = lines.filter((line) => line.unsent?.length && line.night !== nights.at(-1));
  return unsent.map((line) => {
    const { night, run } = line;
    const until = lines.slice(0, lines.findLastIndex((other) => other.night === night) + 1);
    const then = campaignOf(until, {
      format: 'labrys/night@1',
      night,
      tests: [],
      known: known.map(({ entry }) => entry),
    });
    const notices = noticesOf(then, addresses).filter((notice) => notice.isChange && notice.run === run);
    return [line, notices.map((notice) => ({ ...notice, isLate: true }))];
  });
}

function noticeOf(
  { signature, kind, line, last, fixed }: SignatureState,
  campaign: Campaign,
  addresses: Addresses,
): Notice {
  const runs = campaign.tests.find(({ test }) => test === line.test)?.nights.flatMap((night) => night.runs);
  const regression = regressionOf(runs ?? [], line);
  const { replays, shrunk } = line;
  const when = ({ night, commit }: TrendLine): string =>
    `${nightLabel(night)}${commit ? `, commit ${commit}` : ''}`;
  const range =
    kind === 'fixed' ? rangeOf({ passed: last, failed: line }) : regression && rangeOf(regression);
  const facts: readonly Fact[] = fixed
    ? [
        ['fixed', when(line)],
        ['evidence', describeAbsence(fixed)],
        ['last seen', when(last)],
        ...(range === undefined ? [] : [['commits', `git log ${range}`] as const]),
      ]
    : [
        ['violation', line.sentence],
        [
          'seen',
          `${when(line)}${replays ? `, and in ${replays.violations} of ${replays.of} repetitions` : ''}`,
        ],
      ];
  const isShort = shrunk !== undefined && shrunk.reproduce.length <= LONGEST_COMMAND;
  return {
    kind,
    isChange: kind !== 'again' && line.night === campaign.nights.at(-1),
    signature: formatName(signature, 1000),
    run: line.run,
    owners: ownersOf(signature, addresses),
    facts: facts.map(([label, text]) => [label, formatName(text, 500)]),
    origin: kind === 'fixed' ? [] : factsOf(line, regression),
    range,
    reproduce: formatName(isShort ? shrunk.reproduce : reproduceOf(kind === 'fixed' ? last : line), 2000),
    // For a fix, link to the overview, because the directory of the passing run may have been removed.
    report: addresses.locate(
      kind === 'fixed' ? 'index.html' : `${line.run}/${shrunk ? `${SHRUNK}/` : ''}index.html`,
    ),
  };
}

/**
 * Returns a single notice about all tests that could not run, or about all tests that missed their seeded bug,
 * depending on `kind`. If `problems` is empty, the notice says that the problem is `fixed`.
 */
export function aboutTests(
  kind: 'could-not-run' | 'missed',
  problems: readonly string[],
  night: string,
  addresses: Addresses,
): Notice {
  const more = problems.length - MOST_TESTS;
  const lines = [
    ...problems.slice(0, MOST_TESTS),
    ...(more > 0 ? [`and ${plural(more, 'other test')}`] : []),
  ];
  return {
    kind: problems.length > 0 ? kind : 'fixed',
    isChange: problems.length > 0,
    signature: kind === 'missed' ? MISSED : NOT_RUN,
    run: night,
    owners: ownersOf('', addresses),
    facts: [['night', nightLabel(night)], ...lines.map((text): Fact => ['', formatName(text, 500)])],
    origin: [],
    report: addresses.locate('index.html'),
  };
}

/**
 * Returns the people who are responsible for a violation, according to `owners` in the configuration. If several keys
 * of `owners` match the violation's signature, the longest is used. If none matches, the key `*` is used.
 */
function ownersOf(found: string, { owners }: Addresses): readonly string[] {
  const [longest = '*'] = Object.keys(owners)
    .filter((signature) => withoutPrefix(signature, found) === '')
    .toSorted((a, b) => b.length - a.length);
  return owners[longest] ?? [];
}
