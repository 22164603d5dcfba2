import { rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { MESSAGE_FILES } from '../../record/message-log.ts';

/** With less free space, not even a short simulated run can be recorded. */
const FULL_BYTES = 2 ** 20;

/** If the disk is full, remove a run that could not run. Otherwise no later one could run either. */
export function removeIfFull(results: string, run: string): void {
  if (isFull(results)) remove(results, run);
}

/** If the disk is full, remove what a run's verdict does not need, so that there is room for the verdict. */
export function removeMessagesIfFull(results: string, run: string): void {
  if (isFull(results)) for (const file of MESSAGE_FILES) remove(results, join(run, file));
}

function isFull(results: string): boolean {
  const { bavail, bsize } = statfsSync(results);
  return bavail * bsize < FULL_BYTES;
}

const remove = (results: string, path: string): void =>
  rmSync(join(results, path), { recursive: true, force: true });
