/** Checks that the keys from before and during the faults can still be used, after the invariants have been evaluated. */
import type { Key, Operations } from 'knossos-js';
import type { Invocation, Observation, OperationGenerator, Probe, Turn } from '../../workload.ts';
import { RECOVERY_MS, RETRY_NS } from '../recovery.ts';

/** A call to make on an old key. */
export interface OldCall {
  readonly action: string;
  readonly key: Key;
  readonly isRetry?: true;
  /** The calls to make next, but only if the application accepts this one. */
  readonly ifAccepted?: readonly OldCall[];
}

/**
 * Repeats each call until it succeeds, or until {@link RECOVERY_MS} have passed. The client reports a success for any
 * response that does not show the key to be stuck, and adds `refused` to the output if the call was not accepted.
 */
export class OldKeys implements OperationGenerator<Operations> {
  readonly #waiting: (OldCall & { readonly dueAt?: number })[];
  readonly #running = new Map<number, OldCall>();
  #began: number | undefined;
  #now = 0;

  constructor(calls: readonly OldCall[]) {
    this.#waiting = [...calls];
  }

  next({ process, time }: Turn): Invocation<Operations> | 'wait' | 'done' {
    this.#now = time - (this.#began ??= time);
    const due = this.#waiting.findIndex(({ dueAt = 0 }) => dueAt <= this.#now);
    if (due === -1) return this.#waiting.length + this.#running.size === 0 ? 'done' : 'wait';
    const [call] = this.#waiting.splice(due, 1) as [OldCall];
    this.#running.set(process, call);
    const value: Probe = { action: call.action, oldKey: call.key, isRetry: call.isRetry };
    return { f: call.action, key: call.key, value } as Invocation<Operations>;
  }

  observe({ process, type, value }: Observation<Operations>): void {
    const call = this.#running.get(process);
    if (call === undefined || type === 'invoke') return;
    this.#running.delete(process);
    if (type !== 'ok' && this.#now < RECOVERY_MS * 1e6)
      this.#waiting.push({ ...call, dueAt: this.#now + RETRY_NS });
    if (type === 'ok' && !('refused' in Object(value))) this.#waiting.push(...(call.ifAccepted ?? []));
  }
}
