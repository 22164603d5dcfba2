/** A fault that lasts this many milliseconds outlasts the usual timeouts of drivers and pools, which are 5 to 10 s. */
export const BEYOND_TIMEOUTS_MS = 12_000;
