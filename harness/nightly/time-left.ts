/** The duration of a test of which no run was recorded. */
export const USUAL_SECONDS = 60;

/**
 * How long the tests of a night still take, in seconds, if they are as fast as those that have ended. Tests may run side by side,
 * and violations are repeated, so this differs from the sum of their durations.
 *
 * @param ended the durations of the tests that have run, in seconds
 * @param left those of the others, if earlier runs were recorded
 * @param elapsed since the night began, in seconds
 */
export function timeLeft(
  ended: readonly number[],
  left: readonly (number | undefined)[],
  elapsed: number,
): number {
  const done = ended.reduce((sum, seconds) => sum + seconds, 0);
  const usual = done > 0 ? done / ended.length : USUAL_SECONDS;
  const toDo = left.reduce<number>((sum, seconds = usual) => sum + seconds, 0);
  return done > 0 ? (elapsed * toDo) / done : toDo;
}
