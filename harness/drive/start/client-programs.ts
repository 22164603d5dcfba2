import type { Operations } from 'knossos-js';
import type { Client, ClientBinding, Connection, ProgramMonitor } from '../../client.ts';
import { ClientError } from '../../errors.ts';
import type { Recorder } from '../../record/recorder.ts';
import type { Log } from '../../record/run-log.ts';
import type { Time } from '../../time.ts';
import { docs } from '../../support/hints.ts';
import { excerptOf, lastOutputLines, printableLine, SEARCHED_LINES } from '../../support/last-output.ts';
import { extendedWhileBusy } from './ready.ts';
import { messageOf } from '../timeout.ts';
import type { AnnotationArguments } from '../../record/annotations.ts';
import { ignoringFullDisk } from '../../record/full-disk.ts';

/**
 * The time limit for starting a client process. It is long enough for twenty processes to start at once, even if each
 * runs on a JVM.
 */
const START_MS = 15_000;
/** The history records at most this many kinds of client failure. `clients.log` contains every failure. */
const MAX_KINDS = 5;
/** The kind of failure that is reported when a process does not reply in time. */
const NO_ANSWER = 'no answer';

interface Request {
  readonly plan: { readonly clients: number };
  readonly time: Time;
  readonly recorder: Recorder;
  readonly log: Log;
  readonly clientLog?: (line: string) => void;
}

/**
 * Monitors the processes of a client program. It logs their output, and tells the user immediately when one of them
 * fails.
 */
export class ClientPrograms {
  /** How long a process may take to reply to `init`. */
  readonly startMs: number;
  readonly #request: Request;
  readonly #reporters = new WeakMap<object, ProgramMonitor['failed']>();
  readonly #reported = new Set<string>();
  /** The workers whose first process has either replied to `init` or failed. */
  readonly #started = new Set<object>();
  readonly #allStarted = Promise.withResolvers<void>();
  #failedAt = -Infinity;
  #hasWorked = false;
  #firstError: unknown;

  constructor(request: Request) {
    this.#request = request;
    this.startMs = Math.round(extendedWhileBusy(START_MS, request.time));
  }

  /** Starts a process of the client program and returns its client. Aborting `signal` cancels the attempt. */
  async open(
    binding: ClientBinding,
    connection: Connection,
    signal: AbortSignal,
  ): Promise<Client<Operations>> {
    const { clientLog, time } = this.#request;
    const name = `client ${connection.process} at ${connection.node.name}`;
    const lastLines: string[] = [];
    const keep = (text: string): void => clientLog?.(`${(time.now() / 1e9).toFixed(3)} ${name}${text}`);
    const output = (line: string): void => {
      keep(`: ${line}`);
      if (line.trim() !== '' && lastLines.push(printableLine(line)) > SEARCHED_LINES) lastLines.shift();
    };
    const failed = (what: string, kind = what): void => {
      keep(` ${what}`);
      this.#failedAt = time.now();
      this.#report(name, what, kind, excerptOf(lastLines));
    };
    const began = time.now();
    const onAbort = (): void => {
      if ((time.now() - began) / 1e6 >= this.startMs - 1)
        failed(`did not reply to init within ${this.startMs} ms`, NO_ANSWER);
    };
    signal.addEventListener('abort', onAbort, { once: true });
    const client = await binding.open({ ...connection, monitor: { signal, output, failed } });
    this.#reporters.set(client, failed);
    return client;
  }

  /**
   * Reports that a client's process has not replied in time. `what` completes a sentence that begins with "the client".
   * The user is not notified if a fault is the likely cause.
   */
  hangs(client: object | undefined, what: string, mayBeFault: boolean): void {
    if (!mayBeFault) return client && this.#reporters.get(client)?.(what, NO_ANSWER);
    if (this.#failedAt === -Infinity) this.#annotate('client late', `a client ${what}`);
    this.#failedAt = this.#request.time.now();
  }

  /**
   * Returns whether any process has failed or timed out since the given time, in nanoseconds. If so, the client program
   * may be the reason that no operation succeeded.
   */
  hasFailedSince(time: number): boolean {
    return this.#failedAt >= time;
  }

  /** Records that a worker has started its process or, if `error` is given, that it failed to do so. */
  started(worker: object, error?: unknown): void {
    this.#hasWorked ||= error === undefined;
    this.#firstError ??= error;
    if (this.#started.add(worker).size === this.#request.plan.clients) this.#allStarted.resolve();
  }

  /**
   * Resolves when every worker has tried to start a process. Rejects with a {@link ClientError} if none of them
   * succeeded.
   */
  async untilStarted(signal: AbortSignal): Promise<void> {
    signal.addEventListener('abort', () => this.#allStarted.resolve(), { once: true });
    if (!signal.aborted) await this.#allStarted.promise;
    if (this.#hasWorked || signal.aborted) return;
    throw new ClientError(`none of the client’s processes replied to init: ${messageOf(this.#firstError)}`, {
      hint: `The client must write each reply to stdout as a single line, and flush it. See ${docs('how-to/a-client.md')}.`,
    });
  }

  #report(name: string, failure: string, kind: string, lastLines: readonly string[]): void {
    if (this.#reported.has(kind) || this.#reported.size >= MAX_KINDS) return;
    this.#reported.add(kind);
    const { log } = this.#request;
    const what = `${name} ${failure}`;
    // Print the output only if some client process has started successfully. Otherwise, the run is probably about to
    // end, and the verdict will show the output anyway.
    if (this.#hasWorked) for (const progress of lastOutputLines(what, lastLines)) log({ progress });
    this.#annotate('client failure', what, { details: { lastLines } });
  }

  #annotate(...annotation: AnnotationArguments): void {
    ignoringFullDisk(() => this.#request.recorder.annotate(...annotation));
  }
}
