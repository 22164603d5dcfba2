/**
 * Runs several tests on real nodes at once. One of them runs in this process, and each of the others in a {@link Child},
 * so that neither the state of the user's modules nor the time for a report affects another test.
 */
import { cpus, loadavg } from 'node:os';
import { waitingFor } from '../support/waiting.ts';
import { Child } from './child.ts';
import type { EngineOptions, Observer } from './run-test.ts';
import { ExpectedUse, hasRoom, measureBusyProcessors, type Place } from './side-by-side.ts';
import { runPart, type FinishedPart, type PartRequest } from './swarm-part.ts';

/** If this many tests in a row cannot run, the others would probably fail in the same way. */
export const MOST_UNSTARTED = 3;

/** At most this many children are started before they are needed. */
const MOST_SPARE = 2;

type Signals = Required<NonNullable<EngineOptions['interrupts']>>;

interface RunningTest {
  readonly request: PartRequest;
  readonly place: Place;
  /** The child that runs the test, or undefined if this process does. */
  readonly child: Child | undefined;
  /** The wait for the load to begin. What the test uses can be measured only after that. */
  readonly starting: DisposableStack;
  /** True if the test has found a violation, and is stopping because of it. */
  isStopping?: boolean;
  /** True if the test has finished its load, and is healing its faults or making its final checks. */
  isEnding?: boolean;
  /** True if another test has run at the same time. */
  ranBesideOthers?: boolean;
  ended: Promise<void>;
}

export class ConcurrentTests implements AsyncDisposable {
  readonly #processors: number;
  readonly #runsHere: boolean;
  readonly #observer: Observer;
  readonly #signals: Signals;
  /** The running tests, oldest first. */
  readonly #running: RunningTest[] = [];
  /** The children are reused, because a new process takes more than a second to load. */
  readonly #children: Child[] = [];
  readonly #freeBytes = process.availableMemory();
  readonly #failed = new AbortController();
  readonly #expectedUse: ExpectedUse;
  #latestStartMs = 0;

  /**
   * @param observer It receives the progress of the oldest running test, and everything else from all tests.
   * @param where With `children`, no test runs in this process, which therefore needs no namespaces.
   */
  constructor(processors: number, observer: Observer, signals: Signals, where?: 'children') {
    this.#runsHere = where === undefined;
    this.#processors = processors;
    this.#expectedUse = new ExpectedUse(processors);
    this.#observer = observer;
    const discard = AbortSignal.any([signals.discard, this.#failed.signal]);
    this.#signals = { ...signals, discard };
    discard.addEventListener('abort', () => {
      for (const { child } of this.#running) child?.call.discardPart().catch(() => {});
    });
  }

  /** Resolves when a test can start. Rejects if a test has thrown an error, after the others have been discarded. */
  async untilRoom(place: Place): Promise<void> {
    while (this.#running.length > 0) {
      const anyEnded = Promise.race(this.#running.map(({ ended }) => ended));
      const { stop, discard } = this.#signals;
      // A violation may end the swarm, so no test starts until it has been reported.
      if (
        !place ||
        place.reserves > this.#processors ||
        this.#running.some((one) => !one.place || one.isStopping) ||
        stop.aborted ||
        discard.aborted
      ) {
        await anyEnded;
        continue;
      }
      if (this.#hasRoom(place.reserves)) break;
      // A test that is starting uses either much more or much less than it will later.
      const isTypical = this.#starting === 0;
      const busyProcessors = await Promise.race([measureBusyProcessors(), anyEnded]);
      if (busyProcessors === undefined) continue;
      if (isTypical) this.#expectedUse.add(busyProcessors, this.#running.length, this.#ending);
      else if (place.reserves === 0 && this.#processors - busyProcessors >= 0.5) this.#addSpareChild();
    }
    if (this.#running.length === 0) this.#expectedUse.clear();
    this.#failed.signal.throwIfAborted();
  }

  /** Lets a child load while a cluster is starting, which leaves the cores idle during its first election. */
  #addSpareChild(): void {
    const test = this.#running.find(({ starting }) => !starting.disposed);
    const spare = this.#children.length - this.#running.filter(({ child }) => child).length;
    if (test && spare < MOST_SPARE && !this.#signals.stop.aborted) this.#newChild(test.request);
  }

  get #starting(): number {
    return this.#running.filter(({ starting }) => !starting.disposed).length;
  }

  get #ending(): number {
    return this.#running.filter(({ isEnding }) => isEnding).length;
  }

  #hasRoom(reserves: number): boolean {
    const freeBytes = process.availableMemory();
    const usage = {
      reserved: this.#running.map(({ place }) => place?.reserves ?? Infinity),
      starting: this.#starting,
      startMs: this.#latestStartMs,
      processorsPerTest: this.#expectedUse.perTest(this.#running.length, this.#ending),
      measuredTests: this.#expectedUse.measuredTests,
      loadPerProcessor: (loadavg()[0] ?? 0) / cpus().length,
      freeBytes,
      usedBytes: this.#freeBytes - freeBytes,
    };
    return hasRoom(this.#processors, usage, reserves);
  }

  /** Starts a test. `onEnd` is told whether another test ran beside it, and is not called if the test is discarded. */
  start(
    request: PartRequest,
    place: Place,
    onEnd: (part: FinishedPart, ranBesideOthers: boolean) => void,
  ): void {
    const isFree = (lane: Child | undefined): boolean => this.#running.every(({ child }) => child !== lane);
    const child =
      this.#runsHere && isFree(undefined)
        ? undefined
        : (this.#children.find((one) => isFree(one) && !one.call.$closed) ?? this.#newChild(request));
    const starting = new DisposableStack();
    starting.adopt(performance.now(), (began) => (this.#latestStartMs = performance.now() - began));
    if (child) starting.use(waitingFor('the next test to start'));
    const test: RunningTest = { request, place, child, starting, ended: Promise.resolve() };
    if (this.#running.push(test) > 1) for (const one of this.#running) one.ranBesideOthers = true;
    const observer = { ...this.#observer, update: this.#updateOf(undefined) };
    test.ended = (child ? child.call.runPart(request) : runPart(request, observer, this.#signals))
      .then(
        (part) => onEnd(part, test.ranBesideOthers === true),
        (error: unknown) => {
          // A child that is interrupted while it is loading exits at once.
          if (!this.#signals.discard.aborted && !(child && this.#signals.stop.aborted)) throw error;
        },
      )
      .catch((error: unknown) => this.#failed.abort(error))
      .finally(() => {
        starting.dispose();
        this.#running.splice(this.#running.indexOf(test), 1);
      });
  }

  #newChild({ options: { runtime } }: PartRequest): Child {
    const { print, onVerdict } = this.#observer;
    const child: Child = new Child({
      runtime,
      interrupts: this.#signals,
      showsOutput: true,
      print,
      update: (now) => this.#updateOf(child)(now),
      onVerdict,
    });
    this.#children.push(child);
    return child;
  }

  #updateOf(lane: Child | undefined): NonNullable<Observer['update']> {
    return (now) => {
      const test = this.#running.find(({ child }) => child === lane);
      test?.starting.dispose();
      if (test) test.isEnding = now.stage !== 'main';
      if (test && now.isStopping) test.isStopping = true;
      if (test === this.#running[0]) this.#observer.update?.(now);
    };
  }

  /** Discards the tests that are still running, and ends the children. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#failed.abort(new Error('the swarm has ended'));
    await Promise.all(this.#running.map(({ ended }) => ended));
    await Promise.all(this.#children.map((child) => child[Symbol.asyncDispose]()));
  }
}
