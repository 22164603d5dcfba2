/** A number of calls, and how many of them have failed. */
export interface Share {
  readonly calls: number;
  readonly failures: number;
}

/**
 * Returns the probability that `sample` has at least this many of the failures, if they are spread at random over the calls
 * of both groups. This is the one-sided form of Fisher's exact test. It takes time linear in the size of `control`.
 */
export function chanceOfExcess(sample: Share, control: Share): number {
  const [n, calls] = [control.calls, sample.calls + control.calls];
  const failures = sample.failures + control.failures;
  const [successes, least] = [calls - failures, Math.max(0, failures - sample.calls)];
  let logTerm = logChoose(failures, least) + logChoose(successes, n - least) - logChoose(calls, n);
  let chance = 0;
  for (let k = least; k <= control.failures; k++) {
    chance += Math.exp(logTerm);
    logTerm += Math.log(((failures - k) * (n - k)) / ((k + 1) * (successes - n + k + 1)));
  }
  return chance;
}

function logChoose(n: number, k: number): number {
  let sum = 0;
  for (let i = 0; i < k; i++) sum += Math.log((n - i) / (i + 1));
  return sum;
}
