import type { RuleSettings } from 'labrys/kit';
import type { LockOperations, TicketMessages } from './messages.ts';

/** A ticket that the lock server has issued, and one that the guard has seen, must survive a crash. */
export const ticketRules: RuleSettings<TicketMessages, LockOperations> = {
  durable: { acquire: (grant: unknown) => grant !== false, release: true, use: true },
};
