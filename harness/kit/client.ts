import type { Operations } from 'knossos-js';
import { NotApplied, type Call, type Client, type ClientBinding, type Connection } from '../client.ts';
import { HttpClient, type HttpRequest } from '../support/http.ts';
import type { Node } from '../runtime.ts';
import type { MessageBatch, NodeReport, ReportBatch, Settings } from '../system.ts';
import type { Workload } from '../workload.ts';
import { ConnectionRefused } from './sim/request.ts';

/**
 * The maximum number of redirects that a client follows. More than one is allowed because the redirecting node may
 * itself have outdated information.
 */
const MAX_REDIRECTS = 2;

/**
 * Returns a client that works with any protocol built on the protocol kit, and with any workload. It sends each
 * operation to its node under the name `workload.operation`, such as `set.read`. If the operation was not applied and
 * the response identifies a leader, the client retries on that leader. All other errors are propagated.
 *
 * The client sends its session's token with each request, and nodes may read and set that token. The client exposes
 * only the operations that the nodes implement.
 */
export function kitClient<Ops extends Operations, Options>(workload: Workload<Ops, Options>): ClientBinding {
  return {
    workload: workload.name,
    definition: workload,
    open: async (connection) => openClient(workload.name, connection),
  };
}

/** For each run, the names of the client methods that its nodes implement. */
const methodsOfRuns = new WeakMap<Settings, ReadonlySet<string>>();

/**
 * Queries a node's status, and resolves if the node responds. It also records which client methods the node implements,
 * so that this run's clients know which operations they can send.
 */
export async function greet(node: Node, settings: Settings, signal: AbortSignal): Promise<void> {
  const { methods = [] } = await statusOf(node, signal);
  methodsOfRuns.set(settings, new Set([...(methodsOfRuns.get(settings) ?? []), ...methods]));
}

function openClient(workload: string, { node, nodes, settings }: Connection): Client<Operations> {
  const known = methodsOfRuns.get(settings);
  const isLeftOut = (f: string): boolean => known?.has(f) === false && !known.has(`${workload}.${f}`);
  const http = new HttpClient();
  const ask = async (f: string, call: Call): Promise<unknown> => {
    let at = node;
    for (let redirects = 0; ; redirects++) {
      try {
        call.answeredBy(at.name);
        return await (at.ask?.(call.process, f, call.key, call.value, call) ??
          askByHttp(at, call.process, f, call, http));
      } catch (error) {
        if (error instanceof ConnectionRefused) throw new NotApplied(error.message);
        if (!(error instanceof NotApplied)) throw error;
        const leader = nodes.find(({ name }) => name === error.leader);
        if (!leader || leader === at || redirects === MAX_REDIRECTS) throw new NotApplied(error.message);
        at = leader;
      }
    }
  };
  const methods = new Map<string, (call: Call) => Promise<unknown>>();
  return new Proxy({} as Client<Operations>, {
    get: (_, f) => {
      if (f === Symbol.asyncDispose) return () => http[Symbol.asyncDispose]();
      if (typeof f !== 'string' || f === 'then' || isLeftOut(f)) return undefined;
      if (!methods.has(f)) methods.set(f, ask.bind(undefined, `${workload}.${f}`));
      return methods.get(f);
    },
  });
}

async function askByHttp(
  node: Node,
  process: number,
  f: string,
  { key, value, signal, session }: Pick<Call, 'key' | 'value' | 'signal'> & Partial<Pick<Call, 'session'>>,
  http?: HttpClient,
): Promise<unknown> {
  const request = {
    path: `/${f}`,
    body: JSON.stringify({ key, value, process, token: session?.token }),
    signal,
  };
  const { code, body } = await sendRequest(node, request, http);
  if (code === 200 && session && body['tokenLost'] === true) session.token = undefined;
  if (code === 200 && session) session.token = body['token'];
  if (code === 200) return body['value'];
  const error = `${node.name}: ${typeof body['error'] === 'string' ? body['error'] : `HTTP ${code}`}`;
  if (code === 404 || code === 409) throw new NotApplied(error, body['leader'] as string | undefined);
  throw new Error(error);
}

/**
 * Sends an operation directly to the given node, without following redirects. This is for operations that are not part
 * of any workload.
 */
export function askOneNode(node: Node, f: string, value: unknown, signal: AbortSignal): Promise<unknown> {
  return node.ask?.(-1, f, '', value, { signal }) ?? askByHttp(node, -1, f, { key: '', value, signal });
}

/**
 * Queries a node for its role, term and leader, and for the names of its client methods. Unless `http` is given, the
 * request uses a new connection, which an earlier fault cannot have delayed.
 */
export async function statusOf(
  node: Node,
  signal: AbortSignal,
  http?: HttpClient,
): Promise<{
  readonly role?: string;
  readonly term?: number;
  readonly leader?: string;
  readonly methods?: readonly string[];
}> {
  if (node.ask) return (await node.ask(-1, 'status', '', undefined, { signal })) as object;
  const { code, body } = await sendRequest(node, { path: '/status', signal }, http);
  if (code !== 200) throw new Error(`${node.name} responded to /status with ${code}`);
  return body;
}

/** Fetches the messages that a node has sent and received since `cursor`. */
export async function messagesOf(node: Node, cursor: string, signal: AbortSignal): Promise<MessageBatch> {
  const { code, body } = await sendRequest(node, { path: `/messages?${cursor}`, signal });
  const { at, next, events } = body;
  if (code !== 200 || typeof at !== 'number' || typeof next !== 'string' || !Array.isArray(events))
    throw new Error(`${node.name} responded to /messages with ${code}`);
  // Do not validate the events here, because the code that generates the run's report validates them when it reads
  // them.
  return { at, next, events: events as MessageBatch['events'] };
}

/**
 * Fetches the reports that a node has made since `cursor`. A node uses these reports to tell the harness about its own
 * state, such as which log entries it has applied.
 */
export async function reportsOf(node: Node, cursor: string, signal: AbortSignal): Promise<ReportBatch> {
  if (node.ask) return (await node.ask(-1, 'reports', '', cursor, { signal })) as ReportBatch;
  const { code, body } = await sendRequest(node, { path: `/reports?${cursor}`, signal });
  const { at, next, events } = body;
  if (code !== 200 || typeof at !== 'number' || typeof next !== 'string' || !Array.isArray(events))
    throw new Error(`${node.name} responded to /reports with ${code}`);
  return { at, next, events: events as NodeReport[] };
}

interface Response {
  readonly code: number;
  readonly body: Record<string, unknown>;
}

/** Sends one HTTP request. Unless `http` is given, the request uses a new connection. */
async function sendRequest(
  node: Node,
  request: Omit<HttpRequest, 'address'>,
  http?: HttpClient,
): Promise<Response> {
  if (!http) {
    await using own = new HttpClient();
    return await sendRequest(node, request, own);
  }
  const address = node.address('client');
  const { status, text } = await http.request({ address, ...request });
  try {
    return { code: status, body: JSON.parse(text) as Response['body'] };
  } catch (cause) {
    throw new Error(`the response from ${address} is not JSON`, { cause });
  }
}
