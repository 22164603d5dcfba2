import {
  deadline,
  HttpClient,
  type HttpRequest,
  type Leader,
  type Node,
  NotApplied,
  type SystemContext,
} from 'labrys';

/**
 * The connection timeout. It is long enough for any live node, because the kernel accepts connections even while the
 * node's processes are paused.
 */
const CONNECT_MS = 1_000;
/**
 * The timeout for queries about a node's state. It is short so that a paused or partitioned node does not delay the
 * queries to the other nodes.
 */
const QUERY_MS = 2_000;

/** Describes how to reach a product's HTTP API and how to interpret its errors. */
export interface HttpProduct {
  /** The name of the product, as it appears in error messages. */
  readonly name: string;
  /** The name of the API's port, which is a key of the system's `ports`. */
  readonly port: string;
  /** True if the API uses TLS with a self-signed certificate. */
  readonly selfSigned?: boolean;
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * A pattern for errors that prove that the request had no effect. It is matched against `STATUS: BODY`. After any
   * other error, the request may have taken effect.
   */
  readonly refusals?: RegExp;
  /** Extracts the part of a long error response that should appear in the error message. */
  readonly reason?: RegExp;
}

export interface ApiRequest extends Omit<HttpRequest, 'address'> {
  /** The body of the request, which is sent as JSON. */
  readonly json?: object;
  /**
   * A pattern for responses that mean a negative result rather than an error, such as `/^404/` for a missing key. It is
   * matched against `STATUS: BODY`. If it matches, the request resolves with undefined.
   */
  readonly negative?: RegExp;
}

/** A client for the HTTP API of one node. It never retries a request or follows a redirect. */
export class HttpApi {
  readonly #product: HttpProduct;
  readonly #http: HttpClient;
  readonly address: string;

  constructor(product: HttpProduct, node: Node) {
    this.#product = product;
    this.#http = new HttpClient({ connectMs: CONNECT_MS, selfSigned: product.selfSigned ?? false });
    this.address = node.address(product.port);
  }

  /** Sends a request and returns the body of the response. */
  async text({ json, negative, ...request }: ApiRequest): Promise<string | undefined> {
    const { name, headers, refusals, reason } = this.#product;
    const { status, text } = await this.#http.request({
      ...request,
      address: this.address,
      headers: { ...headers, ...(json && { 'content-type': 'application/json' }), ...request.headers },
      ...(json && { body: JSON.stringify(json) }),
    });
    if (status < 300) return text;
    const answer = `${status}: ${text.replaceAll(/\s+/g, ' ').trim()}`;
    if (negative?.test(answer)) return undefined;
    const short = reason?.exec(text)?.[0];
    const message = `${name} answered ${short ? `${status}: ${short}` : answer.slice(0, 300)}`;
    throw refusals?.test(answer) ? new NotApplied(message) : new Error(message);
  }

  /**
   * Sends a request and parses the response as JSON. Returns undefined if the response is empty or matches `negative`.
   */
  async json<Answer>(request: ApiRequest): Promise<Answer | undefined> {
    const text = await this.text(request);
    return text ? (JSON.parse(text) as Answer) : undefined;
  }

  close(): void {
    void this.#http[Symbol.asyncDispose]();
  }
}

/**
 * Sends a request to a node on behalf of the harness rather than a workload's client, over a new connection. Resolves
 * with the parsed response, or with the raw body if it is not JSON.
 */
export type Ask = <Answer>(
  node: Node,
  context: SystemContext,
  path: string,
  request?: Omit<ApiRequest, 'path' | 'signal'> & { readonly timeoutMs?: number },
) => Promise<Answer>;

export const askerOf =
  (product: HttpProduct): Ask =>
  async (node, context, path, { timeoutMs = QUERY_MS, ...request } = {}) => {
    using limit = deadline(context.time, timeoutMs, context.signal);
    const api = new HttpApi(product, node);
    try {
      const text = await api.text({ ...request, path, signal: limit.signal });
      return /^[[{]/.test(text ?? '') ? JSON.parse(text as string) : text;
    } finally {
      api.close();
    }
  };

/**
 * Returns the nodes that consider themselves leaders. For a leader, `termAt` resolves with its term, or with true if
 * the term is unknown. For any other node, it resolves with false.
 */
export async function leadersAmong(
  nodes: readonly Node[],
  termAt: (node: Node) => Promise<number | boolean>,
): Promise<readonly Leader[]> {
  const terms = await Promise.all(nodes.map((node) => termAt(node).catch(() => false)));
  return nodes.flatMap(({ name }, i): Leader[] => {
    const term = terms[i] ?? false;
    return term === false ? [] : [{ node: name, ...(term !== true && { term }) }];
  });
}

/**
 * Retries a step of a system's setup until it succeeds. The step has failed if it throws or resolves with false. After
 * a minute, this function gives up and rejects with the reason for the last failure.
 */
export async function eventually(
  { time, signal }: SystemContext,
  what: string,
  step: () => Promise<unknown>,
): Promise<void> {
  using limit = deadline(time, 60_000, signal);
  for (;;) {
    const result = await step().catch((error: unknown) => error);
    if (result !== false && !(result instanceof Error)) return;
    if (limit.signal.aborted)
      throw new Error(`gave up waiting until ${what}${result ? `: ${result.message}` : ''}`);
    await time.sleep(200, signal);
  }
}
