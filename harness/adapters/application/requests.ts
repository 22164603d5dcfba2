/**
 * Reports the individual requests of an action or an invariant to the driver. Retries, fallbacks and ignored statuses would
 * otherwise hide an application that has not recovered.
 */
import type { AdapterCall, AttemptFailure, CallDetails } from '../../client.ts';
import { RoutineError } from '../../errors.ts';
import { kindOfError } from '../../support/error-kinds.ts';
import { isRead, type EndedRequest } from './exchanges.ts';
import { isRoutine } from './outcomes.ts';

/** The number of characters of a request's headers, query and body that identify its feature. */
const MAX_FEATURE = 200;

/** How a function has ended. It is `declared` if it has thrown `NotApplied` itself, as when a shop has sold out. */
export type FunctionEnding = 'succeeded' | 'declared' | 'failed';

/** The action or invariant that has made some requests. */
interface Caller extends Pick<CallDetails, 'usedServices'> {
  readonly name: string;
  readonly isInvariant: boolean;
}

/** Reports the requests that the function `name` has made during a call. */
export function reportRequests(
  call: AdapterCall,
  { name, isInvariant, usedServices }: Caller,
  ended: readonly EndedRequest[],
  ending: FunctionEnding,
): void {
  const requests = ended.flatMap((request): CallDetails['requests'] => {
    const { node } = request;
    if (node === undefined) return [];
    const failure = failureOf(request, isInvariant, ending);
    const pattern = patternOf(request);
    const features = isInvariant
      ? []
      : detailsOf(request, call.key).map((one) => `requests ${pattern} with ${one}`);
    return [{ name: `${pattern} in “${name}”`, node, features, failure }];
  });
  call.noteDetails?.({ requests, isProperAnswer: ending === 'declared', usedServices });
}

/** Matches the headers that say on whose behalf a request is made. Others may hold secrets, which must not be shown. */
const AUDIENCE = /^(x-)?(tenant|org(anization)?|region|shard|locale|api-version)(-id)?$/;

/** Matches a name and a value with a digit in it, as in `products/7`, `tenant=t2` or `"shard":3`. */
const NAMED_ID = /[a-z][\w-]*"?(?::\s*"?|[=/])([\w-]*\d[\w-]*)/gi;

/**
 * Returns what distinguishes a request from others with the same pattern: its words without any numbers, and each of its
 * ids, except for the key of the call.
 */
function detailsOf({ target, body, headers = new Headers() }: EndedRequest, key: unknown): readonly string[] {
  const audience = [...headers].flatMap(([name, value]) => (AUDIENCE.test(name) ? `${name}: ${value} ` : []));
  const [, path, query] = /^(?:\w+:\/\/)?[^/?]*([^?]*)(.*)/s.exec(target) ?? [];
  const text = [...audience, query, body].join('').slice(0, MAX_FEATURE);
  const ids = [...`${path?.slice(0, MAX_FEATURE)} ${text}`.matchAll(NAMED_ID)]
    .filter(([, id]) => !id?.includes(String(key)))
    .map(([named]) => named.replaceAll('"', ''));
  return [...new Set([kindOfError(text).trim(), ...ids])].filter(Boolean);
}

/** Describes a request without its service, its query and the parts of its path that may be keys or ids. */
function patternOf({ method, target }: EndedRequest): string {
  return `${method} ${withoutIds(target.replace(/^(\w+:\/\/)?[^/]*/, '').replace(/\?.*/s, ''))}`;
}

const withoutIds = (path: string): string =>
  path.replaceAll(/[^/?&=]+/g, (part) => (/\d/.test(part) && !/^v\d+$/.test(part) ? '…' : part));

function failureOf(
  request: EndedRequest,
  isInvariant: boolean,
  ending: FunctionEnding,
): AttemptFailure | undefined {
  const { method, target, status, message, redirectedTo, isCanceled } = request;
  if (status === undefined) return { kind: isCanceled ? 'refusal' : 'error', message };
  if (status >= 500) return { kind: 'error', message };
  if (ending === 'declared') return undefined;
  if (status < 400 && !request.hasErrorInBody) {
    if (redirectedTo === undefined) return undefined;
    const detour = withoutIds(redirectedTo);
    return { kind: 'refusal', message: `${method} ${target} was redirected to ${redirectedTo}`, detour };
  }
  // An invariant may meet any number of missing keys.
  if (isInvariant && (status === 404 || status === 410)) return undefined;
  const isConflict = isRoutine(status) && status !== 429 && !isRead(request) && ending === 'succeeded';
  return { kind: 'refusal', message, ...(isConflict && { detour: 'conflict' }) };
}

/** The usual destinations of an action's redirects are learned from this many calls. */
const FIRST_CALLS = 10;
/** If these calls lead to this many different pages, any other page is usual too. */
const MAX_PAGES = 5;

/**
 * Remembers the pages to which the writes of one action are usually redirected. A redirect to such a page acknowledges
 * the write. Any other page may be a login form or a waiting room.
 */
export class UsualRedirects {
  readonly #pages = new Set<string>();
  #calls = 0;

  /** Throws an error that leaves the outcome of a call unknown if one of its writes has led to an unusual page. */
  check(ended: readonly EndedRequest[]): void {
    const isLearning = this.#calls++ < FIRST_CALLS;
    for (const { redirectedTo, message, ...request } of ended) {
      if (redirectedTo === undefined || isRead(request)) continue;
      const page = withoutIds(redirectedTo);
      if (isLearning) this.#pages.add(page);
      else if (this.#pages.size < MAX_PAGES && !this.#pages.has(page)) throw new RoutineError(message);
    }
  }
}
