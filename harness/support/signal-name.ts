import { constants } from 'node:os';

/** Returns the name of a signal, such as `SIGKILL` for 9, or undefined if no signal has this number. */
export const signalName = (number: number): string | undefined =>
  Object.entries(constants.signals).find(([, one]) => one === number)?.[0];
