import { readFileSync } from 'node:fs';
import { ANSWERS, shareApplied } from '../../harness/cli/describe-errors.ts';
import type { ErrorsResult } from '../../harness/run/errors-result.ts';
import { adviceOn, ENOUGH_WRITES, type Advice, type WriteError } from '../../harness/judge/write-errors.ts';
import { formatCount } from '../../harness/report/format.ts';

const source = new URL('../../docs/results/errors.jsonl', import.meta.url);

/** The recorded measurements. Each line of the file is the output of one `labrys errors --json` command. */
export const measured = readFileSync(source, 'utf8')
  .split('\n')
  .filter((line) => line !== '')
  .map((line) => JSON.parse(line) as ErrorsResult);

/** The page lists an error only if at least this many writes failed with it, or if one of those writes took effect. */
const LISTED_WRITES = 20;

/** Generates docs/results/errors.md, combining the counts from all runs of each system. */
export function errorsPage(results: readonly ErrorsResult[]): string {
  const systems = Map.groupBy(results, ({ system }) => system);
  const sections = [...systems]
    .toSorted(([a], [b]) => a.localeCompare(b, 'en'))
    .map(([name, runs]) => section(name, runs));
  return `# What errors mean

When a write fails with an error, did it take effect anyway? This page lists the errors that clients saw while nodes were being killed, paused and
partitioned. The counts come from \`npx labrys errors\`, which writes unique values, waits 30 s after the last fault, and then reads
everything back. You can [run the same command on your own system](../how-to/a-system.md#what-an-error-means).
The counts for different versions of a system are combined; [errors.jsonl](errors.jsonl) records each run with its version and command.

The tables have these columns:

- The **took effect** column shows how many of the writes that failed with an error were nevertheless present when the data was read back.
- The **client** column shows how Labrys' client reports the error. By throwing \`NotApplied\`, the client declares that the write had no effect and never will.
- The **definite?** column says whether an error proves that the write did not take effect.
  - *no* means that at least one write took effect despite the error, or that the error is a timeout, which never proves that a write failed.
  - *perhaps* means that at least ${ENOUGH_WRITES} writes failed with the error and none of them took effect. This suggests that the error is definite, but does not prove it.
  - *too few to tell* means that none of the writes that failed with the error took effect, but there were fewer than ${ENOUGH_WRITES} such writes.
  - *unclear* means that none of the writes that failed with the error were present afterward, but the same runs lost more than 1% of their acknowledged writes. A failed write may therefore have taken effect and then been lost.

Redis, Redis Cluster and Valkey lose acknowledged writes, as their documentation says. A primary acknowledges a write before its replicas have
it, and after a failover it discards any writes that the new primary does not have. Failed writes that took effect can disappear in the same way.
With \`--option wait=2\`, a write is acknowledged only once both replicas have it, and the runs with that option lost no writes.

In Garage, a failed write may have reached only one of the three copies, so some reads find it and others do not.

This page does not cover memcached. A cache is empty after a restart, so a missing value does not show whether a write took effect.

If an error is not listed, it either did not occur in these runs, or it occurred fewer than ${LISTED_WRITES} times and none of those writes took effect.
Some errors occur only under conditions that these runs did not create. For example, when etcd's database is full, some of
the puts that it rejects with \`mvcc: database space exceeded\` [still take effect](../../findings/etcd-space-exceeded.sh).
The [findings](../../findings/README.md#errors-and-confirmations) describe more errors of this kind in MariaDB, CouchDB and other systems.

${sections.join('\n')}`;
}

/** The counts for one error, summed over several runs. */
interface Sum extends WriteError {
  /**
   * How many writes failed with this error and were later found not to have taken effect. Only runs that lost almost no
   * acknowledged writes are counted, because in other runs a write may have taken effect and then been lost.
   */
  readonly conclusive: number;
}

function section(name: string, runs: readonly ErrorsResult[]): string {
  const errors = new Map<string, Sum>();
  for (const one of runs.flatMap((run) => run.errors)) {
    const id = `${one.error} ${one.notApplied}`;
    // The measurements in errors.jsonl may lack the `timedOut` count, so we infer it. In those results, an error must
    // be a timeout if its `advice` field is `no` even though no write with that error took effect.
    const { timedOut: ofRun = one.advice === 'no' && one.applied === 0 ? one.writes : 0 } =
      one as Partial<WriteError>;
    const { writes = 0, timedOut = 0, applied = 0, absent = 0, conclusive = 0 } = errors.get(id) ?? {};
    errors.set(id, {
      error: one.error,
      notApplied: one.notApplied,
      writes: writes + one.writes,
      timedOut: timedOut + ofRun,
      applied: applied + one.applied,
      absent: absent + one.absent,
      conclusive: conclusive + (one.advice === 'unclear' ? 0 : one.absent),
    });
  }
  const sum = (count: 'acknowledged' | 'lost' | 'faults'): number =>
    runs.reduce((total, run) => total + run[count], 0);
  const rows = [...errors.values()]
    .filter(({ writes, applied }) => applied > 0 || writes >= LISTED_WRITES)
    .toSorted((a, b) => b.writes - a.writes)
    .map((error) => [
      `\`${error.error.replaceAll(/[`|\s]+/g, ' ')}\``,
      shareApplied(error),
      error.notApplied ? '`NotApplied`' : 'another error',
      ANSWERS[adviceOnSum(error)],
    ]);
  const table = [['error', 'took effect', 'client', 'definite?'], ['---', '---', '---', '---'], ...rows];
  const lost = sum('lost') === 0 ? 'none' : formatCount(sum('lost'));
  const versions = [...new Set(runs.flatMap(({ version }) => version ?? []))].toSorted((a, b) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );
  return `## ${`${name} ${versions.join(', ')}`.trim()}

${table.map((cells) => `| ${cells.join(' | ')} |`).join('\n')}

Labrys injected ${formatCount(sum('faults'))} faults while measuring the errors of \`${name}\`. Of the ${formatCount(sum('acknowledged'))} writes that the system acknowledged, ${lost} were missing when the data was read back.
`;
}

function adviceOnSum(error: Sum): Advice {
  if (error.applied === 0 && error.absent > 0 && error.conclusive === 0) return 'unclear';
  return adviceOn({ ...error, absent: error.conclusive }, { acknowledged: 0, lost: 0 });
}
