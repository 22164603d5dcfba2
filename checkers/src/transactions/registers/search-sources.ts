import type { Transactions } from '../columns.ts';
import { Findings } from '../findings.ts';
import { minimalCore, type OrderRequirement, smallestCore } from './minimal-core.ts';
import { readSources, withSources, type AmbiguousRead } from './read-sources.ts';
import { possibleSources } from './possible-sources.ts';
import { analyseRegisters } from './register-versions.ts';
import { registerReads } from './register-reads.ts';
import { schedule } from './schedule/schedule.ts';
import { SourceChoices } from './source-choices.ts';
import { writersOf, type Writers } from '../writers.ts';
import { type Budget, withinBudget } from '../../tools/budget.ts';
import { closedParts, writersOfVersions } from './sub-history.ts';

export interface SourceSearchResult {
  /** `false` if no order explains the reads, whatever their sources. `undefined` if the search gave up. */
  readonly explains: boolean | undefined;
  /** The moves, as in a {@link Schedule}. */
  readonly order: Int32Array;
  /** Transactions without any valid order on their own. */
  readonly core: readonly number[];
  /** The number of choices of sources that were tried. */
  readonly attempts: number;
}

/** The conflict limit of the search for an order with given sources. */
const MAX_CONFLICTS = 20_000;
const NO_ORDER = new Int32Array(0);

/**
 * Searches for an order of transactions whose written values repeat. Chooses a source for each read, and
 * searches for an order with these sources. If there is none, a minimal set of transactions shows why, and the
 * sources of their reads are not combined again. So the choice of sources is a problem of satisfiability whose
 * clauses are found on demand, as in solvers for polygraphs with repeated values (Chen et al., *Fast
 * Verification of Strong Database Isolation*, VLDB 2026). Exponential in the worst case.
 */
export function searchSources(
  txns: Transactions,
  writers: Writers,
  requirement: OrderRequirement,
  budget: Budget,
  maxAttempts: number = Infinity,
): SourceSearchResult {
  const isWhole = maxAttempts === Infinity;
  const certainReads = registerReads(txns, writers, new Findings());
  const sources = possibleSources(readSources(txns, writers), certainReads, requirement.family);
  if (sources.reads.some(({ versions }) => versions.length === 0)) {
    const core = Array.from({ length: txns.length }, (_, t) => t);
    return { explains: false, order: NO_ORDER, core, attempts: 0 };
  }
  const choices = new SourceChoices(sources.reads);
  for (let attempts = 1; ; attempts++) {
    if (attempts > maxAttempts) return { explains: undefined, order: NO_ORDER, core: [], attempts };
    const analysis = analyseRegisters(withSources(sources, choices.chosen), new Findings());
    const found = schedule({ ...analysis, ...requirement }, budget, MAX_CONFLICTS);
    const core = found.explains === false ? minimalCore(analysis, requirement, found.core, budget) : [];
    if (core.length === 0)
      return { ...found, core, explains: found.explains === true ? true : undefined, attempts };
    if (isWhole) {
      // The conflict may exist with all sources. That is cheaper to find out without the other transactions.
      const members = withAllWriters(txns, sources.reads, core);
      const whole = members.length * 2 < txns.length ? findCore(txns, requirement, members, budget) : [];
      if (whole.length > 0) return { explains: false, order: NO_ORDER, core: whole, attempts };
    }
    const refuted = choices.exclude(core);
    if (refuted)
      return {
        explains: false,
        order: NO_ORDER,
        core: withAllWriters(txns, sources.reads, refuted),
        attempts,
      };
  }
}

/** Adds the transactions that show which sources the reads of the given ones may have had. */
function withAllWriters(
  txns: Transactions,
  reads: readonly AmbiguousRead[],
  members: readonly number[],
): readonly number[] {
  const writers = writersOfVersions(txns);
  const all = new Set(members);
  for (const { transaction, steps, witnesses = [] } of reads) {
    if (!members.includes(transaction)) continue;
    for (const t of writers.get(txns.value[steps[0]]) ?? []) all.add(t);
    for (const t of witnesses) all.add(t);
  }
  return [...all].toSorted((a, b) => a - b);
}

/** The limit of each search while a counterexample is minimised. */
const MAX_ATTEMPTS = 200;

/**
 * Finds a minimal set of transactions that have no valid order on their own. A read counts only if the set
 * contains every transaction that wrote its value.
 */
export function minimalCoreOfSources(
  txns: Transactions,
  requirement: OrderRequirement,
  core: readonly number[],
  budget: Budget,
): readonly number[] {
  const smaller = (candidates: readonly number[]): readonly number[] =>
    withinBudget(
      () => findCore(txns, requirement, candidates, budget),
      () => [],
    );
  const members = smaller(core);
  const all = Array.from({ length: txns.length }, (_, t) => t);
  return smallestCore(members.length > 0 ? members : smaller(all), smaller, budget);
}

/** A subset of these transactions without any valid order. Empty if they have one, or if the search gave up. */
function findCore(
  txns: Transactions,
  requirement: OrderRequirement,
  candidates: readonly number[],
  budget: Budget,
): readonly number[] {
  const partOf = closedParts(txns);
  let unorderable: readonly number[] = [];
  for (let members = candidates.toSorted((a, b) => a - b); ;) {
    const part = partOf(members);
    const found = searchSources(part, writersOf(part), requirement, budget, MAX_ATTEMPTS);
    if (found.explains !== false) return unorderable;
    unorderable = members;
    if (found.core.length >= members.length) return unorderable;
    members = found.core.map((t) => members[t]);
  }
}
