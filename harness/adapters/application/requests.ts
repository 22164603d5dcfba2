/**
 * Reports the single requests of an action or an invariant to the driver. Retries, fallbacks and ignored statuses would
 * otherwise hide an application that has not recovered.
 */
import type { AdapterCall, CallDetails, AttemptFailure } from '../../client.ts';
import { isRead, type EndedRequest } from './exchanges.ts';
import { isRoutine } from './outcomes.ts';

/** How a function has ended. It is `declared` if it has thrown `NotApplied` itself, as when a shop has sold out. */
type Ending = 'succeeded' | 'declared' | 'failed';

/** Reports the requests that the function `name` has made during a call. */
export function reportRequests(
  call: AdapterCall,
  { name, isInvariant }: { readonly name: string; readonly isInvariant: boolean },
  ended: readonly EndedRequest[],
  ending: Ending,
): void {
  const requests = ended.flatMap((request): CallDetails['requests'] => {
    const { method, target, node, message } = request;
    if (node === undefined) return [];
    const kind = kindOf(request, isInvariant, ending);
    // Leave out the service, the query and every part of the path that may be a key or an id.
    const path = new URL(target.replace(/^(\w+:\/\/)?[^/]*/, 'http://service')).pathname;
    const pattern = path.replaceAll(/[^/]+/g, (part) =>
      /\d/.test(part) && !/^v\d+$/.test(part) ? '…' : part,
    );
    return [{ name: `${method} ${pattern} in “${name}”`, node, failure: kind && { kind, message } }];
  });
  call.noteDetails?.({ requests, isProperAnswer: ending === 'declared' });
}

function kindOf(
  request: EndedRequest,
  isInvariant: boolean,
  ending: Ending,
): AttemptFailure['kind'] | undefined {
  const { status } = request;
  // A function that reconnects after a broken connection is working as intended.
  if (status === undefined) return 'refusal';
  if (status >= 500) return 'error';
  if (status < 400 || ending === 'declared') return undefined;
  // An invariant may meet any number of missing keys.
  if (isInvariant && (status === 404 || status === 410)) return undefined;
  const isConflict = isRoutine(status) && status !== 429 && !isRead(request);
  return isConflict && ending === 'succeeded' ? 'conflict' : 'refusal';
}
