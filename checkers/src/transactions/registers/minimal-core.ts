import { Findings } from '../findings.ts';
import type { Family } from '../levels.ts';
import { closedSubHistoryOf } from './sub-history.ts';
import { analyseRegisters, type RegisterAnalysis } from './register-versions.ts';
import { schedule } from './schedule/schedule.ts';
import { withChainWriters } from './schedule/chain-writers.ts';
import { Budget } from '../../tools/budget.ts';
import { minimise } from '../../tools/minimise.ts';

/**
 * The requirement on an order of register transactions: the order that it must respect, and whether
 * transactions read from snapshots.
 */
export interface OrderRequirement {
  readonly family: Family;
  readonly snapshot: boolean;
}

/**
 * The conflict limit of each search. A search on a few transactions that exceeds it is not worth continuing.
 */
const MAX_CONFLICTS = 2000;
const MAX_ATTEMPTS = 400;

/**
 * Finds a minimal set of transactions that have no valid order on their own, whatever the rest of the history
 * contains. Empty if the transactions in `core` have an order on their own.
 */
export function minimalCore(
  analysis: RegisterAnalysis,
  requirement: OrderRequirement,
  core: readonly number[],
  budget: Budget,
): readonly number[] {
  const findCore = (candidates: readonly number[]): readonly number[] =>
    findUnorderable(analysis, requirement, candidates);
  return smallestCore(confirmedCore(analysis, requirement, core), findCore, budget);
}

/** {@link minimalCore} before it is minimised. */
export function confirmedCore(
  analysis: RegisterAnalysis,
  requirement: OrderRequirement,
  core: readonly number[],
): readonly number[] {
  const members = findUnorderable(analysis, requirement, core);
  return members.length > 0
    ? members
    : findUnorderable(analysis, requirement, withChainWriters(analysis, core));
}

/** Minimises a core. `findCore` returns a part of its argument without any order, or nothing. The result is minimal unless time ran out. */
export function smallestCore(
  core: readonly number[],
  findCore: (candidates: readonly number[]) => readonly number[],
  budget: Budget,
): readonly number[] {
  let attempts = MAX_ATTEMPTS;
  const failing = (candidates: readonly number[]): readonly number[] | undefined => {
    const found = findCore(candidates);
    return found.length > 0 ? found : undefined;
  };
  return minimise(core, failing, () => attempts-- <= 0 || budget.isOver()).members;
}

/**
 * A subset of these transactions without any valid order. Empty if they have one, or if the search gave up.
 */
function findUnorderable(
  { txns, writers }: RegisterAnalysis,
  requirement: OrderRequirement,
  candidates: readonly number[],
): readonly number[] {
  let unorderable: readonly number[] = [];
  for (let members = candidates.toSorted((a, b) => a - b); ;) {
    const subAnalysis = analyseRegisters(closedSubHistoryOf(txns, members, writers), new Findings());
    const { explains, core } = schedule({ ...subAnalysis, ...requirement }, new Budget(), MAX_CONFLICTS);
    if (explains !== false) return unorderable;
    unorderable = members;
    if (core.length >= members.length) return unorderable;
    members = core.map((t) => members[t]);
  }
}
