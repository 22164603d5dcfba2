/** Node.js has this setting; the types of plain JavaScript lack it. */
const engine = Error as { stackTraceLimit?: number | undefined };

/** An error of normal operation, such as a timeout. It has no stack trace, because capturing one can take longer than the call. */
export class ExpectedError extends Error {
  constructor(message?: string, options?: ErrorOptions) {
    const { stackTraceLimit } = engine;
    engine.stackTraceLimit = 0;
    super(message, options);
    engine.stackTraceLimit = stackTraceLimit;
  }
}
