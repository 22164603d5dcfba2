/** The messages of the operating system for a disk that fails, and for a resource that has run out. */
export const RESOURCE_FAILURES: readonly RegExp[] = [
  /no space left on device|input\/output error|cannot allocate memory|out of memory|memory exhausted|too many open files/i,
  /\b(enospc|eio|enomem|emfile)\b/i,
];

/** Node aborts, often without a message, if it cannot allocate memory or start a thread. */
export const OF_NODE: readonly RegExp[] = [...RESOURCE_FAILURES, /^SIG(ABRT|TRAP)\b/];

/** HashiCorp's Raft library panics if it cannot save its term, its vote or its log. */
export const OF_HASHICORP_RAFT: readonly RegExp[] = [
  ...RESOURCE_FAILURES,
  /^panic: failed to (save|store|persist)/,
];

/** InnoDB aborts if it cannot open, write or sync a file, and so does MySQL if it cannot write its binary log. */
export const OF_MYSQL: readonly RegExp[] = [
  ...RESOURCE_FAILURES,
  /fsync|fdatasync|binlog_error_action|operating system error|os[_0]file|log file/i,
];

/**
 * MongoDB ends with a fatal assertion if its storage engine fails. A failed invariant is a bug, unless its message says that
 * the disk has failed or a resource has run out.
 */
export const OF_MONGODB: readonly RegExp[] = [...RESOURCE_FAILURES, /^Fatal assertion/];
