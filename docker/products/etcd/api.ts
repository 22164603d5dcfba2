import {
  deadline,
  HttpClient,
  type HttpRequest,
  type Node,
  NotApplied,
  type SystemContext,
  Violation,
} from 'labrys';

/**
 * The connection timeout. It is long enough for any live node, because the kernel accepts connections even while the
 * node's processes are paused.
 *
 * A killed container loses its address, so connections to it hang for seconds instead of being refused. If this timeout
 * expires, nothing has been sent, so we know that the operation was not applied. If the operation's own deadline
 * expired instead, its outcome would be unknown.
 */
const CONNECT_MS = 500;
const HEADERS = { 'content-type': 'application/json' };

/**
 * A client for etcd's JSON gateway over HTTP. We avoid gRPC because a gRPC client needs 2.3 times as much CPU time at
 * the same request rate, and retries requests automatically, which would hide errors from the test.
 */
export interface EtcdApi {
  request<Answer>(path: string, body: object, signal: AbortSignal): Promise<Answer>;
  close(): void;
}

/**
 * Returns a client for the member at `address`. All of its requests share one connection, so a process's requests are
 * sent one at a time and in order.
 */
export function connectTo(address: string): EtcdApi {
  const http = new HttpClient({ connectMs: CONNECT_MS });
  return {
    request: (path, body, signal) =>
      post(http, { address, path: `/v3/${path}`, headers: HEADERS, body: JSON.stringify(body), signal }),
    close: () => void http[Symbol.asyncDispose](),
  };
}

/**
 * The timeout for queries about a node's state. It is short so that a paused or partitioned node does not delay the
 * queries to the other nodes.
 */
const REQUEST_TIMEOUT_MS = 1_000;

/** Sends a single request over a new connection. */
export async function requestOnce<Answer>(
  node: Node,
  context: SystemContext,
  path: string,
  body: object,
  timeoutMs: number = REQUEST_TIMEOUT_MS,
): Promise<Answer> {
  using limit = deadline(context.time, timeoutMs, context.signal);
  const api = connectTo(node.address('client'));
  try {
    return await api.request<Answer>(path, body, limit.signal);
  } finally {
    api.close();
  }
}

/**
 * The HTTP client for polling the nodes. It keeps its connections open, because a node is polled up to five times
 * a second. Idle connections are closed automatically.
 */
const polls = new HttpClient({ connectMs: CONNECT_MS });

/** Returns the variables that a node publishes for debugging, such as the state of its Raft library. */
export async function variablesOf<Variables>(node: Node, context: SystemContext): Promise<Variables> {
  using limit = deadline(context.time, REQUEST_TIMEOUT_MS, context.signal);
  const reply = await polls.request({
    address: node.address('client'),
    path: '/debug/vars',
    signal: limit.signal,
  });
  if (reply.status !== 200) throw new Error(`etcd answered ${reply.status} to /debug/vars`);
  return JSON.parse(reply.text) as Variables;
}

/**
 * Sends a maintenance request, and returns the lines of the response, each of which is a JSON object. Use it if the
 * response is a stream or lacks etcd's usual `header` field.
 */
export async function requestLines(
  node: Node,
  path: string,
  body: object,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const url = `http://${node.address('client')}/v3/${path}`;
  const reply = await fetch(url, { method: 'POST', body: JSON.stringify(body), signal });
  const text = await reply.text();
  if (reply.status !== 200) throw new Error(`etcd answered ${reply.status}: ${text.slice(0, 200)}`);
  return text.split('\n').filter(Boolean);
}

export const encode = (text: string): string => Buffer.from(text).toString('base64');
export const decode = (text: string): string => Buffer.from(text, 'base64').toString();

async function post<Answer>(http: HttpClient, request: HttpRequest): Promise<Answer> {
  const { status, text } = await http.request(request);
  const answer = parseReply(text);
  // Treat any response without a `header` field as an error. Otherwise, such a response to a read would look as if the
  // key did not exist.
  if (status === 200 && answer?.header !== undefined) return answer as Answer;
  throw errorFor(status, answer?.error ?? answer?.message ?? text);
}

/**
 * The body of a reply from etcd. A successful reply has a `header`. An error is described by `error` in etcd 3.4, and
 * by `message` in 3.5.
 */
interface Reply {
  readonly header?: object;
  readonly error?: string;
  readonly message?: string;
}

function parseReply(text: string): Reply | undefined {
  try {
    const reply = JSON.parse(text) as Reply & { readonly result?: Reply };
    // Streaming endpoints wrap each reply in `result`. Each request that we send here receives only one reply.
    return reply.result ?? reply;
  } catch {
    return undefined;
  }
}

/**
 * The errors that etcd returns before it proposes a change to Raft, which means that the change was not applied. After
 * any other error, such as `etcdserver: request timed out`, `leader changed` or `no leader`, the change may still be
 * committed. That includes `mvcc: database space exceeded` (see findings/etcd-space-exceeded.sh).
 */
const NEVER_PROPOSED = [
  'raft proposal dropped',
  'etcdserver: too many requests',
  'etcdserver: request is too large',
];

function errorFor(status: number, error: string): Error {
  const message = `etcd answered ${status}: ${error.slice(0, 200)}`;
  // The members raise this alarm when they find that their data differ.
  if (error.includes('etcdserver: corrupt cluster')) return new Violation(message);
  return NEVER_PROPOSED.some((text) => error.includes(text)) ? new NotApplied(message) : new Error(message);
}
