/** The `error` of an operation that Labrys itself has given up. It is part of the history's format, so both sides use this file. */

/** The error of an operation that was still without an answer when the run ended. */
export const NO_ANSWER = 'no answer';

/** The error of an operation that has had no answer for `ms` milliseconds. */
export const noAnswerIn = (ms: number): string => `${NO_ANSWER} in ${ms} ms`;

/** Whether an error is one of the above, and not a client's own. Numbers may have been replaced by `…`. */
export const isNoAnswer = (error: string): boolean => /^no answer( in \S+ ms)?$/.test(error);
