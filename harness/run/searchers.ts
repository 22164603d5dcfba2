/** The processes that simulate tests beside this one, for a swarm or a night. */
import { availableParallelism } from 'node:os';
import type { Test } from '../plan/command-line.ts';
import { Child } from './child.ts';
import type { Tried } from './try-one.ts';
import type { ThreadPolicy } from './thread-policy.ts';

/** The memory that a simulated test needs, with its check. */
const TEST_BYTES = 2 ** 30;

/** How many simulated tests this machine can run at once. Node takes the limits of a container into account for both processors and memory. */
export const simulationsAtOnce = (): number =>
  Math.max(1, Math.min(availableParallelism(), Math.floor(process.availableMemory() / TEST_BYTES)));

/** A process that runs single tests of a swarm, one after another. */
export class SwarmHelper implements AsyncDisposable {
  readonly #child = new Child({ runtime: 'sim' });
  readonly #threads: ThreadPolicy;
  readonly #finishesTests: boolean;
  #last: Promise<unknown> = Promise.resolve();

  /**
   * @param threads the policy of this process. If either process finds that threads cannot be reused, the other one learns it.
   * @param finishesTests whether disposing waits for the tests that are under way, because they have temporary files to remove
   */
  constructor(threads: ThreadPolicy, finishesTests: boolean) {
    this.#threads = threads;
    this.#finishesTests = finishesTests;
  }

  async tryTest(test: Test): Promise<Tried> {
    const reply = this.#child.call.tryTest({ ...test, isDistrusted: this.#threads.isDistrusted });
    this.#last = reply.catch(() => {});
    const { tried, isDistrusted } = await reply;
    if (isDistrusted) this.#threads.distrust();
    return tried;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#finishesTests) await this.#last;
    await this.#child[Symbol.asyncDispose]();
  }
}
