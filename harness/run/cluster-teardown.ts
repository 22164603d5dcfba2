import { escapeControls } from 'knossos-js/results';
import { LabrysError } from '../errors.ts';
import { isDiskFullError } from '../record/full-disk.ts';
import { firstError } from '../support/inspect-error.ts';
import type { Log } from '../record/run-log.ts';
import type { Cluster } from '../runtime.ts';
import { command } from '../support/hints.ts';
import { waitingFor } from '../support/waiting.ts';
import type { Print } from './store.ts';

/**
 * Removes the cluster after a run. The cluster stays up until the history has been checked, because the nodes' data may
 * be needed. Errors during removal are reported, but do not affect the verdict.
 */
export class ClusterTeardown implements AsyncDisposable {
  /** The cluster to remove. It is undefined if the run ended before the cluster was up. */
  cluster: Cluster | undefined;
  readonly #log: Log;
  readonly #print: Print;

  constructor(log: Log, print: Print) {
    this.#log = log;
    this.#print = print;
  }

  /** Whether Labrys has started the nodes itself, which is not the case for existing pods or the services of a Compose file. */
  get hasOwnNodes(): boolean {
    return this.cluster?.keepData !== undefined;
  }

  /** Kills all nodes, so that their data stays as it was when the last operation ended. */
  async killNodes(): Promise<void> {
    if (!this.cluster || !this.hasOwnNodes) return;
    await Promise.all(
      this.cluster.nodes.map((node) =>
        node.kill().catch((error: unknown) => {
          this.#log({ node: node.name, message: 'could not be killed', reason: reasonOf(error) });
        }),
      ),
    );
  }

  /**
   * Saves the nodes' data in the run's directory, and reports any errors.
   *
   * @param saveSimulated saves the data of a simulated cluster, which has already been shut down
   */
  async keepData(saveSimulated?: () => void): Promise<void> {
    using _saving = waitingFor('the nodes’ data to be saved');
    try {
      saveSimulated?.();
      const missing = (await this.cluster?.keepData?.()) ?? [];
      for (const line of missing) this.#report(line);
    } catch (error) {
      this.#report(`The nodes' data could not be saved: ${reasonOf(error)}`);
    }
  }

  async takeDown(): Promise<void> {
    const { cluster } = this;
    this.cluster = undefined;
    using _removing = waitingFor('the nodes to be removed');
    try {
      await cluster?.[Symbol.asyncDispose]();
    } catch (thrown) {
      const error = firstError(thrown);
      // Simulated nodes write their logs when the cluster is disposed, so a full disk can surface here.
      if (isDiskFullError(error))
        return this.#report('The nodes’ logs could not be written: the disk is full.');
      if (!(error instanceof LabrysError)) throw error;
      this.#report(`The cluster could not be removed: ${error.message}`);
      this.#report(`\`${command('clean')}\` removes what is left of it.`);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.takeDown();
  }

  #report(line: string): void {
    this.#log({ message: line });
    this.#print(escapeControls(line));
  }
}

const reasonOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
