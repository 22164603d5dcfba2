/**
 * `npm run planted-bugs [-- LANGUAGE…]`
 *
 * Measures how well the summary of a swarm lists bugs. It plants five bugs at once in each implementation of `store/`,
 * and runs the default swarm with a random seed. The exit code is 1 unless each summary lists at least four of the bugs
 * in at most seven entries.
 */
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { labrys, scratch } from '../integration/labrys.ts';

/** The title of the entry that stands for each bug. */
const BUGS = {
  assert: /^Crash: .* in (main\.)?serve$/,
  null: /^Crash: .* in (main\.)?compact$/,
  stale: /^Stale reads$/,
  lost: /^Lost writes$/,
  twice: /^Operations that took effect twice$/,
};

const languages = process.argv.length > 2 ? process.argv.slice(2) : ['c', 'go', 'py'];
for (const language of languages) {
  using results = scratch();
  const seed = randomInt(1, 1_000_000);
  const words = `--nemesis swarm --seed ${seed} --option language=${language} --option troubles=${Object.keys(BUGS).join()}`;
  const { stdout } = await labrys(
    'test',
    join(import.meta.dirname, 'store/system.ts'),
    ...words.split(' '),
    '--results',
    results.path,
  );
  const summary = stdout.slice(stdout.indexOf('The swarm found'));
  const titles = Array.from(summary.matchAll(/^✗ \d+\. (.+)$/gm), ([, title = '']) => title);
  const found = Object.values(BUGS).filter((bug) => titles.some((title) => bug.test(title))).length;
  console.log(`${summary}\n${language}, seed ${seed}: ${found} of 5 bugs in ${titles.length} entries\n`);
  if (found < 4 || titles.length > 7) process.exitCode = 1;
}
