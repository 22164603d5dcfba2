import { CRASH, PROGRESS } from '../known-problem.ts';
import type { Verdict } from 'knossos-js';
import { describeExtent, adjectiveOf, GUARANTEE_TITLES } from 'knossos-js/results';
import type { Plan } from '../record/plan.ts';
import { leaves } from '../record/leaves.ts';
import type { Result, RunVerdict } from '../record/result.ts';
import { strongestSatisfied } from './consistency/satisfied.ts';
import { formatCount, formatKey, formatName, joinWords, plural, nameOfSystem, systemName } from './format.ts';
import { consistencyModels, strongestOf } from './consistency/models.ts';

/** The verdict in a few words, for page titles, lists and the terminal. */
export interface Headline {
  readonly glyph: '✓' | '✗' | '?' | '!';
  /** A short label, such as `Not linearizable`, `Linearizable`, `Undecided` or `Could not run`. */
  readonly chip: string;
  /** The system and the workload, such as `toykv · register`. */
  readonly subject: string;
  /**
   * The subject together with the result, such as `toykv · register is linearizable` or
   * `toykv · set: 20 % of acknowledged writes were lost (…)`.
   */
  readonly title: string;
  /**
   * A caveat to the claim that the system satisfies a model. It must be shown after any title that makes this claim.
   */
  readonly limitation?: string;
}

export type Tone = 'good' | 'bad' | 'warn';

/** The CSS class of each verdict. */
export const verdictTones: Readonly<Record<RunVerdict, Tone>> = {
  pass: 'good',
  violation: 'bad',
  undecided: 'warn',
  'could-not-run': 'warn',
};

/** The verdicts from most to least severe, which is the order in which runs are listed. */
export const bySeverity: readonly RunVerdict[] = ['violation', 'could-not-run', 'undecided', 'pass'];

const glyphs = { pass: '✓', violation: '✗', undecided: '?', 'could-not-run': '!' } as const satisfies Record<
  RunVerdict,
  Headline['glyph']
>;

export function headline(plan: Plan, result: Result): Headline {
  const glyph = glyphs[result.verdict];
  const subject = `${nameOfSystem(plan)} · ${systemName(plan.workload.name)}`;
  switch (result.verdict) {
    case 'pass': {
      // Check for user-defined properties first. A property may have the same name as a consistency model, and must not
      // be mistaken for that model below.
      if (plan.requires?.hasProperties)
        return { glyph, subject, chip: 'All properties held', title: `${subject} passed all checks` };
      const adjective = strongestAdjective(result);
      if (adjective !== undefined)
        return {
          glyph,
          subject,
          chip: capitalise(adjective),
          title: `${subject} is ${adjective}`,
          limitation: 'in everything this run observed',
        };
      const kept = keptBySessions(result);
      const title =
        kept.length > 0 ? `${subject} satisfies ${joinWords(kept)}` : `${subject} passed all checks`;
      return { glyph, subject, chip: 'All checks passed', title };
    }
    case 'violation': {
      const [crash] = result.checks.find(({ checker }) => checker === CRASH)?.anomalies ?? [];
      if (crash)
        return { glyph, subject, chip: 'Crash', title: `${subject} crashed: ${formatName(crash.kind, 200)}` };
      const property = result.counterexample?.property;
      if (property !== undefined)
        return {
          glyph,
          subject,
          chip: 'Violation',
          title: `${subject}: “${formatName(property, 200)}” is violated`,
        };
      if (result.counterexample?.checker === PROGRESS) {
        const title = `${subject}: ${formatName(result.counterexample.anomaly.kind, 200)}`;
        return { glyph, subject, chip: 'No progress', title };
      }
      const check = formatName(result.counterexample?.checker ?? failedCheck(result) ?? 'unknown check', 60);
      const adjective = adjectiveOf(check);
      const [chip, verb] = adjective
        ? [`Not ${adjective}`, `is not ${adjective}`]
        : [`Violation: ${check}`, `failed the check “${check}”`];
      const { extent } = result;
      return {
        glyph,
        subject,
        chip,
        title: extent === undefined ? `${subject} ${verb}` : `${subject}: ${formatName(extent, 200)}`,
      };
    }
    case 'undecided':
      return { glyph, subject, chip: 'Undecided', title: `${subject} is undecided` };
    case 'could-not-run':
      return { glyph, subject, chip: 'Could not run', title: `${subject} could not run` };
  }
}

/** Whether a check passed, or whether the history satisfies a consistency model according to the checks. */
export interface CheckOutcome {
  readonly name: string;
  readonly valid: boolean | 'unknown';
}

/**
 * Returns all checks, plus the strongest consistency models that the run satisfies. Failed checks come first, followed
 * by undecided ones.
 */
export function checkOutcomes(result: Result): CheckOutcome[] {
  const outcomes = new Map<string, boolean | 'unknown'>(
    strongestSatisfied(result.map ?? []).map((model) => [model, true]),
  );
  for (const { checker, valid } of leaves(result.checks)) outcomes.set(checker, valid);
  const rank = { false: 0, unknown: 1, true: 2 };
  return [...outcomes]
    .map(([check, valid]) => ({ name: formatName(check, 60), valid }))
    .toSorted((a, b) => rank[`${a.valid}`] - rank[`${b.valid}`]);
}

/**
 * Describes how widespread a violation is, as in `71 of 2,911 reads`, `at least 3 of 40 clients` or `2 anomalies`.
 * Returns an empty string for other verdicts.
 */
export function violationExtent(verdict: Verdict): string {
  if (verdict.valid !== false) return '';
  const worst = verdict.extents?.find((extent) => describeExtent(extent) !== undefined);
  if (worst !== undefined)
    return `${worst.atLeast ? 'at least ' : ''}${formatCount(worst.affected)} of ${formatCount(worst.total)} ${formatName(worst.of, 40)}`;
  const { count, text } = countAnomalies(verdict);
  return count === 0 ? '' : text;
}

/** Counts the keys that have an anomaly if the run used several keys, and counts the anomalies themselves otherwise. */
export function countAnomalies({ facts, anomalies }: Verdict): {
  readonly count: number;
  readonly of: 'keys' | 'anomalies';
  /** The formatted count, such as `3 of 40 keys` or `2 anomalies`. */
  readonly text: string;
} {
  // Prefer the checker's own count of keys with violations, because the checker lists anomalies for only some
  // of them.
  const explained = new Set(anomalies.flatMap(({ key }) => (key === undefined ? [] : [formatKey(key)])));
  const violated = facts['keys violated'] ?? explained.size;
  const total = facts['keys'];
  if (typeof violated === 'number' && violated > 0 && typeof total === 'number' && total > 1)
    return { count: violated, of: 'keys', text: `${formatCount(violated)} of ${plural(total, 'key')}` };
  const count = typeof facts['anomalies'] === 'number' ? facts['anomalies'] : anomalies.length;
  return { count, of: 'anomalies', text: plural(count, 'anomaly', 'anomalies') };
}

export function glyphOf(valid: boolean | 'unknown'): '✓' | '✗' | '?' {
  return valid === 'unknown' ? '?' : valid ? '✓' : '✗';
}

/**
 * Returns an adjective for the strongest model that the history satisfies, such as `linearizable` or
 * `causally consistent`. Models without an adjective are ignored.
 */
function strongestAdjective(result: Result): string | undefined {
  const satisfied = checkOutcomes(result).flatMap(({ name, valid }) =>
    valid === true && consistencyModels.has(name) && adjectiveOf(name) !== undefined ? name : [],
  );
  const [model] = strongestOf(satisfied);
  return model && adjectiveOf(model);
}

/**
 * Returns the session guarantees that were checked, such as PRAM and read your writes. The headline lists them by name,
 * because they have no adjective such as "linearizable".
 */
function keptBySessions({ checks }: Result): string[] {
  const checked = new Set(leaves(checks).map(({ checker }) => checker));
  const guarantees = GUARANTEE_TITLES.filter((name) => checked.has(name));
  return [
    ...['causal memory', 'PRAM'].filter((name) => checked.has(name)),
    ...(guarantees.length === GUARANTEE_TITLES.length ? ['the four session guarantees'] : guarantees),
  ];
}

function failedCheck(result: Result): string | undefined {
  return leaves(result.checks).find(({ valid }) => valid === false)?.checker;
}

export function capitalise(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
