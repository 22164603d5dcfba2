import type { Service } from '../../runtime.ts';
import type { Random } from '../../random.ts';
import {
  passageAboutDamage,
  ROUTINE_STATUSES,
  soundsLikeMissing,
  soundsLikeRateLimit,
} from '../../support/error-kinds.ts';
import { Exchanges, isRead, StatusError, unobserved, type Request as Sent } from './exchanges.ts';
import type { Services } from './types.ts';

/** The maximum number of characters of a response that an error message quotes. */
const MAX_QUOTE = 300;
/** The number of bytes of an error page that are searched for a report of damaged data. */
const MAX_ERROR_PAGE = 2 ** 16;

export const quote = (text: string): string => {
  const line = text
    .slice(0, 4 * MAX_QUOTE)
    .trim()
    .replaceAll(/\s+/g, ' ');
  return line.length > MAX_QUOTE ? `${line.slice(0, MAX_QUOTE)}…` : line;
};

/** Returns the body of a request, or undefined if it is binary or a stream. */
const textOf = (body: RequestInit['body']): string | undefined =>
  typeof body === 'string' || body instanceof URLSearchParams ? String(body) : body ? undefined : '';

/** The HTTP status codes whose responses must not have a body. */
const WITHOUT_BODY: ReadonlySet<number> = new Set([204, 205, 304]);
const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
/** The standard `fetch` follows the same number of redirects. */
const MAX_REDIRECTS = 20;

/** The status that is recorded for a postponed request, such as one that gets 403 with `Retry-After`. */
const TOO_MANY_REQUESTS = 429;
/** Matches the paths of the pages to which an application sends its users while it cannot serve them. */
const OUTAGE_PAGE = /^(\/[a-z]*)?\/(maintenance|(service-)?unavailable|offline)(\.html?|\/)?$/i;

/** Returns the value in a body, or undefined if the body is not JSON. */
function jsonIn(body: ArrayBuffer): unknown {
  try {
    return JSON.parse(Buffer.from(body).toString());
  } catch {
    return undefined;
  }
}

/**
 * Finds out whether a body reports an error, as in GraphQL, JSON-RPC or the many APIs that set `ok` or `success` to false.
 * The response to a read may have such fields among its data, so it needs clearer signs.
 */
function errorIn(json: unknown, isWrite: boolean): Pick<Sent, 'hasErrorInBody' | 'isPartial'> {
  const { data, errors, jsonrpc, error, ok, success } = Object(json) as Record<string, unknown>;
  const hasErrors = errors === true || (Array.isArray(errors) && errors.length > 0);
  const isNotOk = ok === false || success === false;
  if (!hasErrors && !(jsonrpc && error) && !(isNotOk && (isWrite || error))) return {};
  const isPartial = data === undefined ? !isWrite : Object.values(data ?? {}).some((one) => one !== null);
  return { hasErrorInBody: true, isPartial };
}

type Origin = Pick<Response, 'url' | 'redirected'>;

/**
 * Adds the members that the constructor of `Response` cannot set. `onInspected` is called when the response's status is
 * read.
 */
function withOrigin(response: Response, origin: Origin, onInspected: () => void): Response {
  const { status, ok } = response;
  const clone = (): Response => withOrigin(Response.prototype.clone.call(response), origin, onInspected);
  return Object.defineProperties(response, {
    status: { get: () => (onInspected(), status) },
    ok: { get: () => (onInspected(), ok) },
    url: { value: origin.url },
    redirected: { value: origin.redirected },
    clone: { value: clone },
  });
}

/** Decides which replica or node receives each request during one call of a user's function. */
export class Routes {
  /** The replicas that were chosen. */
  readonly chosen = new Set<string>();
  /** The replicas that could have been chosen. */
  readonly possible = new Set<string>();
  /** The replica to choose whenever it is among the candidates. */
  readonly via: string | undefined;
  readonly #random: Random;

  constructor(random: Random, via?: string) {
    this.#random = random;
    this.via = via;
  }

  /** Returns one of the `names`. Unless a replica was prescribed, it is `usual`, or else a random one. */
  choose(names: readonly string[], usual?: string): string {
    if (names.length === 1) return names[0] as string;
    const name = names.find((one) => one === this.via) ?? usual ?? this.#random.pick(names);
    this.chosen.add(name);
    for (const one of names) this.possible.add(one);
    return name;
  }
}

/** The services of an application, together with a record of which functions have used them during one run. */
export class UsedServices {
  readonly all: readonly Service[];
  /** The key `undefined` stands for all functions. */
  readonly #byFunction = new Map<string | undefined, Set<string>>();

  constructor(all: readonly Service[]) {
    this.all = all;
  }

  /** Notes that a function uses these services. Without a name, any function may be using them. */
  add(names: Iterable<string>, user?: string): void {
    const used = this.#byFunction.get(user) ?? new Set();
    for (const name of names) used.add(name);
    this.#byFunction.set(user, used);
  }

  of(user: string): readonly string[] {
    const used = [user, undefined].flatMap((one) => [...(this.#byFunction.get(one) ?? [])]);
    // A function that has used no service may have reached one in a way that Labrys does not see.
    return used.length > 0 ? [...new Set(used)] : this.all.map(({ name }) => name);
  }
}

/**
 * Creates the {@link Services} object for one call of the user's function `user`. It records responses and errors in
 * `exchanges`.
 */
export function servicesFor(
  used: UsedServices,
  { user, random, signal }: Pick<Services, 'random' | 'signal'> & { readonly user: string },
  routes: Routes,
  exchanges = new Exchanges(),
): Services {
  const { all } = used;
  // Ignore case, because `URL` converts host names to lowercase.
  const named = (name: string): readonly Service[] =>
    all.filter((one) => [one.name, one.replicaOf].some((own) => own?.toLowerCase() === name.toLowerCase()));
  const find = (name: string): Service => {
    const found = named(name).map((one) => one.name);
    if (found.length === 0)
      throw new RangeError(`there is no service ${name}, only ${all.map((one) => one.name).join(', ')}`);
    const chosen = routes.choose(found);
    used.add([...found, ...routes.possible], user);
    return all.find((one) => one.name === chosen) as Service;
  };
  const addressOf = (service: Service, name: string, port?: number | string): string => {
    const chosen = port ?? service.ports[0];
    if (chosen === undefined)
      throw new RangeError(
        `${name} declares no port, so give the port explicitly, as in http://${name}:8080/`,
      );
    return service.address(String(chosen));
  };

  /** Sends a request and follows its redirects, which may name a service just as the user's own URLs do. */
  const follow = async (
    given: string | URL,
    init: RequestInit,
    request: Sent,
    redirects = 0,
  ): Promise<[last: Response, wasDone: boolean, origin: Origin]> => {
    const url = new URL(given);
    // Parse the port from the original string, because `URL` drops a port that is the default for its scheme.
    const [, port] = /^\w+:\/\/[^/?#]*:(\d+)(?:[/?#]|$)/.exec(String(given)) ?? [];
    const isAddress = /^[\d.]+$|^\[/.test(url.hostname);
    const node = isAddress ? undefined : find(url.hostname);
    if (node) url.host = addressOf(node, url.hostname, port);
    else
      used.add(
        all.map(({ name }) => name),
        user,
      );
    request.node ??= node?.name ?? url.host;
    const { method = 'GET', redirect = 'follow' } = init;
    exchanges.onRequest?.({ method, url: String(given), body: textOf(init.body), node: node?.name });
    const response = await fetch(url, { ...init, redirect: redirect === 'follow' ? 'manual' : redirect });
    const { status, headers } = response;
    const location = REDIRECTS.has(status) ? headers.get('location') : null;
    const { pathname: path, search } = (location !== null && URL.parse(location, url.href)) || {};
    if (path !== undefined && (path !== url.pathname || search !== url.search))
      request.redirectedTo ??= `${path}${search}`;
    // With 303, the header says when the result of an accepted request will be ready.
    request.isPostponed ||=
      (status > 300 && status !== 303 && headers.has('retry-after')) || OUTAGE_PAGE.test(path ?? '');
    if (location === null || redirect !== 'follow')
      return [response, false, { url: new URL(given).href, redirected: redirects > 0 }];
    await response.arrayBuffer();
    const next = new URL(location, url);
    const shown = new URL(location, given).href;
    const isInside = /^[\d.]+$|^\[/.test(next.hostname) || named(next.hostname).length > 0;
    if (!isInside)
      throw new Error(`${method} ${String(given)} was redirected to ${next.host}, which is no service`);
    if (redirects === MAX_REDIRECTS) throw new Error(`${method} ${String(given)} was redirected too often`);
    const becomesGet = status === 303 ? method !== 'HEAD' : status < 303 && /^post$/i.test(method);
    const [last, wasDone, origin] = await follow(
      next,
      becomesGet ? { ...init, method: 'GET', body: null } : init,
      request,
      redirects + 1,
    );
    return [last, wasDone || becomesGet, origin.url === next.href ? { ...origin, url: shown } : origin];
  };
  const send = async (given: string | URL, init: RequestInit = {}): Promise<Response> => {
    const { host, pathname, search } = new URL(given);
    const request: Sent = {
      method: init.method ?? 'GET',
      target: `${host}${pathname}${search}`,
      body: textOf(init.body),
      headers: new Headers(init.headers),
    };
    const stop = init.signal ? AbortSignal.any([signal, init.signal]) : signal;
    let response, body, mayBeDone, origin;
    if (!isRead(request)) exchanges.pendingWrites.add(request);
    try {
      [response, mayBeDone, origin] = await follow(given, { ...init, signal: stop }, request);
      // Read the body here, so that a connection that breaks halfway through it counts as a failed request.
      body = await response.arrayBuffer();
    } catch (error) {
      // A function may send a read twice, and abort the slower copy.
      if (!(init.signal?.aborted && isRead(request) && exchanges.hasAccepted(request)))
        exchanges.failed(request, error);
      throw error;
    } finally {
      exchanges.pendingWrites.delete(request);
    }
    const { status, statusText, headers } = response;
    const json = jsonIn(body);
    const endsWithConnection = !headers.has('content-length') && !headers.has('transfer-encoding');
    exchanges.mayBeCutOff ||= endsWithConnection;
    request.mayBeTruncated = endsWithConnection && isRead(request) && status === 200 && json === undefined;
    const page = Buffer.from(body).toString('utf8', 0, status >= 500 ? MAX_ERROR_PAGE : 4 * MAX_QUOTE);
    const text = quote((status >= 500 && passageAboutDamage(page)) || page);
    const how = origin.redirected
      ? `was redirected to ${new URL(origin.url).pathname}, which returned`
      : 'returned';
    const answer = `${request.method} ${request.target} ${how} ${status} ${text}`.trimEnd();
    if (status >= 500) {
      const error = new StatusError(answer, status);
      exchanges.failed(request, error);
      throw error;
    }
    // Numbers are removed, because a 429 in the body may be an id.
    request.isPostponed ||= status >= 400 && soundsLikeRateLimit(text.replaceAll(/\d/g, ''));
    if (status < 300 && !soundsLikeMissing(text)) Object.assign(request, errorIn(json, !isRead(request)));
    exchanges.answered(
      request,
      request.isPostponed && !ROUTINE_STATUSES.includes(status) ? TOO_MANY_REQUESTS : status,
      answer,
    );
    // If a write was redirected to a page with its result, the status of that page says nothing about the write.
    exchanges.mayHaveWritten ||= mayBeDone;
    return withOrigin(
      new Response(WITHOUT_BODY.has(status) ? null : body, { status, statusText, headers }),
      origin,
      () => exchanges.inspected.add(answer),
    );
  };
  const sendRequest = async (request: Request): Promise<Response> => {
    const { url, method, headers, redirect, body } = request;
    return await send(url, {
      method,
      headers,
      redirect,
      signal: request.signal,
      body: body && (await request.arrayBuffer()),
    });
  };
  const exec: Services['exec'] = async (name, command) => {
    exchanges.mayHaveWritten = true;
    try {
      const service = find(name);
      if (service.exec === undefined) throw new TypeError(`this runtime cannot run programs inside ${name}`);
      const { stdout } = await service.exec(command, signal);
      exchanges.note(`${command[0]} in ${name} printed ${quote(stdout) || 'nothing'}`);
      return stdout.trim();
    } catch (error) {
      exchanges.failed({ method: 'exec', target: name }, error);
      throw error;
    }
  };
  return {
    fetch: (url, init) =>
      exchanges.track(
        unobserved(() => (url instanceof Request ? sendRequest(new Request(url, init)) : send(url, init))),
      ),
    exec,
    address(name, port) {
      // Labrys cannot see what the user's own driver does with the address.
      exchanges.mayHaveWritten = exchanges.mayBeCutOff = true;
      used.add(named(name).map((one) => one.name));
      return addressOf(find(name), name, port);
    },
    signal,
    random,
  };
}
