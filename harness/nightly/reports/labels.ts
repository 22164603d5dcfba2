import { argumentsOf } from '../../support/shell-words.ts';
import { isSwarm } from '../../plan/parse.ts';
import type { SwarmCounts } from '../../record/plan.ts';
import type { Tone } from '../../report/headline.ts';
import { html, type Html } from '../../report/markup/html.ts';
import type { NightOutcome, CampaignTest } from '../campaign/campaign.ts';
import type { TrendLine } from '../../report/trend/trend.ts';
import { formatName, systemName } from '../../report/format.ts';

/** The CSS class of an outcome. A known problem has its own, because it needs no attention. */
export type OutcomeTone = Tone | 'known';

/** The symbol, color and name for each outcome. */
export const outcomeLabels: Readonly<
  Record<NightOutcome, { readonly glyph: string; readonly tone: OutcomeTone; readonly label: string }>
> = {
  violation: { glyph: '✗', tone: 'bad', label: 'violation' },
  missed: { glyph: '!', tone: 'bad', label: 'seeded bug missed' },
  'could-not-run': { glyph: '!', tone: 'warn', label: 'could not run' },
  undecided: { glyph: '?', tone: 'warn', label: 'undecided' },
  known: { glyph: '~', tone: 'known', label: 'known problem' },
  pass: { glyph: '✓', tone: 'good', label: 'passed' },
  found: { glyph: '✓', tone: 'good', label: 'seeded bug found' },
};

/** Returns the system and workload of a test, as in `toykv · register`. For a swarm, it is `toykv · swarm`. */
export const subjectOf = (line: TrendLine): string => `${systemName(line.system)} · ${workloadOf(line)}`;

/** The tests of a swarm choose their own workloads, so no one of them describes the swarm. */
const workloadOf = (line: TrendLine): string => (isOfSwarm(line) ? 'swarm' : systemName(line.workload));

/** Returns whether a run is one of many tests that a swarm generated. */
export const isOfSwarm = ({
  test,
  derivedSeed,
  searched,
}: Pick<TrendLine, 'test' | 'derivedSeed' | 'searched'>): boolean =>
  (derivedSeed ?? searched) !== undefined && isSwarm(nemesisOf(test));

/**
 * Adds up the totals of the swarms that one test's runs represent, including those that were only simulated in memory.
 * Returns undefined if none of them represents a swarm.
 */
export function swarmCountsOf(runs: readonly TrendLine[]): SwarmCounts | undefined {
  const searched = runs.findLast((line) => line.searched && isOfSwarm(line))?.searched?.counts;
  // A swarm that was run again with the same seed counts only once.
  const bySeed = new Map(runs.flatMap(({ seed, swarm }) => (swarm ? [[seed, swarm]] : [])));
  const swarms = [...bySeed.values(), ...(searched ? [searched] : [])];
  const sum = (field: keyof SwarmCounts): number =>
    swarms.reduce((total, one) => total + (one[field] ?? 0), 0);
  const [tests, undecided, operations] = [sum('tests'), sum('undecided'), sum('operations')];
  return swarms[0] && { tests, undecided, operations, violations: sum('violations'), known: sum('known') };
}

/** Returns the data attributes that `filter.js` uses to select a table row. */
export function filterData(line: TrendLine, outcome: NightOutcome): Html {
  return html`data-system="${systemName(line.system)}" data-workload="${workloadOf(line)}"
  data-verdict="${outcomeLabels[outcome].label}"`;
}

/**
 * Formats the options of a test whose values would be unclear alone, so that `--nodes 5` is shown as `5 nodes`. For all
 * other options, such as `--runtime docker`, only the value is shown.
 */
const shownOptions: Readonly<Record<string, (value: string) => string>> = {
  '--nodes': (n) => `${n} nodes`,
  '--clients': (n) => `${n} clients`,
  '--rate': (rate) => `rate ${rate}`,
  '--deadline': (duration) => `deadline ${duration}`,
  '--quorum': (lost) => `quorum ${lost}`,
  '--bug': (name) => `bug ${name}`,
};

/**
 * Summarizes the options of a test, as in `partition,kill, docker, 5 nodes, bug stale-read`. The summary does not
 * depend on the seed.
 */
export function detailOf(line: Pick<TrendLine, 'test'> & Partial<TrendLine>): string {
  const nemesis = nemesisOf(line.test);
  // The subject of a swarm already says that it is one, but does not name its workload.
  const first = isOfSwarm(line)
    ? [
        ...(nemesis === 'swarm' ? [] : [nemesis]),
        ...(argumentsOf(line.test).includes('-w') ? [systemName(line.workload ?? '')] : []),
      ]
    : [nemesis === 'none' ? 'no faults' : nemesis];
  return [
    ...first,
    ...optionsOf(line.test).flatMap(([option, value]) =>
      ['--nemesis', '--config', '--seed'].includes(option) ? [] : [(shownOptions[option] ?? String)(value)],
    ),
  ]
    .map((word) => formatName(word, 60))
    .join(', ');
}

/** Returns the long options of a command line that have a value. */
function optionsOf(test: string): readonly (readonly [option: string, value: string])[] {
  // Treat `--option=value` the same as `--option value`.
  const words = argumentsOf(test).flatMap((word) => /^(--[\w-]+)=(.*)$/s.exec(word)?.slice(1) ?? [word]);
  return words.flatMap((word, i): (readonly [string, string])[] => {
    const value = words[i + 1];
    return word.startsWith('--') && value !== undefined && !value.startsWith('--') ? [[word, value]] : [];
  });
}

const nemesisOf = (test: string): string =>
  optionsOf(test).findLast(([option]) => option === '--nemesis')?.[1] ?? 'none';

/** Returns a short label for the change in a test's result. */
export function changeLabel({
  change,
}: CampaignTest): { readonly label: string; readonly tone: OutcomeTone } | undefined {
  if (change === undefined) return undefined;
  switch (change.kind) {
    case 'new':
    case 'returned':
      return { label: change.kind, tone: 'bad' };
    case 'still':
      return { label: `${ordinal(change.nights)} night`, tone: 'bad' };
    case 'missed':
      return { label: 'bug missed', tone: 'bad' };
    case 'could-not-run':
      return { label: 'could not run', tone: 'warn' };
    case 'fixed':
      return { label: 'fixed', tone: 'good' };
    case 'known':
      return { label: 'now known', tone: 'known' };
    default:
      return { label: change.kind, tone: 'warn' };
  }
}

function ordinal(n: number): string {
  const ending = n % 100 > 10 && n % 100 < 14 ? 'th' : (['th', 'st', 'nd', 'rd'][n % 10] ?? 'th');
  return `${n}${ending}`;
}
