import { readFileSync } from 'node:fs';
import { formatCount } from '../../harness/report/format.ts';
import { argumentsOf, type Column, MODELS, type Row, ROWS } from './sessions-rows.ts';

/** One run of a row. */
export interface SessionsRun {
  /** See {@link argumentsOf}. */
  readonly test: string;
  readonly seed: number;
  readonly version: string;
  /** The number of successful operations. */
  readonly operations: number;
  readonly verdicts: Readonly<Record<Column, 'held' | 'violated' | 'undecided'>>;
}

export const runsFile = new URL('../../docs/reference/session-guarantees.jsonl', import.meta.url);

export const recordedRuns = (): readonly SessionsRun[] =>
  readFileSync(runsFile, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as SessionsRun);

/** Generate docs/reference/session-guarantees.md. */
export function sessionsPage(runs: readonly SessionsRun[]): string {
  const rows = ROWS.map((row) =>
    lineOf(
      row,
      runs.filter(({ test }) => test === argumentsOf(row)),
    ),
  );
  return `# Session guarantees of real systems

Sessions move between three nodes, read at the node where they are, and write at the primary. With \`tokens=on\`, a read waits until its server
has reached the session's token, and fails if that takes 200 ms. [The models](../consistency.md) are explained elsewhere, and the token of each system in its README.

- **lag**: links are cut, so that replicas fall behind. **failover**: the primary is replaced.
- *held in N operations* counts the successful operations of all runs. † means that nothing guarantees it: a longer run may violate it.
- To see a cell yourself, put the name of its column in place of \`MODEL\`. A seed does not repeat a run on real nodes, so *violated* says in how many runs it showed.
- A failover may also lose acknowledged writes. That fails the run's check \`convergence\`, even if the check of the model holds.

| system | setting | faults | ${MODELS.map((model) => `\`${model}\``).join(' | ')} | command |
|---|---|---|${'---|'.repeat(MODELS.length)}---|
${rows.join('\n')}

Without tokens, every server still applies the writes in one order, so two guarantees hold. A failover breaks those too, if a session goes on
writing after a write that it made or read was lost. No cell contradicts the vendor's documentation:

| system | what is documented | in the table |
|---|---|---|
| etcd | [Serializable reads may be stale](https://etcd.io/docs/v3.5/learning/api_guarantees/). Revisions order all writes, and nothing is read before it is durable | so a revision is a safe token, also in a failover |
| ZooKeeper | [A client never sees an older view](https://zookeeper.apache.org/doc/r3.10.0/developer/programmers-guide/consistency-guarantees/) if it keeps its ZooKeeper session | our sessions change it with the node, so that promise is not tested. With \`tokens=on\`, they compare the zxid themselves |
| MongoDB | [A table](https://www.mongodb.com/docs/manual/core/causal-consistency-read-write-concerns/) of the guarantees for each pair of concerns | the rows with failover equal it, except that it does not promise what is marked with † |
| PostgreSQL | [A standby is eventually consistent](https://www.postgresql.org/docs/current/hot-standby.html), and shows a transaction once its commit is replayed | so waiting for the position is enough, and necessary |
| Patroni | [Asynchronous mode may lose committed transactions](https://patroni.readthedocs.io/en/latest/replication_modes.html) | so a failover violates every model |
| MySQL | [\`WAIT_FOR_EXECUTED_GTID_SET\`](https://dev.mysql.com/doc/refman/8.4/en/gtid-functions.html) waits for each transaction of the set | so the token of a lost write is never reached |
| MariaDB | [\`MASTER_GTID_WAIT\`](https://mariadb.com/kb/en/master_gtid_wait/) waits for the same or a higher sequence number in each domain | so the token of a lost write is reached |
| Valkey | [Acknowledged writes may be lost in a failover](https://valkey.io/topics/replication/). We found no promise about offsets as tokens | so a failover violates every model |

\`npm run docs:sessions\` runs every row and writes this page. \`npm run docs:sessions -- valkey failover\` runs only the rows with these words.
[session-guarantees.jsonl](session-guarantees.jsonl) has each run. A run does not count if it is undecided, or if the primary was
replaced in a row with lag, or was not replaced in a row with failover.
`;
}

function lineOf(row: Row, runs: readonly SessionsRun[]): string {
  const versions = [...new Set(runs.map(({ version }) => version))].join(', ');
  const cells = [
    `[${row.system}](../../docker/products/${row.system}/README.md) ${versions}`,
    row.options.map((option) => `\`${option}\``).join(' '),
    row.faults,
    ...MODELS.map((model) => cellOf(model, row, runs)),
    `\`npx labrys test ${argumentsOf(row)} --model MODEL\``,
  ];
  return `| ${cells.join(' | ')} |`;
}

function cellOf(model: Column, { guaranteed }: Row, runs: readonly SessionsRun[]): string {
  const { held = [], violated = [] } = Object.groupBy(runs, ({ verdicts }) => verdicts[model]);
  if (violated.length > 0)
    return `**violated** in ${violated.length} of ${violated.length + held.length} runs`;
  if (held.length === 0) return runs.length === 0 ? 'not run' : 'undecided';
  const operations = held.reduce((sum, run) => sum + run.operations, 0);
  return `held in ${formatCount(operations)} operations${guaranteed.includes(model) ? '' : ' †'}`;
}
