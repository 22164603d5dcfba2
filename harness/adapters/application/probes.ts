/** Checks that the keys and the sessions from before the faults can still be used. */
import type { Key, Operations } from 'knossos-js';
import type { Invocation, Observation, OperationGenerator, Probe, Turn } from '../../workload.ts';
import { RETRY_NS } from '../patience.ts';

/** How long a probe is repeated until it succeeds, in milliseconds. */
export const PROBE_MS = 60_000;

export interface PlannedProbe extends Probe {
  /** The probes to make next, but only if the application accepts this one. */
  readonly ifAccepted?: readonly PlannedProbe[];
}

/**
 * Repeats each probe until it gets an answer or an error in `expectedErrors`, or until {@link PROBE_MS} have passed. The client
 * adds `refused` to the output if the application has declined the call in a proper way.
 */
export class Probes implements OperationGenerator<Operations> {
  readonly #waiting: (PlannedProbe & { readonly dueAt?: number })[];
  readonly #newKey: () => Key;
  readonly #running = new Map<number, PlannedProbe>();
  #began: number | undefined;
  #now = 0;

  constructor(probes: readonly PlannedProbe[], newKey: () => Key) {
    this.#waiting = [...probes];
    this.#newKey = newKey;
  }

  next({ process, time }: Turn): Invocation<Operations> | 'wait' | 'done' {
    this.#now = time - (this.#began ??= time);
    const due = this.#waiting.findIndex(({ dueAt = 0 }) => dueAt <= this.#now);
    if (due === -1) return this.#waiting.length + this.#running.size === 0 ? 'done' : 'wait';
    const [probe] = this.#waiting.splice(due, 1) as [PlannedProbe];
    this.#running.set(process, probe);
    const { action, oldKey, isRetry } = probe;
    const value: Probe = { action, oldKey, isRetry };
    return { f: action, key: oldKey ?? this.#newKey(), value } as Invocation<Operations>;
  }

  observe({ process, type, value, isExpected }: Observation<Operations>): void {
    const probe = this.#running.get(process);
    if (probe === undefined || type === 'invoke') return;
    this.#running.delete(process);
    if (type !== 'ok' && !isExpected && this.#now < PROBE_MS * 1e6)
      this.#waiting.push({ ...probe, dueAt: this.#now + RETRY_NS });
    if (type === 'ok' && !('refused' in Object(value))) this.#waiting.push(...(probe.ifAccepted ?? []));
  }
}
