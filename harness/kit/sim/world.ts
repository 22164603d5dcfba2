import { isMistake } from '../../support/inspect-error.ts';
import type { Random } from '../../random.ts';
import { CLIENTS } from '../../runtime.ts';
import { copyJson } from '../copy-json.ts';
import {
  NotApplied,
  Unreachable,
  type Key,
  type MakeNode,
  type Messages,
  type ProtocolSession,
  type Status,
} from '../kit.ts';
import { clientMethod } from '../method.ts';
import { ReportLog } from '../report-log.ts';
import { hostOf, type SimCluster } from './host.ts';
import { SimulatedNetwork } from '../../simulation/network.ts';
import { SimulatedMachine } from './machine.ts';
import type { SimulatedMessageLog } from './message-log.ts';
import { RealTimeRules } from './real-time-rules.ts';
import { ConnectionRefused, request } from './request.ts';
import type { SimContext } from './context.ts';
import type { Timeline } from '../../simulation/timeline.ts';
import type { NetworkConditions } from '../../simulation/conditions.ts';
import { CarriedSession } from '../carried-session.ts';

/** The interval at which a client's connection retransmits while its link is blocked. */
const RETRY_MS = 25;
/**
 * How long the simulation waits before it adds a listener to a request's abort signal. Creating the signal costs as
 * much as sending a message, and most requests finish before the signal is needed.
 */
const WATCH_SIGNAL_MS = 250;
/** At least this many of each node's latest log lines are kept in memory. */
const KEPT_LINES = 5000;

/** One line of a simulated node's log. `at` is the virtual time, in ms. */
export interface SimulatedLogLine {
  readonly at: number;
  readonly line: object;
}

type Abortable = { readonly signal: AbortSignal };
type ClientLink = Readonly<Record<'from' | 'to', string>>;

/**
 * Returns the label for an error that a client received, such as `connection refused`. The report shows the response
 * under this label.
 */
const nameOf = (error: Error): string =>
  error instanceof ConnectionRefused
    ? 'connection refused'
    : error instanceof NotApplied
      ? 'refusal'
      : 'error';

export interface KitWorldOptions {
  readonly timeline: Timeline;
  readonly seed: number;
  readonly nodes: readonly string[];
  readonly make: MakeNode<Messages, Messages>;
  /** Overrides for the network conditions that the seed would otherwise choose. */
  readonly conditions?: Partial<NetworkConditions>;
}

/** A simulated cluster whose machines run nodes built on the protocol kit. */
export class World extends SimulatedNetwork implements SimContext, SimCluster {
  readonly machines: ReadonlyMap<string, SimulatedMachine>;
  /** The latest log lines of each node. */
  readonly nodeLogs: ReadonlyMap<string, SimulatedLogLine[]>;
  /** Receives older log lines when they are removed from {@link nodeLogs}. */
  onOldLines: ((id: string, lines: readonly SimulatedLogLine[]) => void) | undefined;
  /** The record of all messages. It is absent if no report will be written. */
  messageLog: SimulatedMessageLog | undefined;
  onActivity: SimContext['onActivity'];
  readonly realTimeRules: RealTimeRules = new RealTimeRules();
  readonly #reports: ReadonlyMap<string, ReportLog>;
  /** The listeners that are called whenever a node's role changes. */
  readonly roleWatchers: Set<(id: string, status: Status) => void> = new Set();
  readonly #clientRandom: Random;

  constructor({ timeline, seed, nodes, make, conditions }: KitWorldOptions) {
    super(timeline, seed, conditions);
    this.#clientRandom = this.random.fork('clients');
    this.nodeLogs = new Map(nodes.map((id) => [id, []]));
    this.#reports = new Map(nodes.map((id) => [id, new ReportLog(id, () => timeline.now)]));
    this.machines = new Map(
      nodes.map((id) => [id, new SimulatedMachine(this, id, (machine) => make(hostOf(machine, this)))]),
    );
  }

  withCause(callback: () => void): () => void {
    const { cause } = this.timeline;
    return () => {
      this.timeline.cause = cause;
      callback();
    };
  }

  machine(id: string): SimulatedMachine {
    const machine = this.machines.get(id);
    if (!machine) throw new RangeError(`there is no node ${id}`);
    return machine;
  }

  /**
   * Sends a client's request to a node. `f` is normally the name of an operation, or `status`. Two other names are
   * special: `failpoint` arms a failpoint, and `reports` returns the node's reports about itself. The promise rejects
   * in the same cases as a request over a socket. If `client` is a process number, the request and its response are
   * recorded.
   */
  ask(
    node: string,
    f: string,
    key: Key,
    value: unknown,
    call?: Abortable & { readonly session?: ProtocolSession },
    client = -1,
  ): Promise<unknown> {
    const machine = this.machine(node);
    // The requests `failpoint` and `reports` are handled by the simulation, and are not sent to the node.
    if (f === 'failpoint') return Promise.resolve(void (machine.failpoint = value as string));
    if (f === 'reports') return Promise.resolve(this.reportsOf(node).collect(value as string));
    const argument = copyJson(value) ?? null;
    const session = new CarriedSession(copyJson(call?.session?.token));
    return new Promise((resolve, reject) => {
      let signal: AbortSignal | undefined;
      const onAbort = (): void => reject(signal?.reason as Error);
      const watch = this.after(WATCH_SIGNAL_MS, () => {
        signal = call?.signal;
        if (signal?.aborted) onAbort();
        else signal?.addEventListener('abort', onAbort);
      });
      const asked =
        client < 0 ? undefined : this.messageLog?.sent(CLIENTS, node, 'request', null, { client });
      const reply = (name: string, settle: () => void): void => {
        const answer =
          asked && this.messageLog?.sent(node, CLIENTS, name, null, { client, replyTo: asked.id });
        this.#deliverOnClientLink({ from: node, to: CLIENTS }, call, () => {
          answer?.arrived();
          watch.cancel();
          signal?.removeEventListener('abort', onAbort);
          settle();
        });
      };
      this.#deliverOnClientLink({ from: CLIENTS, to: node }, call, () => {
        asked?.arrived();
        request(
          machine,
          (target) => {
            if (f === 'status') return { id: node, methods: Object.keys(target.client), ...machine.status };
            const method = clientMethod(target, f);
            if (!method) throw new NotApplied(`no operation ${f}`);
            machine.handles = 'request';
            return method(argument, key, session);
          },
          (output) => {
            if (client >= 0) this.onActivity?.('answer', `${f} after ${machine.handles}`, node);
            const token = copyJson(session.token);
            reply('answer', () => {
              if (call?.session && session.isTokenLost) call.session.token = undefined;
              if (call?.session) call.session.token = token;
              resolve(output);
            });
          },
          (error) => reply(nameOf(error), () => reject(error)),
          client >= 0,
        );
      });
    });
  }

  /**
   * Delivers a message between a client and a node. While the link is blocked, the message is retransmitted until the
   * client gives up.
   */
  #deliverOnClientLink({ from, to }: ClientLink, call: Abortable | undefined, deliver: () => void): void {
    const link = this.link(from, to);
    const outcome = link.path.transmit(this.now, 0);
    let lost = outcome.lost || outcome.corrupted;
    const arrive = (): void => {
      if (link.carries && !lost) return deliver();
      lost = false;
      if (call?.signal.aborted !== true) this.after(RETRY_MS, arrive);
    };
    this.after(this.#clientDelay() + outcome.delayMs, arrive);
  }

  roleChanged(id: string, status: Status): void {
    for (const watch of this.roleWatchers) watch(id, status);
  }

  logLine(id: string, line: object): void {
    const lines = this.nodeLogs.get(id) ?? [];
    if (lines.push({ at: this.now, line }) < 2 * KEPT_LINES) return;
    const old = lines.splice(0, KEPT_LINES);
    this.onOldLines?.(id, old);
  }

  reportsOf(id: string): ReportLog {
    return this.#reports.get(id) as ReportLog;
  }

  nodeThrew(id: string, error: unknown, uncaught = false): void {
    if (!uncaught && (error instanceof NotApplied || error instanceof Unreachable)) return;
    // Report the error to the harness only if it is a programming error. Any other error just means that the outcome of
    // the request is unknown, and an uncaught one is reported as a crash.
    if (!uncaught && isMistake(error)) this.reportsOf(id).error(error);
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.logLine(id, { node: id, error: text });
  }

  #clientDelay(): number {
    return 0.2 + this.#clientRandom.fraction();
  }
}
