/** Combines the verdicts of a swarm's tests. */
import type { RunVerdict } from '../../record/result.ts';
import type { TestOptions } from '../test-options.ts';

/**
 * If more than this fraction of tests tested too little, the overall verdict is undecided. A few such tests are normal,
 * because each test is generated at random.
 */
const MOST_UNDECIDED = 0.2;

/** Returns the overall verdict for a set of tests that saw neither a violation nor bad news. */
export const jointVerdict = (passed: number, undecided: number): 'pass' | 'undecided' =>
  undecided > MOST_UNDECIDED * (passed + undecided) ? 'undecided' : 'pass';

/** How one test of a swarm ended. These outcomes determine which of the tests is recorded as the swarm's result. */
export interface SwarmOutcome {
  readonly verdict: RunVerdict;
  /**
   * True if something went wrong that has no explanation, such as a crash or data that could not be read. It is false
   * for a test that merely tested too little, that the environment kept from starting, or that showed only known
   * problems.
   */
  readonly hasBadNews?: boolean;
  /** True if known problems account for the verdict. A test with a known violation may have bad news as well. */
  readonly isKnown?: boolean;
}

/** Returns whether a test found a violation that is not known. */
export const hasNewViolation = ({ verdict, isKnown }: SwarmOutcome): boolean =>
  verdict === 'violation' && !isKnown;

/**
 * Returns whether a swarm looks for any violation. Such a swarm goes on after a violation, because the most frequent
 * problem, which is often a documented one, would otherwise hide all others. A swarm that asks about one workload, model
 * or seeded bug has its answer with the first violation.
 */
export function isOpenEnded({ workload, model, bug, stopOnViolation }: TestOptions): boolean {
  const isSpecific = workload !== undefined || model !== undefined || bug !== undefined;
  return !isSpecific && !stopOnViolation;
}

/**
 * Chooses which test is recorded as the result of a swarm. In order of preference, this is a test with a violation that
 * is not known, a test that could not run because of bad news, or any other test with bad news. If there is none and
 * too many tests had no verdict ({@link jointVerdict}), it is the last of those. Otherwise it is the first test with a
 * known violation, the first with another known problem, or the last that passed.
 */
export function recordedOf<Test extends SwarmOutcome>(tests: readonly Test[]): Test {
  const [known, others] = [tests.filter(({ isKnown }) => isKnown), tests.filter(({ isKnown }) => !isKnown)];
  const last = (wanted: RunVerdict): Test | undefined => others.findLast(({ verdict }) => verdict === wanted);
  const undecided = others.filter(({ verdict }) => verdict !== 'pass').length;
  return (last('violation') ??
    others.findLast(({ verdict, hasBadNews = true }) => verdict === 'could-not-run' && hasBadNews) ??
    tests.find(({ hasBadNews }) => hasBadNews) ??
    (jointVerdict(tests.length - undecided, undecided) === 'pass'
      ? (known.find(({ verdict }) => verdict === 'violation') ?? known[0] ?? last('pass'))
      : (last('could-not-run') ?? last('undecided')))) as Test;
}
