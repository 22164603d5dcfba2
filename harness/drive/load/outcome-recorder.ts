import type { Outcome } from 'knossos-js';
import { LabrysError } from '../../errors.ts';
import type { Recorder } from '../../record/recorder.ts';
import type { Operation } from './operation.ts';
import type { Sessions } from './sessions.ts';
import { messageOf } from '../timeout.ts';

export interface OutcomeCounts {
  readonly invoked: number;
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
  /**
   * The number of operations whose outcome became known only after their deadline. They are also counted in `ok` or
   * `failed`.
   */
  readonly late: number;
}

const COUNT_OF = { ok: 'ok', fail: 'failed', info: 'unknown' } as const;

/**
 * Thrown when a client returns a value that cannot be stored in the history. The outcome of the operation then has to
 * remain unknown.
 */
export class UnrecordableOutput extends Error {
  constructor(cause: unknown) {
    super(`the client returned a value that is not JSON: ${messageOf(cause)}`, { cause });
  }
}

/**
 * Returns the outcome to record for an operation that received no response. A read counts as failed, because it makes
 * no difference whether it took place.
 */
export const outcomeWithoutAnswer = ({ isRead }: Operation): Outcome => (isRead ? 'fail' : 'info');

/**
 * Writes the invocations and outcomes of operations to the history, and counts them. All methods throw if the history
 * cannot be written. If an output cannot be represented as JSON, the methods that record outcomes throw an
 * {@link UnrecordableOutput} and record nothing.
 */
export class OutcomeRecorder {
  readonly #recorder: Recorder;
  readonly #sessions: Sessions | undefined;
  readonly #counts = { invoked: 0, ok: 0, failed: 0, unknown: 0, late: 0 };
  #acknowledgedWrites = 0;

  constructor(recorder: Recorder, sessions: Sessions | undefined) {
    this.#sessions = sessions;
    this.#recorder = recorder;
  }

  get counts(): OutcomeCounts {
    return this.#counts;
  }

  get acknowledgedWrites(): number {
    return this.#acknowledgedWrites;
  }

  invoked({ process, node, f, key, value }: Operation, session: number | undefined): void {
    this.#recorder.invoke(process, node, f, key, value, session);
    this.#counts.invoked++;
  }

  /**
   * Records that an operation has ended or passed its deadline. `output` is used for the outcome `ok`, and `error` for
   * the other outcomes.
   */
  ended(operation: Operation, outcome: Outcome, output: unknown, error?: string): void {
    this.#write(operation, outcome, output, error);
    this.#counts[COUNT_OF[outcome]]++;
    if (outcome === 'ok' && !operation.isRead) this.#acknowledgedWrites++;
  }

  /**
   * Records the late result of an operation that was recorded as unknown at its deadline. `result` is `info` if the
   * call was abandoned.
   */
  endedLate(operation: Operation, result: Outcome, output: unknown, error?: string): void {
    const outcome = result === 'info' ? outcomeWithoutAnswer(operation) : result;
    if (outcome !== 'info') {
      this.ended(operation, outcome, output, error);
      this.#counts.unknown--;
      if (result !== 'info') this.#counts.late++;
    } else if (this.#sessions && operation.session.isTokenLost && operation.newSession === undefined)
      // The outcome is still unknown, but record it again, because the operation may now belong to a new session. That
      // happens if the client discarded its session token after the deadline and retried the write.
      this.#write(operation, outcome, undefined, error);
  }

  #write(operation: Operation, outcome: Outcome, output: unknown, error?: string): void {
    const { worker, session, process, f, key, otherNode, forms } = operation;
    operation.newSession ??= this.#sessions?.reassign(worker, session, outcome);
    try {
      this.#recorder.end(process, outcome, f, key, output, error, otherNode, operation.newSession, forms);
    } catch (cause) {
      throw outcome === 'ok' && !(cause instanceof LabrysError) ? new UnrecordableOutput(cause) : cause;
    }
  }
}
