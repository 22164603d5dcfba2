import type { RunVerdict } from './result.ts';

/** The exit codes. Others are 64 for a wrong command line and 130 for an interrupted run. */
export const exitCodes: Readonly<Record<RunVerdict, 0 | 1 | 2 | 3>> = {
  pass: 0,
  violation: 1,
  undecided: 2,
  'could-not-run': 3,
};
