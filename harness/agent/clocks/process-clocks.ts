import { setTimeout as sleep } from 'node:timers/promises';
import type { ClockName, ClockReading, NodeClock, Skew } from '../../runtime.ts';
import type { Agent } from '../agent.ts';
import { openMemory, ProcessGone } from './memory.ts';
import { readClocks } from './read-clocks.ts';
import { SkewedProcess } from './skewed-process.ts';
import { clockAt, nextSegment, stepsBack, isCorrect, type Segment, correctSegment } from './segments.ts';

/**
 * How often to check a node for new processes. The checks are frequent just after the node starts, and slower later.
 */
const afterStart = { everyMs: 3, times: 60 };
const laterEveryMs = 100;
/** How often to look at a node's threads before concluding that none of them waits for a monotonic deadline. */
const deadlineSearch = { everyMs: 10, times: 10 };

/**
 * Skews the clocks of a node by skewing the clocks of all its processes. A forked process inherits its parent's skew
 * immediately. After an execve or a restart of the node, however, the new program sees the correct time for a few
 * milliseconds, until this class discovers it.
 *
 * The kernel compares the deadlines that a process passes to it with the correct time. While a clock is ahead, this
 * class therefore ends the waits whose deadlines have passed on that clock. See `deadlines.pl`.
 */
export class ProcessClocks implements NodeClock {
  readonly #agent: Agent;
  readonly #list: () => Promise<readonly number[]>;
  readonly #log: (line: Readonly<Record<string, unknown>>) => void;
  readonly #surviveHarness: boolean;
  readonly #skewed = new Map<number, SkewedProcess>();
  readonly #segments: Record<ClockName, Segment> = { wall: correctSegment, monotonic: correctSegment };
  #queue: Promise<unknown> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;
  /** The name of a program of this node that has been seen waiting for a deadline on the monotonic clock. */
  #monotonicWaiter: string | undefined;

  /**
   * @param list Returns the IDs of the node's processes on the agent's machine.
   * @param surviveHarness Whether the processes outlive the harness. If so, the agent corrects their clocks before the
   * agent itself exits.
   */
  constructor(
    agent: Agent,
    list: () => Promise<readonly number[]>,
    log: (line: Readonly<Record<string, unknown>>) => void,
    surviveHarness = false,
  ) {
    this.#agent = agent;
    this.#list = list;
    this.#log = log;
    this.#surviveHarness = surviveHarness;
  }

  set(clock: ClockName, skew: Skew): Promise<void> {
    return this.exclusively(async () => {
      const unreached = await this.#skewNewProcesses();
      const failures = await this.#change(clock, skew);
      // A process whose clocks could not be skewed does not keep the node's clocks from being corrected.
      failures.push(...(this.#isCorrect ? await this.#restore() : unreached));
      if (!this.#isCorrect) this.#watchForNewProcesses(1);
      if (failures.length > 0) throw new Error(failures.join('; '));
    });
  }

  async whyNotSkewed(clock: ClockName): Promise<string | undefined> {
    // A wait for a time of day ends early or late whenever the wall clock is set, so programs must tolerate that.
    if (clock === 'wall') return undefined;
    for (let look = 0; look < deadlineSearch.times && this.#monotonicWaiter === undefined; look++) {
      if (look > 0) await sleep(deadlineSearch.everyMs);
      [this.#monotonicWaiter] = await this.#agent.request('find-monotonic-deadline', ...(await this.#list()));
    }
    return (
      this.#monotonicWaiter &&
      `${this.#monotonicWaiter} passes deadlines on the monotonic clock to the kernel, whose own clock cannot be skewed, so its timed waits would have the wrong length`
    );
  }

  async read(): Promise<readonly ClockReading[]> {
    const readings = await Promise.all((await this.#list()).map((pid) => this.#read(pid, 3)));
    return readings.filter((reading) => reading !== undefined);
  }

  /**
   * Runs `act` while no clock is being changed. Changing a clock stops and resumes the node's processes, which would
   * interfere with `act`.
   */
  exclusively<T>(act: () => Promise<T>): Promise<T> {
    const next = this.#queue.then(act);
    this.#queue = next.catch(() => {});
    return next;
  }

  /** Must be called after the node has started, so that any current skew is applied to its new processes. */
  started(): void {
    if (!this.#isCorrect) this.#watchForNewProcesses(afterStart.times);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    await this.#queue;
    // If the processes outlive the harness, keep their memory handles open, so that the agent can correct their clocks
    // before it exits.
    if (!this.#surviveHarness) this.#close();
  }

  /**
   * Applies a new skew to the given clock in every process. A wall clock is allowed to jump, but a monotonic clock must
   * never go backward. All processes are therefore halted for about a millisecond before a monotonic clock slows down.
   * Otherwise, a process would run at the old rate until it received the new skew, and then see its clock step back.
   */
  async #change(clock: ClockName, skew: Skew): Promise<string[]> {
    const before = this.#segments[clock];
    // Returns the kernel's unskewed time on the agent's machine, in nanoseconds.
    const now = async (): Promise<bigint> =>
      BigInt((await this.#agent.request('times'))[clock === 'wall' ? 0 : 1] ?? 0);
    const at = await now();
    const slowsDown = clock === 'monotonic' && stepsBack(before, nextSegment(before, skew, at), at);
    const resumeAll: (() => Promise<void>)[] = [];
    const failures: string[] = [];
    try {
      if (slowsDown)
        failures.push(
          ...(await this.#forEachProcess(async (process) => void resumeAll.push(await process.halt()))),
        );
      const segment = nextSegment(before, skew, await now());
      failures.push(...(await this.#forEachProcess((process) => process.setSegment(clock, segment))));
      this.#segments[clock] = segment;
    } finally {
      for (const resume of resumeAll) await resume();
    }
    return failures;
  }

  /**
   * Reads the clocks of one process. The read is retried if the process calls execve in the middle of it, which is
   * likely for a process that has only just started.
   */
  async #read(pid: number, tries: number): Promise<ClockReading | undefined> {
    try {
      const memory = await openMemory(this.#agent, pid, this.#surviveHarness);
      return await readClocks(this.#agent, pid, memory).finally(() => memory.close());
    } catch (error) {
      if (!(error instanceof ProcessGone)) throw error;
      return tries > 1 ? await this.#read(pid, tries - 1) : undefined;
    }
  }

  get #isCorrect(): boolean {
    return isCorrect(this.#segments.wall) && isCorrect(this.#segments.monotonic);
  }

  /** Checks periodically for new processes. The first `quickRounds` checks use a shorter interval. */
  #watchForNewProcesses(quickRounds: number): void {
    clearTimeout(this.#timer);
    const check = async (): Promise<void> => {
      await this.exclusively(async () => {
        for (const message of await this.#skewNewProcesses())
          this.#log({ message: 'could not skew the clock', reason: message });
        await this.#endOverdueWaits();
      }).catch((error: unknown) => this.#log({ message: 'could not skew the clock', reason: String(error) }));
      if (!this.#isCorrect && this.#timer !== undefined) this.#watchForNewProcesses(quickRounds - 1);
    };
    this.#timer = setTimeout(() => void check(), quickRounds > 0 ? afterStart.everyMs : laterEveryMs);
    this.#timer.unref();
  }

  async #endOverdueWaits(): Promise<void> {
    const times = await this.#agent.request('times');
    const offsets = (['wall', 'monotonic'] as const).map((clock, i) => {
      const now = BigInt(times[i] ?? 0);
      return clockAt(this.#segments[clock], now) - now;
    });
    if (offsets.every((offset) => offset <= 0n)) return;
    const pids = this.#skewed.keys();
    const [waiter] = await this.#agent.request('end-overdue-waits', ...offsets.map(String), ...pids);
    this.#monotonicWaiter ??= waiter;
  }

  /** Skews the clocks of the processes that are not yet skewed. Returns one error message for each failure. */
  async #skewNewProcesses(): Promise<string[]> {
    const failures: string[] = [];
    const alive = await this.#list();
    for (const pid of this.#skewed.keys()) if (!alive.includes(pid)) this.#forget(pid);
    await this.#forEachProcess((process) => process.check());
    for (const pid of alive.filter((pid) => !this.#skewed.has(pid))) {
      try {
        const process = await SkewedProcess.open(await openMemory(this.#agent, pid, this.#surviveHarness));
        this.#skewed.set(pid, process);
        await process.hook();
        for (const clock of ['wall', 'monotonic'] as const)
          await process.setSegment(clock, this.#segments[clock]);
      } catch (error) {
        this.#forget(pid);
        if (!(error instanceof ProcessGone)) failures.push(`process ${pid}: ${messageOf(error)}`);
      }
    }
    return failures;
  }

  /**
   * Calls `act` for every skewed process, ignoring processes that have exited. Returns an error message for each
   * failure.
   */
  async #forEachProcess(act: (process: SkewedProcess) => Promise<void>): Promise<string[]> {
    const failures: string[] = [];
    for (const [pid, process] of this.#skewed) {
      try {
        await act(process);
      } catch (error) {
        if (error instanceof ProcessGone) this.#forget(pid);
        else failures.push(`process ${pid}: ${messageOf(error)}`);
      }
    }
    return failures;
  }

  /** Unhooks the time functions in every process. This is called once all clocks are correct again. */
  async #restore(): Promise<string[]> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const failures = await this.#forEachProcess((process) => process.unhook());
    this.#close();
    return failures;
  }

  #close(): void {
    for (const pid of this.#skewed.keys()) this.#forget(pid);
  }

  #forget(pid: number): void {
    this.#skewed.get(pid)?.close();
    this.#skewed.delete(pid);
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
