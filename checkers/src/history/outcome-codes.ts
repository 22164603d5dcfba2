/** The numbers that stand for outcomes in the column `outcome` of a history. Files and reports contain them, so they never change. */

/** The operation took effect, and its output is known. */
export const OK = 0;
/** The operation certainly had no effect. */
export const FAIL = 1;
/** The outcome is unknown: the operation may have taken effect, may do so later, or may never do so. */
export const INFO = 2;
