/** The default of the option `within`, in ms: how long after all faults were healed an order or a transaction may take to finish. */
export const DEFAULT_WITHIN_MS = 8000;

/** The options of a checker for something that must finish eventually. */
export interface SettlingOptions {
  /** How long after all faults were healed it may take, in ms. The default is 8 s. */
  readonly withinMs?: number;
}
