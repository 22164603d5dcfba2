/**
 * The failpoints of a node on the kit, where it can be made to crash. All of them surround the sync of its
 * journal.
 */
export const FAILPOINTS = {
  'before-append': 'crash before new records are appended to the journal',
  'before-sync': 'crash after new records are appended to the journal, before the sync',
  'after-sync': 'crash after the sync, before a reply is sent',
} as const;

/** Crash when a message of a random kind has arrived. Rare kinds are as likely as frequent ones. */
export const AT_MESSAGE = 'at-message';
export type Failpoint = keyof typeof FAILPOINTS | typeof AT_MESSAGE;

/** After so many messages of other kinds, a node crashes at the next one, whatever its kind. */
export const MAX_OTHER_MESSAGES = 30;
