import { statSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../support/replace-file.ts';
import { TREND } from '../../report/trend/trend.ts';

/**
 * Writes a file of the results folder that is made from `trend.jsonl`. Several processes may do so at the same time: the last one
 * has read all lines, because each repeats it if there are new ones.
 *
 * @param make returns the content, from the lines that the trend has now.
 */
export async function writeFromTrend(
  results: string,
  name: string,
  make: () => Promise<string>,
): Promise<string> {
  const path = join(results, name);
  const size = (): number | undefined => statSync(join(results, TREND), { throwIfNoEntry: false })?.size;
  for (;;) {
    const read = size();
    const isCurrent = (): boolean => size() === read;
    if ((await replaceFile(path, await make(), isCurrent)) && isCurrent()) return path;
  }
}
