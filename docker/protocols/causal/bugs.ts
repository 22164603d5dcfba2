/**
 * Each bug is in the code beside the correct version, in a condition with `bug ===` or `bug !==`. The first four break one session
 * guarantee each, and keep the other three (Terry et al. 1994, §4).
 */
export const bugs = {
  'reads-before-own-writes':
    'a read does not wait for the writes of its session; breaks read your writes (a web application that reads from a replica after a write)',
  'reads-before-seen-writes':
    'a read does not wait for what its session has read; breaks monotonic reads (a token that only writes renew)',
  'writes-before-own-writes':
    'a write does not wait for the earlier writes of its session; breaks monotonic writes (a token that only reads send)',
  'writes-before-seen-writes':
    'a write does not wait for what its session has read; breaks writes follow reads (a reply that is seen before its question)',
  'wall-clock-order':
    'writes are ordered by wall clocks, so a write can lose against the one that it has overwritten (Cassandra’s timestamps)',
  'no-tombstones':
    'a deleted key is forgotten with its version, so an older write that arrives later brings it back (Cassandra after gc_grace_seconds)',
  'visible-before-sync':
    'a write is confirmed and replicated before it is durable, so after a crash its number is given to another one',
} as const;

export type Bug = keyof typeof bugs;

export function isBug(name: string): name is Bug {
  return Object.hasOwn(bugs, name);
}
