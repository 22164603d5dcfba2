/** A fault that lasts this many milliseconds outlasts the usual timeouts of drivers and pools, which are 5 to 10 s. */
export const BEYOND_TIMEOUTS_MS = 12_000;

/** How long a scenario retries a removal. For example, etcd refuses changes for five seconds after a member was unreachable. */
export const REFUSALS_MS = 7000;
