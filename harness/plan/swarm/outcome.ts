/** Combines the verdicts of a swarm's tests. */
import type { RunVerdict } from '../../record/result.ts';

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
   * for a test that merely tested too little, or that the environment kept from starting.
   */
  readonly hasBadNews?: boolean;
}

/**
 * Chooses which test is recorded as the result of a swarm. In order of preference, this is a test with a violation, a
 * test that could not run because of bad news, any other test with bad news, or the last test whose verdict equals the
 * swarm's overall verdict ({@link jointVerdict}). Tests that could not start count as undecided.
 */
export function recordedOf<Test extends SwarmOutcome>(tests: readonly Test[]): Test {
  const last = (wanted: RunVerdict): Test | undefined => tests.findLast(({ verdict }) => verdict === wanted);
  const passed = tests.filter(({ verdict }) => verdict === 'pass').length;
  return (last('violation') ??
    tests.findLast(({ verdict, hasBadNews = true }) => verdict === 'could-not-run' && hasBadNews) ??
    tests.find(({ hasBadNews }) => hasBadNews) ??
    (jointVerdict(passed, tests.length - passed) === 'pass'
      ? last('pass')
      : (last('could-not-run') ?? last('undecided')))) as Test;
}
