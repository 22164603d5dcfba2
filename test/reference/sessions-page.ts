import { readFileSync } from 'node:fs';
import { formatCount } from '../../harness/report/format.ts';
import { argumentsOf, type Column, MODELS, type Row, ROWS } from './sessions-rows.ts';

/** The result of one test run for the page docs/results/session-guarantees.md. */
export interface SessionsRun {
  /** The arguments of `labrys test`, which also identify the test. See {@link argumentsOf}. */
  readonly test: string;
  readonly seed: number;
  readonly version: string;
  /** The number of successful operations. */
  readonly operations: number;
  readonly verdicts: Readonly<Record<Column, 'held' | 'violated' | 'undecided'>>;
}

export const runsFile = new URL('../../docs/results/session-guarantees.jsonl', import.meta.url);

export const recordedRuns = (): readonly SessionsRun[] =>
  readFileSync(runsFile, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as SessionsRun);

/** Generates docs/results/session-guarantees.md. */
export function sessionsPage(runs: readonly SessionsRun[]): string {
  const sections = [...Map.groupBy(ROWS, ({ system }) => system)].map(([system, rows]) =>
    sectionOf(system, rows, runs),
  );
  return `# Session guarantees of real systems

This page shows which [session guarantees](../consistency.md) held in tests of real systems. In each test, sessions move among three nodes. A session reads from its current
node and writes to the primary. With \`tokens=on\`, a read carries a token that identifies the latest state that the session has seen. The read waits until its server has caught up with that state, and fails if that takes more than 200 ms.
Each system's README explains what it uses as a token. The five guarantees, each of which is a consistency model, are ${listOf(MODELS)}.

Two kinds of fault are tested. Under **lag**, links are blocked so that replicas fall behind. Under **failover**, the primary is replaced.

- If a guarantee *held across N operations*, N is the total number of successful operations in all runs of the test. Where the vendor does not promise the guarantee, a longer run might violate it.
- If a guarantee was *violated in N of M runs*, the test was run M times and reported a violation in N of them. Your results may differ, because a seed does not reproduce a run exactly on real nodes.
- A failover may also lose acknowledged writes. In that case the run fails its \`convergence\` check even if the session guarantee holds.

Without tokens, every server still applies the writes in the same order, so \`monotonic-writes\` and \`writes-follow-reads\` both hold. A failover can violate even those two guarantees. This happens when the failover loses
a write that a session made or read, and the session then continues to write. None of the results contradicts [the vendors' documentation](#what-the-vendors-document).

To repeat a test, run its command with the name of a model in place of \`MODEL\`.

${sections.join('\n')}
## What the vendors document

- **etcd**: [Serializable reads may be stale](https://etcd.io/docs/v3.5/learning/api_guarantees/). Revisions order all writes, and nothing can be read before it is durable, so a revision is a safe token even during a failover.
- **ZooKeeper**: [A client never sees an older view](https://zookeeper.apache.org/doc/r3.10.0/developer/programmers-guide/consistency-guarantees/) as long as it keeps its ZooKeeper session. The sessions in these tests open a new ZooKeeper session when they move to another node, so they do not test that guarantee. With \`tokens=on\`, the test's clients compare ZooKeeper's transaction IDs (zxids) themselves.
- **MongoDB**: The manual has [a table of the guarantees](https://www.mongodb.com/docs/manual/core/causal-consistency-read-write-concerns/) for each combination of read and write concern. Our failover results match that table, except that \`read-your-writes\` held in one configuration for which the manual does not promise it.
- **PostgreSQL**: [A standby is eventually consistent](https://www.postgresql.org/docs/current/hot-standby.html), and a transaction becomes visible once its commit has been replayed. To provide the session guarantees, it is therefore necessary and sufficient for a read to wait until the standby has replayed the log up to the session's token.
- **Patroni**: [Asynchronous mode may lose committed transactions](https://patroni.readthedocs.io/en/latest/replication_modes.html), so a failover can violate all five session guarantees.
- **MySQL**: [\`WAIT_FOR_EXECUTED_GTID_SET\`](https://dev.mysql.com/doc/refman/8.4/en/gtid-functions.html) waits for every transaction in the set, so if a session's token includes a write that was lost in a failover, the wait never succeeds and the session cannot read stale data.
- **MariaDB**: [\`MASTER_GTID_WAIT\`](https://mariadb.com/kb/en/master_gtid_wait/) waits for an equal or higher sequence number in each replication domain. If a session's token refers to a write that was lost in a failover, later writes still satisfy the wait, and the session can read data that is missing that write.
- **Valkey**: [Acknowledged writes may be lost in a failover](https://valkey.io/topics/replication/), so a failover can violate all five session guarantees. We found no documented guarantee about using replication offsets as session tokens.

## Regenerating this page

\`npm run docs:sessions\` repeats every test and regenerates this page. \`npm run docs:sessions -- valkey failover\` repeats only the tests that match those words.
Every run is recorded in [session-guarantees.jsonl](session-guarantees.jsonl). A run is not counted if it was undecided, if the primary was
replaced during a lag test, or if the primary was not replaced during a failover test.
`;
}

function sectionOf(system: string, rows: readonly Row[], runs: readonly SessionsRun[]): string {
  const runsOf = (row: Row): readonly SessionsRun[] => runs.filter(({ test }) => test === argumentsOf(row));
  const versions = [...new Set(rows.flatMap(runsOf).map(({ version }) => version))].join(', ');
  return `## [${system}](../../docker/products/${system}/README.md) ${versions}

${rows.map((row) => resultsOf(row, runsOf(row))).join('\n')}`;
}

/** Returns the results of one test, with one line for each group of models that had the same result. */
function resultsOf(row: Row, runs: readonly SessionsRun[]): string {
  const setting = `In the ${row.faults} test of \`${row.system}\` with ${listOf(row.options)}`;
  const results = [...Map.groupBy(MODELS, (model) => predicateOf(model, row, runs, 'was')).values()].map(
    (models) => {
      const isOne = models.length === 1;
      const names =
        models.length === MODELS.length
          ? 'all five session guarantees'
          : `the ${isOne ? 'guarantee' : 'guarantees'} ${listOf(models)}`;
      return `- ${setting}, ${names} ${predicateOf(models[0] as Column, row, runs, isOne ? 'was' : 'were')}.\n`;
    },
  );
  return `### ${row.faults === 'lag' ? 'Lag' : 'Failover'} with ${row.options.map((option) => `\`${option}\``).join(', ')}

${results.join('')}
\`npx labrys test ${argumentsOf(row)} --model MODEL\`
`;
}

const listOf = (names: readonly string[]): string =>
  new Intl.ListFormat('en-GB').format(names.map((name) => `\`${name}\``));

/** Returns the words that state the result for a model, such as "was **violated** in 2 of 2 runs". */
function predicateOf(
  model: Column,
  { guaranteed }: Row,
  runs: readonly SessionsRun[],
  be: 'was' | 'were',
): string {
  const { held = [], violated = [] } = Object.groupBy(runs, ({ verdicts }) => verdicts[model]);
  if (violated.length > 0)
    return `${be} **violated** in ${violated.length} of ${violated.length + held.length} runs`;
  if (held.length === 0) return runs.length === 0 ? `${be} not checked` : 'could not be decided';
  const operations = held.reduce((sum, run) => sum + run.operations, 0);
  return `held across ${formatCount(operations)} operations${guaranteed.includes(model) ? '' : ', although the vendor does not promise this'}`;
}
