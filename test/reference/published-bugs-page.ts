import { type PublishedBug, type Run, testOf } from './published-bugs-data.ts';

/** Generates docs/reference/published-bugs.md. */
export function publishedBugsPage(bugs: readonly PublishedBug[]): string {
  const { sought = [], missed = [] } = Object.groupBy(bugs, (bug) => (bug.missed ? 'missed' : 'sought'));
  return `# Published bugs

This page shows whether \`--nemesis swarm\` rediscovers bugs that others have published, in the versions that had them.

| bugs | tried | found |
|---|---|---|
| [Known when we designed the swarm](#known-bugs) | ${bugs.length} | ${sought.length} |
| [Not known, in a blind trial](#the-blind-trial) | 12 | 0 |

The first row shows that Labrys can trigger and recognize such bugs. It does not predict how many unknown bugs a swarm finds, because we chose what a swarm varies with those bugs in mind.

## Known bugs

A swarm found each of the following bugs. [Its command](#commands) adds at most a workload, a model and a topology, and uses the same faults as every other swarm.
We added etcd's workload \`watch-cache\` and its form \`txn-with-old-read\` for the bugs that they find. The other ${missed.length} known bugs [were missed](#known-bugs-that-labrys-missed).

| bug | version | seeds that found it | median time | fixed version |
|---|---|---|---|---|
${sought.map(rowOf).join('\n')}

A run counts as finding a bug only if it reports an anomaly that identifies the bug. The time is the median over the runs that found the bug, and covers the whole
command, from starting the cluster to checking the history. It was measured on two CPU cores that other tests were also using. A seed determines
the settings and the faults of a run, but not the timing of real nodes, so your results will vary. The swarm was tuned on these bugs, and they were measured before most operations had several forms. The table omits most runs
from before that tuning, although some of its misses date from then. The column *fixed version* says *none* if we know of no version that can be installed and passes the command.

## The blind trial

In December 2026, we tried the swarm on 12 published bugs that we had not known when we designed it, and it found none of them. The machine was very busy, so the tests completed few operations.
However, eight of the misses follow from what the included tests did at the time, so a longer run would not have helped. No miss was caused by a checker. These are some of the bugs:

| bug | version | why the swarm missed it |
|---|---|---|
| \`MERGE\` loses updates | postgresql 17.6 | The client always used the same statement for an operation, and never \`MERGE\`. With \`MERGE\`, the \`counter\` workload finds the bug within 2 s of load. |
| An online rebuild loses rows (MySQL bug 115608) | mysql 8.0.33 | The bug needs many deleted rows, and no workload changed or read the filler rows. |
| A directory is not synced after a rename (redis/redis#10737) | redis 7.0.0 | The swarm stops first at the documented loss of writes in a failover, unless that is listed as known. It cannot test a single Redis server. |
| A damaged file on a minority loses messages (nats-io/nats-server#7549) | nats 2.12.1 | A swarm did not damage files. |
| A hole in a follower's log spreads (ZOOKEEPER-4925) | zookeeper 3.9.3 | The reason is unknown, because too few operations succeeded. |

We confirmed by other means that the first two bugs occur in these versions, but we did not reproduce the other three. The runs of this trial are not recorded in this repository.
Since then, operations have been given [several forms](../how-to/a-system.md#give-an-operation-several-forms), filler rows change and are checked, and a swarm may damage files. We knew the bugs of this trial by then, so finding them now is no blind result.
A swarm that passes says nothing about statements, settings and faults that it does not use, so [write a client](../how-to/a-system.md) that sends what your application sends.

## Commands

The commands below install each version from conda-forge or from Debian, so they need \`micromamba\` and a Debian host. To test the fixed version, change only the \`version\` option.

${sought.map((bug) => entryOf(bug, bug.note)).join('\n')}
${missed.length === 0 ? '' : `## Known bugs that Labrys missed\n\n${missed.map((bug) => entryOf(bug, missOf(bug))).join('\n')}\n`}## Repeating the measurements

\`\`\`sh
npx labrys nightly --config test/reference/published-bugs.config.ts --budget 6h
npm run docs:bugs -- ${bugs[0]?.id} --seeds 4,5,6
\`\`\`

The first command tests the affected and the fixed version of every known bug that a swarm has found, and fails unless each affected version shows the anomaly that identifies its bug and each
fixed version passes. It runs the commands above one after another, and repeats them with new seeds until the budget is spent. One round took about 100 minutes on a busy machine, so allow time for several. An affected version needs to show its
anomaly in only one of these runs, and other violations in its workload are tolerated. If the recorded runs of a bug have no anomaly in common, any violation from the same checker counts. To test only some bugs, list their IDs in the environment variable \`BUGS\`,
separated by commas. The second command measures one bug,
records the runs in [published-bugs.json](published-bugs.json), and regenerates this page. To add a bug, add an entry to that file and measure it.
`;
}

function rowOf(bug: PublishedBug): string {
  const runs = runsOn(bug, bug.affected);
  const found = runs.filter(({ outcome }) => outcome === 'found');
  const cells = [
    `[${bug.name}](${bug.source})`,
    `${bug.system} ${bug.affected}`,
    runs.length === 0 ? 'not measured' : `${found.length} of ${runs.length}`,
    found.length === 0 ? '' : `${Math.round(median(found.map(({ seconds }) => seconds)))} s`,
    bug.fixed === undefined ? 'none' : `${bug.fixed}: ${describeControls(runsOn(bug, bug.fixed))}`,
  ];
  return `| ${cells.join(' | ')} |`;
}

/**
 * Summarizes the runs on a version in which the bug has been fixed. If any of them reported a violation, the summary
 * counts the failures instead of the passes.
 */
function describeControls(runs: readonly Run[]): string {
  if (runs.length === 0) return 'not measured';
  const violations = runs.filter(({ outcome }) => outcome === 'found' || outcome === 'other violation');
  if (violations.length > 0) return `**${violations.length} of ${runs.length} failed**`;
  return `${runs.filter(({ outcome }) => outcome === 'pass').length} of ${runs.length} passed`;
}

function missOf(bug: PublishedBug): string {
  const runs = runsOn(bug, bug.affected);
  const seconds = runs.reduce((sum, run) => sum + run.seconds, 0);
  const effort = runs.length === 1 ? 'One run' : `${runs.length} runs`;
  return `${bug.missed}${runs.length === 0 ? '' : ` ${effort} took ${seconds} s in total.`}`;
}

const entryOf = (bug: PublishedBug, text: string | undefined): string =>
  `**[${bug.name}](${bug.source})** (\`${bug.id}\`).${text === undefined ? '' : ` ${text}`}

\`\`\`sh
npx labrys test ${testOf(bug, bug.affected).replace(/(?<=swarm) (?=.)/, ' \\\n  ')}
\`\`\`
`;

const runsOn = ({ runs }: PublishedBug, version: string): readonly Run[] =>
  runs.filter((run) => run.version === version);

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] as number) + (sorted[Math.ceil(middle)] as number)) / 2;
}
