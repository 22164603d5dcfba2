import { deadline, HttpClient, type HttpRequest, type Node, NotApplied, type SystemContext } from 'labrys';

/**
 * Enough for any live node: even while its processes are paused, the kernel accepts connections. A killed container no longer
 * has its address, so connections to it are not refused but time out after seconds. Nothing has been sent by then, so the
 * operation was not applied; after the deadline of the operation itself, its outcome would be unknown.
 */
const CONNECT_MS = 500;

/**
 * etcd's JSON gateway over HTTP. A gRPC client needs 2.3 times the CPU time for the same rate, and it retries
 * requests by itself, which would hide errors from the test.
 */
export interface EtcdApi {
  request<Answer>(path: string, body: object, signal: AbortSignal): Promise<Answer>;
  close(): void;
}

/** Requests share one connection, so those of one process are sent one at a time and in order. */
export function connectTo(address: string): EtcdApi {
  const http = new HttpClient({ connectMs: CONNECT_MS });
  return {
    request: (path, body, signal) =>
      post(http, { address, path: `/v3/${path}`, body: JSON.stringify(body), signal }),
    close: () => void http[Symbol.asyncDispose](),
  };
}

/** A paused or partitioned node must not delay the queries to the other nodes. */
const REQUEST_TIMEOUT_MS = 1_000;

/** Send one request over a new connection. */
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

/** Each node is asked five times a second, so its connection is kept. It closes itself when it is idle. */
const polls = new HttpClient({ connectMs: CONNECT_MS });

/** The variables that the node publishes for debugging, such as the state of its Raft library. */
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
 * For maintenance requests whose response has no header, or is a stream. Returns the lines of the response,
 * each of them a JSON object.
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
  const { status, text } = await http.request({
    ...request,
    headers: { 'content-type': 'application/json' },
  });
  const answer = parseReply(text);
  // Anything without a header is an error. Taken for a response, it would mean that the key does not exist.
  if (status === 200 && answer?.header !== undefined) return answer as Answer;
  throw errorFor(status, answer?.error ?? answer?.message ?? text);
}

/** A response has a `header`. An error has an `error` in etcd 3.4, and a `message` in 3.5. */
interface Reply {
  readonly header?: object;
  readonly error?: string;
  readonly message?: string;
}

function parseReply(text: string): Reply | undefined {
  try {
    const reply = JSON.parse(text) as Reply & { readonly result?: Reply };
    // The replies of a stream are wrapped. Each request here has one.
    return reply.result ?? reply;
  } catch {
    return undefined;
  }
}

/**
 * Errors that etcd returns before it proposes the change to Raft, so the change was not applied. After any
 * other error, such as `etcdserver: request timed out`, `leader changed` or `no leader`, it may still be
 * committed. So may it after `mvcc: database space exceeded`: see findings/etcd-space-exceeded.sh.
 */
const NEVER_PROPOSED = [
  'raft proposal dropped',
  'etcdserver: too many requests',
  'etcdserver: request is too large',
];

function errorFor(status: number, error: string): Error {
  const message = `etcd answered ${status}: ${error.slice(0, 200)}`;
  return NEVER_PROPOSED.some((text) => error.includes(text)) ? new NotApplied(message) : new Error(message);
}
