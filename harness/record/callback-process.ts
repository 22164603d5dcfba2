/** The operations that nodes invoke on Labrys have processes from this number on. See `Workload.callbacks`. */
export const FIRST_CALLBACK_PROCESS = 1_000_000;

/** Whether a node has invoked this operation, and not a client. */
export const isCallback = ({ process }: { readonly process: number }): boolean =>
  process >= FIRST_CALLBACK_PROCESS;
