import type { StateMachine } from 'labrys/kit';
import type { Request, Txn, Zxid } from './messages.ts';

/**
 * Execute a request on `proposedState`, the state after all earlier proposals, and return its transaction. A
 * compare-and-set becomes a write or a no-op, so that servers need not compare when they deliver it. This is
 * why Zab guarantees primary order: the transaction is valid only after the ones that it was computed from.
 */
export function transactionFor({ command, origin }: Request, zxid: Zxid, proposedState: StateMachine): Txn {
  const result = proposedState.apply(command);
  if (command.f !== 'cas') return { zxid, change: command, request: origin };
  const { key, value } = command;
  const swapped = result === true;
  return {
    zxid,
    change: swapped ? { f: 'write', key, value: value[1] } : { f: 'nothing' },
    swapped,
    request: origin,
  };
}
