import type { Outcome } from 'knossos-js';
import { LabrysError } from '../errors.ts';
import type { Recorder } from '../record/recorder.ts';
import type { Operation } from './operation.ts';
import type { Sessions } from './sessions.ts';
import { messageOf } from './timeout.ts';

export interface OutcomeCounts {
  readonly invoked: number;
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
  /** Operations of known outcome whose answer came after the deadline. They are included in `ok` or `failed`. */
  readonly late: number;
}

const COUNT_OF = { ok: 'ok', fail: 'failed', info: 'unknown' } as const;

/** The client has returned a value that the history cannot contain, so the outcome of its operation must remain unknown. */
export class UnrecordableOutput extends Error {
  constructor(cause: unknown) {
    super(`the client returned a value that is not JSON: ${messageOf(cause)}`, { cause });
  }
}

/** The outcome of an operation that has no answer. Whether a read has happened makes no difference, so it counts as failed. */
export const outcomeWithoutAnswer = ({ isRead }: Operation): Outcome => (isRead ? 'fail' : 'info');

/**
 * Writes the invocations and outcomes of operations to the history, and counts them. Its methods throw if the history is not writable.
 * Those for outcomes throw an {@link UnrecordableOutput}, and record nothing, if the output is not JSON.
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

  /** The operation has ended, or has passed its deadline. `output` belongs to `ok`, and `error` to the other outcomes. */
  ended(operation: Operation, outcome: Outcome, output: unknown, error?: string): void {
    this.#write(operation, outcome, output, error);
    this.#counts[COUNT_OF[outcome]]++;
    if (outcome === 'ok' && !operation.isRead) this.#acknowledgedWrites++;
  }

  /** The operation was recorded as unknown at its deadline. Now its call has ended, or has been given up, which is `info`. */
  endedLate(operation: Operation, result: Outcome, output: unknown, error?: string): void {
    const outcome = result === 'info' ? outcomeWithoutAnswer(operation) : result;
    if (outcome !== 'info') {
      this.ended(operation, outcome, output, error);
      this.#counts.unknown--;
      if (result !== 'info') this.#counts.late++;
    } else if (this.#sessions && operation.session.isTokenLost && operation.newSession === undefined)
      // The outcome stays unknown, but the write may have been repeated without the token after its deadline.
      this.#write(operation, outcome, undefined, error);
  }

  #write(operation: Operation, outcome: Outcome, output: unknown, error?: string): void {
    const { worker, session, process, f, key, otherNode } = operation;
    operation.newSession ??= this.#sessions?.reassign(worker, session, outcome);
    try {
      this.#recorder.end(process, outcome, f, key, output, error, otherNode, operation.newSession);
    } catch (cause) {
      throw outcome === 'ok' && !(cause instanceof LabrysError) ? new UnrecordableOutput(cause) : cause;
    }
  }
}
