/**
 * # Ambiguous results
 *
 * Tools agree on how to record an operation, but not on the meaning of two results:
 *
 * - A compare-and-set that ended with `fail`. In Porcupine's etcd logs the store answered that the value was
 *   another one, which is evidence. In Jepsen and Knossos the operation did not take effect, for whatever
 *   reason, and nothing follows from it.
 * - A read that returned nil. The register may have had its initial value; or, in Knossos' models, the client
 *   learned nothing, and any value is possible.
 *
 * Confusing the two invents violations or hides them. Each format has a default, which the caller can
 * override.
 */
export interface Semantics {
  readonly failedCas: 'refused' | 'did not happen';
  /** Default: the read found no value. That is the initial value, unless it is another one and nil was written. */
  readonly nilRead?: 'initial value' | 'nothing known' | undefined;
}
