import { NodeError } from '../../errors.ts';
import type { Log } from '../../record/run-log.ts';
import type { Node } from '../../runtime.ts';
import { exitDescription } from '../../support/last-output.ts';
import { OutputWatch, QUIET_SECONDS } from '../../support/output-watch.ts';
import type { Settings, System } from '../../system.ts';
import type { Time } from '../../time.ts';
import type { RuntimeTraits } from '../../traits.ts';
import { endingOf } from '../watch/node-ending.ts';
import { whyRefused } from './refused-connection.ts';
import { explain, withTimeout } from '../timeout.ts';

export interface Readiness {
  readonly system: System;
  readonly settings: Settings;
  readonly time: Time;
  readonly traits: RuntimeTraits;
  readonly log?: Log;
  /** Repairs a node before each readiness check. See {@link repairOf}. */
  readonly repair?: ((node: Node, signal: AbortSignal) => Promise<void>) | undefined;
  /** True if all nodes have already been ready at some point in this run. */
  readonly wereReady?: true;
  /**
   * Normally, a node's time limit for becoming ready is measured from now. If the node has already missed that limit
   * once, this function returns the time from which to measure it instead, in nanoseconds.
   */
  readonly waitingSince?: (node: string) => number | undefined;
  /** Called after each readiness check. If the node was not ready, `reason` says why, and `waitedMs` for how long. */
  readonly onAttempt?: (node: string, reason: string | undefined, waitedMs?: number) => void;
}

const retryMs = 50;
/**
 * The longest interval between readiness checks. A node that is slow to start is checked less often, because every
 * check costs it CPU time.
 */
const maxRetryMs = 500;
export const attemptTimeoutMs = 5000;
/** If more nodes than this start at once, they are assumed to compete for the CPU cores of one machine. */
const PARALLEL_STARTS = 10;
/** Returns how many times longer it may take to start this many nodes than to start a single node. */
export const startShare = (nodes: number): number => Math.max(1, nodes / PARALLEL_STARTS);
/** On a busy machine, the time limits for nodes are extended by up to this factor. */
export const MAX_SLOWDOWN = 4;
/** The machine counts as overloaded above this many processes per CPU core, because heartbeats then arrive late. */
const OVERLOAD = 16;
/** How often Labrys tells the user why nodes are still not ready. The first message also comes after this long. */
const reportMs = 15_000;
/**
 * If connections are still refused after this long, Labrys tells the user whether the node is listening on a different
 * address.
 */
const refusedMs = 5000;

/**
 * A node may fail to become ready in time while faults are being injected. After the faults have ended, it is given at
 * least this much additional time.
 */
const lastChanceMs = 10_000;

const slowdownOf = (time: Time): number => time.slowdown?.() ?? 1;

/** Extends a time limit while the machine is busy, so that a working system can still meet it. */
export const extendedWhileBusy = (limit: number, time: Time): number =>
  limit * Math.min(MAX_SLOWDOWN, slowdownOf(time));

/**
 * Returns whether the machine is so busy that a working system may miss even the limits of {@link extendedWhileBusy},
 * or never elect a leader.
 */
export const isOverloaded = (time: Time): boolean => slowdownOf(time) > OVERLOAD;

/**
 * Returns how long a node may take to become ready, in seconds. Compose services are given more time, because images
 * often create their database on first startup.
 */
export const readySeconds = (system: System, time: Time): number =>
  extendedWhileBusy(system.readySeconds ?? (system.compose ? 120 : 30), time);

/**
 * Wraps the system's `repair` function, if it has one, so that it never rejects. If consecutive calls make the same
 * repair or fail with the same error, only the first is reported.
 */
export function repairOf(
  { system, settings, time, log }: Readiness,
  note: (what: string, nodes: readonly string[]) => void,
): Readiness['repair'] {
  if (system.repair === undefined) return undefined;
  const latest = new Map<string, string | void>();
  const isNew = ({ name }: Node, outcome: string | void): boolean => {
    const before = latest.get(name);
    latest.set(name, outcome);
    return typeof outcome === 'string' && outcome !== before;
  };
  return async (node, signal) => {
    try {
      const done = await withTimeout(time, readySeconds(system, time) * 1000, signal, async (limit) =>
        system.repair?.(node, { settings, time, signal: limit }),
      );
      if (isNew(node, done)) note(`repair ${node.name}: ${String(done)}`, [node.name]);
    } catch (error) {
      if (!signal.aborted && isNew(node, explain(error)))
        log?.({ node: node.name, message: 'could not be repaired', error: explain(error) });
    }
  };
}

/**
 * Polls the system until the node is ready. Rejects with a {@link NodeError} if the node's process exits or its
 * {@link readySeconds} run out. If the system does not set `readySeconds`, it also rejects once the node has printed
 * nothing new for a minute.
 *
 * @param share the factor by which the time limits are extended when many nodes start at once
 * @param onWait called with the reason after every failed attempt
 * @param pause waits between two attempts, given the usual interval in milliseconds
 */
export async function untilReady(
  { system, settings, time, traits, repair, onAttempt, waitingSince, wereReady, log }: Readiness,
  node: Node,
  signal: AbortSignal,
  share = 1,
  onWait: (reason: string, error: unknown) => void = () => {},
  pause = (ms: number): Promise<void> => time.sleep(ms, signal),
): Promise<void> {
  const since = waitingSince?.(node.name);
  const start = since ?? time.now();
  const earliestEnd = since === undefined ? 0 : time.now() + lastChanceMs * 1e6;
  const output = new OutputWatch(() => node.lastLines(20));
  const waitedMs = (): number => (time.now() - start) / 1e6;
  const notReady = (reason: string, cause: unknown, hint = '', lastLines = node.lastLines(20)): NodeError =>
    new NodeError(node.name, reason, {
      lastLines,
      hint: `${hint}See nodes/${node.name}/ in the run's directory.`,
      cause,
    });
  let earlier: unknown;
  for (;;) {
    if (repair) await repair(node, signal);
    const isStuck =
      system.readySeconds === undefined && output.quietSeconds(waitedMs()) >= share * QUIET_SECONDS;
    const limitMs = Math.max(
      isStuck ? waitedMs() : share * readySeconds(system, time) * 1000,
      (earliestEnd - start) / 1e6,
    );
    const remainingMs = Math.max(1, limitMs - waitedMs());
    try {
      await withTimeout(time, Math.min(attemptTimeoutMs, remainingMs), signal, (attempt) =>
        system.ready(node, { settings, time, signal: attempt }),
      );
      return onAttempt?.(node.name, undefined);
    } catch (latest) {
      signal.throwIfAborted();
      // If the time limit cut the last attempt short, the error from the previous attempt is more informative.
      const isOver = waitedMs() >= limitMs;
      const error = remainingMs < attemptTimeoutMs && isOver ? (earlier ?? latest) : latest;
      earlier = latest;
      if (error instanceof ReferenceError)
        throw notReady(`the system’s \`ready\` failed: ${explain(error)}`, error);
      // A node that is down will never become ready, whereas a node that was paused or isolated still might.
      if ((await node.state()) === 'dead') {
        const { exitStatus, lastLines } = await endingOf(node, { time, traits });
        const reason = `its process terminated${exitDescription(exitStatus)} before it was ready (${explain(error)})`;
        throw notReady(reason, error, '', lastLines);
      }
      if (isOver) {
        const seconds = Number((limitMs / 1000).toPrecision(3));
        // Do not diagnose a refused connection if the node has been ready before, because its ports must then be
        // configured correctly.
        const refused = wereReady ? undefined : await whyRefused(system, node, error);
        const busy = busyLine(time) && `${busyLine(time)} Try again when it is less busy.`;
        const hint = [
          refused?.advice,
          isStuck ? '' : busy,
          remedyFor(system, wereReady || refused?.namesSettings),
        ]
          .filter(Boolean)
          .join(' ');
        throw notReady(`did not become ready within ${seconds} s: ${explain(error)}`, error, `${hint} `);
      }
      if (!traits.hasVirtualTime) {
        const lines = output.report(
          waitedMs(),
          `${node.name} is not ready after ${Math.round(waitedMs() / 1000)} s`,
        );
        // Show the node's output only if few nodes are starting, because the output of many nodes would bury everything
        // else. Do not show it again when waiting for the same node a second time.
        if (share === 1 && since === undefined) for (const progress of lines) log?.({ progress });
      }
      onAttempt?.(node.name, explain(error), waitedMs());
      onWait(explain(error), error);
    }
    const backoff = isFirstRealStart({ wereReady, traits }) ? 1 / 4 : 1 / 20;
    await pause(Math.min(maxRetryMs, Math.max(retryMs, backoff * waitedMs())));
  }
}

/** At the first start of real nodes, no fault or client is waiting for any one node, so they are checked less often. */
const isFirstRealStart = ({ wereReady, traits }: Pick<Readiness, 'wereReady' | 'traits'>): boolean =>
  !wereReady && !traits.hasVirtualTime;

/**
 * Returns a hint about the settings that can help if a node does not become ready. Unless `isSettled` is true, the hint
 * also explains how to choose the services that clients connect to.
 */
function remedyFor({ compose }: System, isSettled = false): string {
  if (compose === undefined) return "If it needs longer, raise the system's readySeconds.";
  const choice = isSettled
    ? ''
    : ' If the client should not connect to this service, name the services that it should connect to, as in --option clients=a,b.';
  return `If it needs longer, add --option readySeconds=600.${choice}`;
}

/**
 * Waits until all nodes are ready, and rejects as soon as one of them fails. Large clusters are given more time: with
 * 100 nodes, the timeout is ten times as long.
 */
export async function untilAllReady(
  readiness: Readiness,
  nodes: readonly Node[],
  signal: AbortSignal,
): Promise<void> {
  const waiting = new AbortController();
  const stop = (): void => waiting.abort(signal.reason);
  if (signal.aborted) stop();
  signal.addEventListener('abort', stop, { once: true });
  const { system, time, log } = readiness;
  const start = time.now();
  let reportAtMs = reportMs;
  const reasons = new Map<string, string>();
  let askWhyAtMs = refusedMs;
  const onWait = (node: Node, error: unknown): void => {
    const waitedMs = (time.now() - start) / 1e6;
    if (waitedMs >= askWhyAtMs) {
      askWhyAtMs = Infinity;
      void whyRefused(system, node, error, Object.values(system.ports)).then((refused) => {
        if (refused === undefined) askWhyAtMs = waitedMs + refusedMs;
        else if (!waiting.signal.aborted) log?.({ progress: refused.advice });
      });
    }
    if (waitedMs < reportAtMs) return;
    reportAtMs = waitedMs + reportMs;
    log?.({ progress: `${waitingLine(waitedMs / 1000, reasons)} ${busyLine(time)}`.trim() });
  };
  // The wait cannot end before the first of the remaining nodes is ready. Until then, the others are checked only so
  // often that their failures are noticed.
  const turns = new Map(nodes.map((node) => [node, Promise.withResolvers<void>()]));
  const pause = async (node: Node, ms: number): Promise<void> => {
    if (!isFirstRealStart(readiness) || turns.keys().next().value === node)
      return await time.sleep(ms, waiting.signal);
    await Promise.race([time.sleep(maxRetryMs, waiting.signal), turns.get(node)?.promise]);
  };
  try {
    const share = startShare(nodes.length);
    await Promise.all(
      nodes.map(async (node) => {
        const onFailure = (reason: string, error: unknown): void => {
          reasons.set(node.name, reason);
          onWait(node, error);
        };
        await untilReady(readiness, node, waiting.signal, share, onFailure, (ms) => pause(node, ms));
        reasons.delete(node.name);
        turns.delete(node);
        turns.values().next().value?.resolve();
      }),
    );
  } finally {
    signal.removeEventListener('abort', stop);
    waiting.abort(new Error('no longer waiting'));
  }
}

/** Returns a progress message that lists the nodes that are not ready, and gives the reason for the first one. */
function waitingLine(seconds: number, reasons: ReadonlyMap<string, string>): string {
  const [first = '', ...others] = reasons.keys();
  const all = others.length > 1 ? `${first} and ${others.length} others` : [first, ...others].join(' and ');
  return `Still waiting for ${all} after ${Math.round(seconds)} s. ${first}: ${reasons.get(first)}.`;
}

/** Returns a sentence that says how busy this machine is, or an empty string if it is not busy. */
function busyLine(time: Time): string {
  const slowdown = Math.round(slowdownOf(time));
  return slowdown < 2 ? '' : `This machine is busy: ${slowdown} processes share each CPU core.`;
}

/**
 * Brings the cluster back after the faults. Resumes paused nodes, starts nodes that are down, and waits until all nodes
 * are ready.
 *
 * @param note records each of these actions in the history
 * @param onceStarted is awaited when all nodes have been started, although they may not be ready yet
 */
export async function recover(
  readiness: Readiness,
  nodes: readonly Node[],
  signal: AbortSignal,
  log: (line: Readonly<Record<string, unknown>>) => void,
  note: (what: string, nodes: readonly string[]) => void,
  onceStarted?: () => Promise<void> | undefined,
): Promise<void> {
  for (let attempts = 3; ; attempts--) {
    for (const node of nodes) {
      const state = await node.state();
      if (state === 'running') continue;
      log({ node: node.name, message: `is ${state} after all faults were healed; starting it` });
      if (state === 'dead' && !readiness.traits.hasVirtualTime)
        log({ progress: `${node.name} has exited, so it is being restarted for the final operations.` });
      note(`${state === 'paused' ? 'resume' : 'start'} ${node.name}, which is ${state}`, [node.name]);
      await (state === 'paused' ? node.resume() : node.start());
    }
    await onceStarted?.();
    try {
      return await untilAllReady(readiness, nodes, signal);
    } catch (error) {
      const states = await Promise.all(nodes.map((node) => node.state()));
      // Retry only if a node has died. A node that is running but not ready has already had enough time.
      if (signal.aborted || attempts <= 1 || !states.includes('dead')) throw error;
    }
  }
}
