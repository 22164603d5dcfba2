import type { Service } from '../../runtime.ts';
import type { Random } from '../../random.ts';
import { passageAboutDamage } from '../../support/error-kinds.ts';
import { endingOfStatus, Exchanges, isRead, unobserved, type Request as Sent } from './exchanges.ts';
import type { RequestOptions, Services } from './types.ts';

/** The maximum number of characters of a response that an error message quotes. */
const MAX_QUOTE = 300;
/** The number of characters of an error page that are searched for a report of damaged data. */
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

/** Matches the bodies with which Traefik, the Kubernetes ingress and other gateways say that they have no backend. */
const NO_ROUTE = /404 page not found|default backend|no route|no such app|unable to identify proxy/i;

/** The responses whose status the user has listed in `accept`. */
const declared = new WeakSet<Response>();
export const isDeclaredAnswer = (response: Response): boolean => declared.has(response);

/** Returns the value in a body if that is JSON, and otherwise its text. */
export function contentOf(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    return body;
  }
}

/**
 * Returns whether a body reports an error, as in GraphQL, JSON-RPC or the many APIs that set `ok` or `success` to false. The
 * response to a read may have such fields among its data, so it needs an `error` too.
 */
function hasError(json: unknown, isWrite: boolean): boolean {
  const { errors, jsonrpc, error, ok, success } = Object(json) as Record<string, unknown>;
  const hasErrors = errors === true || (Array.isArray(errors) && errors.length > 0);
  return (
    hasErrors || Boolean((jsonrpc && error) || ((ok === false || success === false) && (isWrite || error)))
  );
}

type Origin = Pick<Response, 'url' | 'redirected'>;

/** Adds the members that the constructor of `Response` cannot set. */
function withOrigin(response: Response, origin: Origin): Response {
  const clone = (): Response => withOrigin(Response.prototype.clone.call(response), origin);
  return Object.defineProperties(response, {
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

/** The services of an application during one run. */
export interface RunningServices {
  readonly all: readonly Service[];
  /** True once any function has asked for an address, because Labrys cannot see what a user's own driver does with it. */
  hasOwnDriver?: true;
}

/**
 * Creates the {@link Services} object for one call of a user's function. It records responses and errors in `exchanges`.
 * `isFinal` says that the system has recovered from its faults.
 */
export function servicesFor(
  running: RunningServices,
  { random, signal, isFinal }: Pick<Services, 'random' | 'signal'> & { readonly isFinal?: boolean },
  routes: Routes,
  exchanges = new Exchanges(),
): Services {
  const { all } = running;
  exchanges.hasOwnDriver = () => running.hasOwnDriver === true;
  // Ignore case, because `URL` converts host names to lowercase.
  const named = (name: string): readonly Service[] =>
    all.filter((one) => [one.name, one.replicaOf].some((own) => own?.toLowerCase() === name.toLowerCase()));
  const find = (name: string): Service => {
    const found = named(name).map((one) => one.name);
    if (found.length === 0)
      throw new RangeError(`there is no service ${name}, only ${all.map((one) => one.name).join(', ')}`);
    const chosen = routes.choose(found);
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

  /** Sends a request, and follows its redirects if it asks for that. They may name a service, as the user's own URLs do. */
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
    request.node ??= node?.name ?? url.host;
    const { method = 'GET', redirect } = init;
    exchanges.onRequest?.({ method, url: String(given), body: textOf(init.body), node: node?.name });
    const response = await fetch(url, { ...init, redirect: 'manual' });
    const { status, headers } = response;
    const location = REDIRECTS.has(status) ? headers.get('location') : null;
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
  const send = async (
    given: string | URL,
    { accept = [], ...init }: RequestOptions = {},
  ): Promise<Response> => {
    const { host, pathname, search } = new URL(given);
    const request: Sent = {
      method: init.method ?? 'GET',
      target: `${host}${pathname}${search}`,
      body: textOf(init.body),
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
      if (!(init.signal?.aborted && isRead(request) && exchanges.hasAnswered(request)))
        exchanges.failed(request, error);
      throw error;
    } finally {
      exchanges.pendingWrites.delete(request);
    }
    const { status, statusText, headers } = response;
    const whole = Buffer.from(body).toString();
    const content = contentOf(whole);
    const isFailure = status < 300 && hasError(content, !isRead(request));
    const usual = isFailure ? 'outage' : endingOfStatus(request, status);
    const ending = accept.includes(status) ? 'answer' : usual;
    const text = quote((ending !== 'answer' && passageAboutDamage(whole.slice(0, MAX_ERROR_PAGE))) || whole);
    const how = origin.redirected
      ? `was redirected to ${new URL(origin.url).pathname}, which returned`
      : 'returned';
    const to = REDIRECTS.has(status) ? `to ${headers.get('location')} ` : '';
    const message = `${request.method} ${request.target} ${how} ${status} ${to}${text}`.trimEnd();
    // If a write was redirected to a page with its result, the status of that page says nothing about the write.
    exchanges.mayHaveWritten ||= mayBeDone;
    const error = exchanges.responded(request, status, message, ending);
    if (error) throw error;
    // Both of these may be the effect of a fault, so they raise no doubt once the system has recovered.
    const endsWithConnection = !headers.has('content-length') && !headers.has('transfer-encoding');
    if (!isFinal && endsWithConnection && status === 200 && isRead(request) && content === whole)
      exchanges.doubt ??= `the response may have been cut off when ${message}`;
    if (!isFinal && status === 404 && NO_ROUTE.test(text))
      exchanges.doubt ??= `a gateway may have responded when ${message}`;
    const answer = withOrigin(
      new Response(WITHOUT_BODY.has(status) ? null : body, { status, statusText, headers }),
      origin,
    );
    if (accept.includes(status)) declared.add(answer);
    return answer;
  };
  const sendRequest = async (request: Request, init?: RequestOptions): Promise<Response> => {
    const { url, method, headers, signal: own, body } = request;
    return await send(url, {
      ...init,
      method,
      headers,
      signal: own,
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
        unobserved(() =>
          url instanceof Request ? sendRequest(new Request(url, init), init) : send(url, init),
        ),
      ),
    exec,
    address(name, port) {
      running.hasOwnDriver = exchanges.mayHaveWritten = true;
      return addressOf(find(name), name, port);
    },
    signal,
    random,
  };
}
