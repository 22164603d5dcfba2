import { type PublishedBug, type Run, testOf } from './published-bugs-data.ts';

/** Generates docs/results/published-bugs.md. */
export function publishedBugsPage(bugs: readonly PublishedBug[]): string {
  const { sought = [], missed = [] } = Object.groupBy(bugs, (bug) => (bug.missed ? 'missed' : 'sought'));
  return `# Published bugs

This page shows whether \`--nemesis swarm\` rediscovers bugs that others have published, in the versions that had them.

| bugs | tried | found |
|---|---|---|
| [Known when we designed the swarm](#known-bugs) | ${bugs.length} | ${sought.length} |
| [Chosen by somebody else, in the latest blind trial](blind-trials.md#bugs-of-databases) | 10 | 2 |
| Not known, in two earlier blind trials | 22 | 0 |

The first row shows that Labrys can trigger and recognize such bugs. It does not predict how many unknown bugs a swarm finds, because we chose what a swarm varies with those bugs in mind.

## Known bugs

A swarm found each of the following bugs. [Its command](#commands) adds at most a workload, a model, a topology and an option that avoids another bug, and uses the same faults as every other swarm.
We added etcd's workload \`watch-cache\` and its form \`txn-with-old-read\` for the bugs that they find. The other ${missed.length} known bugs [were missed](#known-bugs-that-labrys-missed).

| bug | version | runs that found it | fixed version |
|---|---|---|---|
${sought.map(rowOf).join('\n')}

A run counts as finding a bug only if it reports an anomaly that identifies the bug. The swarm was tuned on these bugs, and the third column counts only
recent runs, in which operations had several forms. Those are too few to show how reliably a bug is found, and some seeds miss several of the bugs. A seed determines the settings and the faults of a run,
but not the timing of real nodes, so your results will vary. [The benchmarks](benchmarks.md#swarms-on-real-nodes) show how long a search takes.
The column *fixed version* says *none* if we know of no version that can be installed and passes the command.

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
anomaly in only one of these runs, and other violations in its workload are tolerated. If the recorded runs of a bug have no anomaly in common, any violation from their common checker counts, or else any violation. To test only some bugs, list their IDs in the environment variable \`BUGS\`,
separated by commas. The second command measures one bug,
records the runs in [published-bugs.json](published-bugs.json), and regenerates this page. To add a bug, add an entry to that file and measure it.
`;
}

function rowOf(bug: PublishedBug): string {
  const runs = runsOn(bug, bug.affected).filter(({ beforeForms }) => !beforeForms);
  const found = runs.filter(({ outcome }) => outcome === 'found');
  const cells = [
    `[${bug.name}](${bug.source})`,
    `${bug.system} ${bug.affected}`,
    runs.length === 0 ? 'not measured' : `${found.length} of ${runs.length}`,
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

const hiddenOf = ({ hiddenBy }: PublishedBug): string =>
  hiddenBy === undefined
    ? ''
    : ` The swarm may stop first at another bug, so the measurement lists \`${hiddenBy.join('`, `')}\` as [known](../how-to/known-problems.md).`;

const entryOf = (bug: PublishedBug, text: string | undefined): string =>
  `**[${bug.name}](${bug.source})** (\`${bug.id}\`).${text === undefined ? '' : ` ${text}`}${hiddenOf(bug)}

\`\`\`sh
npx labrys test ${testOf(bug, bug.affected).replace(/(?<=swarm) (?=.)/, ' \\\n  ')}
\`\`\`
`;

const runsOn = ({ runs }: PublishedBug, version: string): readonly Run[] =>
  runs.filter((run) => run.version === version);
