/** Describes the error messages in a history, for the driver that writes them and the code that reads them. */

/** Returns the error message for an operation that has received no response for `ms` milliseconds. */
export const noAnswerIn = (ms: number): string => `no answer in ${ms} ms`;

/** Returns whether a message was produced by {@link noAnswerIn}. */
export const isNoAnswer = (message: string): boolean => kindOfError(message) === kindOfError(noAnswerIn(0));

/** Replaces the numbers and ids in an error message with `#`, so that errors of one kind can be counted together. */
export const kindOfError = (message: string): string =>
  message.replaceAll(/\b(?=[a-f]*\d)(0x)?[\da-f]{8,}(-[\da-f]{4,})*\b|\d+/gi, '#');
