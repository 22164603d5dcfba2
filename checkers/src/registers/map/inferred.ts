import type { Verdict } from '../../checker.ts';
import type { Proof } from '../../transactions/levels.ts';
import { isRegisterModel, REGISTER_MODELS, withWeaker, type RegisterPromise } from '../../model-order.ts';
import { SESSION_GUARANTEES } from '../../sessions/guarantees.ts';

/** One entry in the list of consistency models. It says whether a history satisfies one model. */
export interface MapLine {
  /**
   * The name of the model's checker, such as `linearizable`, `causal` or `monotonic reads`. For staleness, it is the
   * measured bound, such as `3-atomic` or `42 ms-atomic`.
   */
  readonly promise: string;
  readonly proof: Proof;
  /**
   * The checker that decided this result. It may belong to another model, because proving a stronger model also proves
   * this one, and refuting a weaker model also refutes it.
   */
  readonly by: string;
  /**
   * The proven bound on staleness, either as a number of versions (`k`, as in `3-atomic`) or in milliseconds (as in
   * `42 ms-atomic`).
   */
  readonly k?: number;
  readonly deltaMs?: number;
  /** An explanation of the violation, or of why the result is unknown. It is absent if the model is `proven`. */
  readonly reason?: string;
}

const GUARANTEES: readonly string[] = ['PRAM', ...SESSION_GUARANTEES];

/**
 * Infers from existing verdicts which other register models the history satisfies, without reading the history again.
 * Returns `undefined` if no verdict is about registers. `registerMap` runs the checkers for the models that this leaves
 * undecided.
 */
export function inferredMap(verdicts: readonly Verdict[]): readonly MapLine[] | undefined {
  return verdicts.some(isAboutRegisters) ? new Conclusions(verdicts).lines() : undefined;
}

/**
 * Infers results for all register models from a set of verdicts. A history that satisfies a model satisfies all weaker
 * models, and a history that violates a model violates all stronger models.
 */
export class Conclusions {
  readonly #results = new Map<RegisterPromise, Omit<MapLine, 'promise'>>();
  #measured: Verdict['facts'] = { k: 1, 'Δ, ms': 0 };

  constructor(verdicts: readonly Verdict[]) {
    for (const verdict of verdicts) this.add(verdict);
  }

  add(verdict: Verdict): void {
    // A verdict on session guarantees contains a separate verdict for each guarantee.
    for (const part of verdict.parts ?? []) this.add(part);
    const { valid, reason, disproves = [], anomalies, facts } = verdict;
    const by = verdict.checker;
    if (by === 'staleness') this.#measured = facts;
    if (valid === false) {
      const anomaly = anomalies.at(0);
      const explanation = anomaly?.summary ?? anomaly?.explanation;
      // A read of a value that was never written violates every session guarantee.
      const violated = by === 'reads of what was written' ? GUARANTEES : [by, ...disproves];
      for (const promise of REGISTER_MODELS)
        if (violated.some((violatedModel) => withWeaker(promise).has(violatedModel)))
          this.#record(promise, {
            proof: 'refuted',
            by,
            reason: explanation,
          });
    } else if (isRegisterModel(by)) {
      if (valid === true)
        for (const promise of withWeaker(by)) this.#record(promise, { proof: 'proven', by });
      else this.#record(by, { proof: 'unknown', by, reason });
    }
  }

  /** Adds only the violations in a verdict, which may be about a part of the history. */
  addViolations({ parts = [], ...verdict }: Verdict): void {
    for (const part of parts) this.addViolations(part);
    if (verdict.valid === false) this.add(verdict);
  }

  /**
   * Returns whether the result for a model is final, either because it is decided or because the model's own checker
   * failed to decide it.
   */
  isSettled(promise: RegisterPromise): boolean {
    return this.#results.has(promise);
  }

  /**
   * Returns one result for each consistency model. A model that has not been decided is listed as unknown, with
   * `reason` as the explanation.
   */
  lines(reason = 'it was not checked'): readonly MapLine[] {
    return REGISTER_MODELS.flatMap((promise) => {
      const result = this.#results.get(promise) ?? { proof: 'unknown', by: promise, reason };
      if (promise !== 'staleness') return { promise, ...result };
      // The measurement splits a compare-and-set into a read and a write, so it cannot show that both were one step.
      const atomic = this.#results.get('linearizable');
      return withMeasurement(result, this.#measured).map((line) =>
        atomic?.proof === 'refuted' && (line.k === 1 || line.deltaMs === 0)
          ? { promise: line.promise, ...atomic }
          : line,
      );
    });
  }

  /** Records the result for a model, unless the model has already been proven or refuted. */
  #record(promise: RegisterPromise, result: Omit<MapLine, 'promise'>): void {
    if ((this.#results.get(promise)?.proof ?? 'unknown') === 'unknown') this.#results.set(promise, result);
  }
}

/**
 * Returns the two entries that report staleness in the list of consistency models. One gives the smallest k for which
 * the history is k-atomic, and the other the smallest Δ, in whole milliseconds, for which it is Δ-atomic.
 */
function withMeasurement(result: Omit<MapLine, 'promise'>, measured: Verdict['facts']): MapLine[] {
  const bounds = [
    ['k', '', 'k', measured['k']],
    ['Δ', ' ms', 'deltaMs', measured['Δ, ms']],
  ] as const;
  return bounds.map(([name, unit, field, bound]) => {
    if (result.proof !== 'proven') return { promise: `${name}-atomic`, ...result };
    if (typeof bound === 'number')
      return { promise: `${Math.ceil(bound)}${unit}-atomic`, [field]: Math.ceil(bound), ...result };
    const reason = bound === undefined ? 'the history has no timestamps' : `${name} is ${bound}${unit}`;
    return { promise: `${name}-atomic`, proof: 'unknown', by: result.by, reason };
  });
}

/** Returns whether a verdict is about a consistency model for registers. */
export function isAboutRegisters(verdict: Verdict): boolean {
  const name = verdict.checker;
  if (name === 'linearizable') return /^(cas-)?register$/.test(String(verdict.facts['model']));
  // A convergence verdict does not count, because convergence is also checked for sets and lists.
  return (isRegisterModel(name) && name !== 'convergence') || (verdict.parts ?? []).some(isAboutRegisters);
}
