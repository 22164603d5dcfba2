/** Serves and records the requests that nodes send to Labrys. See {@link Workload.callbacks}. */
import { randomUUID } from 'node:crypto';
import type { Key, Operations } from 'knossos-js';
import type { Call, Client, ClientBinding, Connection } from '../../client.ts';
import { UsageError } from '../../errors.ts';
import { seeded, type Random } from '../../random.ts';
import { FIRST_CALLBACK_PROCESS } from '../../record/callback-process.ts';
import type { Callbacks, OperationGenerator } from '../../workload.ts';
import type { DriveRequest } from '../request.ts';
import { generatorOf } from './source.ts';
import type { Started } from '../start/start-workload.ts';
import type { EndedCall } from '../ending/steady-state.ts';
import { ignoringFullDisk } from '../../record/full-disk.ts';

/** Lets the driver observe the outcomes of callbacks. */
export interface WatchedCallbacks {
  /** Sets the function that is called whenever a callback has ended, unless a client had tried to withdraw it. */
  readonly watchCallbacks?: ((listener: (call: EndedCall) => void) => void) | undefined;
}

const ABANDONED = 'the node closed the connection';

/**
 * Adds the workload's callbacks to a run, if it has any. Disposing of the result stops only the callbacks, and not the
 * rest of the workload.
 */
export async function withCallbacks(
  request: DriveRequest,
  started: Started,
): Promise<Started & WatchedCallbacks> {
  const { workload, binding } = started;
  const { callbacks } = workload;
  if (callbacks === undefined) return { ...started, [Symbol.asyncDispose]: async () => {} };
  const calls = new CallbackRecorder(request, callbacks.f);
  const server = request.traits.hasVirtualTime ? undefined : await serve(request, calls);
  const urlOf = (key: Key): string => `${server?.url ?? ''}${key}`;
  const requestAs: Connection['requestAs'] = (node, url, signal) =>
    new Promise((resolve) => {
      const abandon = calls.begin(node, url, (status) => resolve(status === 200));
      signal?.addEventListener('abort', () => (abandon(), resolve(false)));
    });
  const open: ClientBinding['open'] = async (connection) =>
    passingUrls(
      await binding.open(server ? connection : { ...connection, requestAs }),
      callbacks,
      urlOf,
      calls.withdrawn,
    );
  return {
    ...started,
    watchCallbacks: (listener) => void (calls.onEnd = listener),
    workload: { ...workload, main: (...args) => (calls.source = generatorOf(workload.main(...args))) },
    binding: { ...binding, open },
    async [Symbol.asyncDispose]() {
      calls.close();
      server?.close();
    },
  };
}

/** Wraps a client so that callback URLs are added to the input of each method. It collects the `withdrawn` keys. */
function passingUrls(
  client: Client<Operations>,
  callbacks: Callbacks<Operations>,
  urlOf: (key: Key) => string,
  withdrawn: Set<Key>,
): Client<Operations> {
  return new Proxy(client, {
    get(target, f) {
      const method: unknown = Reflect.get(target, f);
      if (typeof method !== 'function') return method;
      if (typeof f === 'symbol') return method.bind(target);
      return (call: Call): unknown => {
        if (f === callbacks.withdrawnBy) withdrawn.add(call.key);
        return method.call(target, { ...call, value: callbacks.withUrls(f, call.value, urlOf) });
      };
    },
  });
}

/**
 * Records each request from a node as an operation. The operation begins after the node has sent the request, and ends
 * before the node receives the response.
 */
class CallbackRecorder {
  /** The generator of the main phase, or undefined if that phase has not begun yet. */
  source: OperationGenerator<Operations> | undefined;
  onEnd: ((call: EndedCall) => void) | undefined;
  /** The keys of the callbacks that a client has tried to withdraw, and that a node may therefore abandon. */
  readonly withdrawn = new Set<Key>();
  readonly #request: DriveRequest;
  readonly #f: string;
  readonly #random: Random;
  /**
   * For each node, the process numbers that are free for reuse. Each request from a node is recorded as an operation,
   * which occupies a process number until it ends.
   */
  readonly #idle = new Map<string, number[]>();
  #processes = 0;
  /** For each request that has not been answered yet, a function that sends the response. */
  readonly #waiting = new Set<() => void>();

  constructor(request: DriveRequest, f: string) {
    this.#request = request;
    this.#f = f;
    this.#random = seeded(request.plan.seed).fork('callbacks');
  }

  /**
   * Starts handling a request from a node, and eventually calls `respond` with an HTTP status. Returns a function that
   * must be called if the node stops waiting.
   */
  begin(node: string, key: Key, respond: (status: number) => void): () => void {
    const { recorder, time, cluster } = this.#request;
    const { source } = this;
    const answer = source?.answer?.(key, this.#random);
    if (answer === undefined) {
      respond(404);
      return () => {};
    }
    const f = this.#f;
    const idle = this.#idle.get(node) ?? [];
    this.#idle.set(node, idle);
    const process = idle.pop() ?? FIRST_CALLBACK_PROCESS + this.#processes++;
    const invokedAt = time.now();
    const report = (message?: string): void => {
      const ending = message === undefined ? 'answer' : 'outage';
      if (!this.withdrawn.has(key))
        this.onEnd?.({ name: f, node, invokedAt, endedAt: time.now(), ending, message });
    };
    const finish = (): void => {
      timer.cancel();
      this.#waiting.delete(finish);
      // Record the completion before responding, so that the node cannot act on the response before the operation has
      // ended.
      ignoringFullDisk(() => recorder.end(process, 'ok', f, key, answer.output));
      source?.observe?.({ process, type: 'ok', f, key, value: answer.output });
      report(answer.error);
      idle.push(process);
      respond(answer.fails ? 500 : 200);
    };
    const timer = time.after(answer.ms, finish);
    this.#waiting.add(finish);
    ignoringFullDisk(() => recorder.invoke(process, node, f, key, answer.input));
    const isKnown = cluster.nodes.some(({ name }) => name === node);
    source?.observe?.({ process, type: 'invoke', f, key, value: answer.input, ...(isKnown && { node }) });
    return () => {
      if (!this.#waiting.delete(finish)) return;
      timer.cancel();
      ignoringFullDisk(() => recorder.end(process, 'info', f, key, undefined, ABANDONED));
      source?.observe?.({ process, type: 'info', f, key });
      report(ABANDONED);
    };
  }

  /** Responds to all waiting requests immediately, and rejects any later requests. */
  close(): void {
    this.source = undefined;
    for (const finish of this.#waiting) finish();
  }
}

/**
 * Starts the HTTP server for callbacks. It listens on an address that the nodes can reach, such as the address of a
 * container bridge. Other machines may be able to reach that address too, so the URLs contain a secret.
 */
async function serve(
  { cluster }: DriveRequest,
  calls: CallbackRecorder,
): Promise<{ readonly url: string; close(): void }> {
  if (cluster.serve === undefined)
    throw new UsageError('the nodes of this workload must connect to Labrys, but they have no network', {
      hint: 'Use --runtime local or docker.',
    });
  const prefix = `/${randomUUID()}/`;
  const server = await cluster.serve((node, path, respond) => {
    // A worker may add a query, such as the id of a trace.
    if (path.startsWith(prefix))
      return calls.begin(node, path.slice(prefix.length).replace(/\?.*/, ''), respond);
    respond(404);
    return () => {};
  });
  return { url: `http://${server.address}${prefix}`, close: () => server[Symbol.dispose]() };
}
