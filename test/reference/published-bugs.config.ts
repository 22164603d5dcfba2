/**
 * The nightly configuration for docs/reference/published-bugs.md. Each affected version must show the anomaly that
 * identifies its bug, and each fixed version must pass. To test only some bugs, set the environment variable `BUGS` to
 * their IDs, separated by commas.
 */
import { defineConfig } from '../../harness/config.ts';
import { knownViolationsOf, publishedBugs, testOf, versionsOf } from './published-bugs-data.ts';

const sought = publishedBugs().filter(({ missed }) => missed === undefined);
const ids = process.env['BUGS']?.split(',') ?? sought.map(({ id }) => id);
const bugs = ids.map((wanted) => {
  const bug = sought.find(({ id }) => id === wanted);
  if (bug === undefined)
    throw new Error(`BUGS: "${wanted}" is not one of ${sought.map(({ id }) => id).join(', ')}`);
  return bug;
});
const known = (await Promise.all(bugs.map(knownViolationsOf))).flat();

export default defineConfig({
  nightly: [...new Set(bugs.flatMap((bug) => versionsOf(bug).map((version) => testOf(bug, version))))],
  // Several bugs can have an entry with the same signature. Keep one of those entries, preferably a required one.
  known: [...Map.groupBy(known, ({ signature }) => signature).values()].flatMap(
    (entries) => entries.find(({ required }) => required) ?? entries.slice(0, 1),
  ),
});
