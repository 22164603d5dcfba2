import { covers, hasExpired } from '../../known-problem.ts';
import type { Tone } from '../../report/headline.ts';
import { allSignaturesOf, type KnownStatus } from '../campaign/known-violations.ts';
import { problemsOf, type Campaign, type Night, type CampaignTest } from '../campaign/campaign.ts';
import { describeAbsence } from '../../report/trend/absence.ts';
import { swarmCountsOf } from './labels.ts';
import { sinceWhen } from '../../report/trend/since.ts';
import { describeCounts, describeProblem } from '../../report/known-problems.ts';
import { knownAs, nightLabel, type Searched, type TrendLine } from '../../report/trend/trend.ts';
import { formatCount, formatDuration, plural } from '../../report/format.ts';

/** Returns a test's command line without the leading `npx labrys test`. */
export const shortName = (test: string): string => test.replace(/^npx labrys test /, '');

/**
 * Summarizes the results of simulating a test with many seeds, as in `1,204 simulated tests, 6 h 4 min in total: 3 with
 * a violation, 14 undecided.`
 */
export function describeSearch({ tests, seconds, violations, undecided, failed, counts }: Searched): string {
  if (counts?.known)
    return `${describeCounts(counts)}. They were simulated for ${formatDuration(seconds)} in total.`;
  const outcomes = [
    violations === 0 ? 'no violation' : `${formatCount(violations)} with a violation`,
    ...(undecided > 0 ? [`${formatCount(undecided)} undecided`] : []),
    ...(failed > 0 ? [`${formatCount(failed)} could not run`] : []),
  ];
  return `${plural(tests, 'simulated test')}, ${formatDuration(seconds)} in total: ${outcomes.join(', ')}.`;
}

/**
 * Returns the `sometimes` assertions that were declared but never satisfied during a nightly run. They describe
 * situations that the load never produced.
 */
export function unmetAssertions({ runs }: Pick<Night, 'runs'>): readonly string[] {
  const all = runs.flatMap(({ sometimes = [] }) => sometimes);
  const met = new Set(all.filter(({ isMet }) => isMet).map(({ name }) => name));
  return [...new Set(all.map(({ name }) => name)).difference(met)];
}

/** The maximum number of unmet assertions that a sentence lists by name. */
const MAX_UNMET = 10;

/**
 * Returns a sentence about the {@link unmetAssertions}, if there are any. It considers only recorded runs, and ignores
 * the seeds that were simulated in memory.
 */
export function describeUnmet(night: Pick<Night, 'runs'>): readonly string[] {
  const unmet = unmetAssertions(night);
  const names = unmet.slice(0, MAX_UNMET).map((name) => `“${name}”`);
  if (unmet.length > MAX_UNMET) names.push(`and ${formatCount(unmet.length - MAX_UNMET)} more`);
  const subject = plural(
    unmet.length,
    'rare path or “sometimes” assertion',
    'rare paths or “sometimes” assertions',
  );
  const total = new Set(night.runs.flatMap(({ sometimes = [] }) => sometimes.map(({ name }) => name))).size;
  const others = total > unmet.length ? ` The other ${formatCount(total - unmet.length)} did.` : '';
  return unmet.length === 0
    ? []
    : [
        `In ${plural(night.runs.length, 'recorded run')}, ${subject} never occurred: ${names.join(', ')}.${others}`,
      ];
}

/** Returns the signatures of all violations in a night's runs, beginning with those of the worst run. */
export const signaturesIn = ({ worst, runs }: Night): readonly string[] => [
  ...new Set([worst, ...runs].flatMap(({ signatures = [] }) => signatures)),
];

/** Returns the runs of a night that first showed a violation that is not known, beginning with the worst run. */
export function distinctViolations({
  worst,
  runs,
}: Night): readonly { readonly line: TrendLine; readonly signatures: readonly string[] }[] {
  const seen = new Set<string>();
  return [worst, ...runs].flatMap((line) => {
    const signatures = (line.signatures ?? []).filter((one) => !seen.has(one) && !knownAs(line, one));
    for (const one of signatures) seen.add(one);
    return signatures.length > 0 ? { line, signatures } : [];
  });
}

/** Describes in a few sentences what happened in a test's most recent nightly run. */
export function sentenceOf({ change, nights, absence }: CampaignTest, { known }: Campaign): string {
  const { worst, night, outcome, runs, searched } = nights.at(-1) as Night;
  if (change?.kind === 'not run') return `Last run on ${nightLabel(night)}.`;
  if (change?.kind === 'not seen' && absence)
    return `An earlier violation did not reappear. ${describeAbsence(absence)}`;
  const { sentence } = worst;
  const entries = known.flatMap(({ entry }) =>
    hasExpired(entry, night) && allSignaturesOf(worst).some((signature) => covers(entry, signature))
      ? [entry]
      : [],
  );
  const counts = swarmCountsOf(runs);
  const ofSwarm = counts && outcome !== 'pass' ? [`The swarm had ${describeCounts(counts)}.`] : [];
  if (outcome === 'known' && !absence)
    return [...problemsOf(nights.slice(-1)).map(describeProblem), ...(counts ? ofSwarm : [sentence])].join(
      ' ',
    );
  const violations = runs.filter(({ verdict }) => verdict === 'violation').length;
  const since = sinceWhen(nights.map((each) => each.worst));
  const others = distinctViolations(nights.at(-1) as Night).filter(({ line }) => line !== worst);
  return [
    absence ? `An earlier violation is fixed. ${describeAbsence(absence)}` : sentence,
    ...(others.length > 0
      ? [`Other runs showed ${others.flatMap(({ signatures }) => signatures).join(', ')}.`]
      : []),
    ...(since === undefined || change === undefined ? [] : [since]),
    ...(worst.replays === undefined
      ? []
      : [
          `It appeared in ${worst.replays.violations} of ${worst.replays.of} repetitions with the same seed.`,
        ]),
    ...(searched
      ? [describeSearch(searched)]
      : counts
        ? ofSwarm
        : violations > 0 && runs.length > 1
          ? [`${violations} of ${runs.length} seeds showed a violation.`]
          : []),
    ...describeUnmet({ runs }),
    ...entries.map(({ until }) => `It was listed as known until ${until}.`),
  ].join(' ');
}

/**
 * Returns a note about an entry in the list of known violations, if the entry needs attention. For example, the
 * violation may have been fixed, or the entry may have expired.
 */
export function noteOf({
  entry: { signature, until },
  state,
  absence,
}: KnownStatus): { readonly label: string; readonly tone: Tone; readonly text: string } | undefined {
  const evidence = absence ? ` ${describeAbsence(absence)}` : '';
  switch (state) {
    case 'fixed':
      return {
        label: 'remove entry',
        tone: 'bad',
        text: `${signature} is fixed.${evidence} Remove it from \`known\` in the configuration.`,
      };
    case 'missed':
      return { label: 'missed', tone: 'bad', text: `${signature} is required, but no test showed it.` };
    case 'expired':
      return { label: 'expired', tone: 'bad', text: `${signature} was known until ${until}.` };
    case 'absent':
      return {
        label: 'not seen',
        tone: 'warn',
        text: `The known violation ${signature} did not appear.${evidence}`,
      };
    default:
      return undefined;
  }
}
