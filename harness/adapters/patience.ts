/** Says how long the final phase repeats the user's checks. */

/**
 * Returns how long the final phase keeps repeating a check that has no result, in nanoseconds. A check that was refused
 * gets more time, because many rate limits apply per minute.
 */
export const patienceNs = (isRefused = false): number => (isRefused ? 65e9 : 20e9);
/** How long the final phase waits before it repeats an operation that ended in an error, in nanoseconds. */
export const RETRY_NS = 1e9;
