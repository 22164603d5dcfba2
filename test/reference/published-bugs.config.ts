/**
 * The nightly configuration for docs/results/published-bugs.md. Each affected version must show the anomaly that
 * identifies its bug, and each fixed version must pass, apart from the anomaly in its `fixedAlsoShows`. To test only some bugs, set the environment variable `BUGS` to
 * their IDs, separated by commas.
 */
import { defineConfig } from '../../harness/config.ts';
import { TIME_MS } from '../../harness/plan/test-options.ts';
import {
  knownViolationsOf,
  knownViolationsOfFixed,
  publishedBugs,
  testOf,
  versionsOf,
} from './published-bugs-data.ts';

const sought = publishedBugs().filter(({ missed }) => missed === undefined);
const ids = process.env['BUGS']?.split(',') ?? sought.map(({ id }) => id);
const bugs = ids.map((wanted) => {
  const bug = sought.find(({ id }) => id === wanted);
  if (bug === undefined)
    throw new Error(`BUGS: "${wanted}" is not one of ${sought.map(({ id }) => id).join(', ')}`);
  return bug;
});
const known = (
  await Promise.all([...bugs.map(knownViolationsOf), ...bugs.map(knownViolationsOfFixed)])
).flat();

const tests = new Set(bugs.flatMap((bug) => versionsOf(bug).map((version) => testOf(bug, version))));

export default defineConfig({
  // Without `--time`, a nightly run gives a swarm on real nodes only one test per seed. The measurements come from
  // `labrys test`, whose swarm has several tests that complement each other.
  nightly: [...tests].map((test) => `${test} --time ${TIME_MS.realSwarm / 1000}s`),
  // Several bugs can have an entry with the same signature. Keep one of those entries, preferably a required one.
  known: [...Map.groupBy(known, ({ signature }) => signature).values()].flatMap(
    (entries) => entries.find(({ required }) => required) ?? entries.slice(0, 1),
  ),
});
