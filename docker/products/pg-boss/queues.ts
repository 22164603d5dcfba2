/** The queue `ordered` has the policy `key_strict_fifo`, and a job's group is its key there. */
export const [PLAIN, ORDERED] = ['plain', 'ordered'];

/** By default, a job expires after 15 minutes, which is too long for a test, and fails for good after its third attempt. */
export const QUEUE_OPTIONS = { expireInSeconds: 4, retryLimit: 1000, retryDelay: 1 };
