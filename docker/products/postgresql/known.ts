import type { KnownProblem } from 'labrys';
import { evenWithoutFaults, NO_RECOVERY } from '../../shared/signatures.ts';

/**
 * The problems that every system with a PostgreSQL 15 server can have, whichever statements it sends. They name no
 * version, because the other systems report their own.
 */
export const serverProblems: readonly KnownProblem[] = [
  {
    signature: '*/crash',
    reason:
      'A backend can crash with a segmentation fault after the server has failed to extend its shared memory.',
    issue: 'docker/products/postgresql/README.md#known-problems',
    when: { message: ['signal 11'], printed: ['could not resize shared memory segment'] },
  },
];

export const known: readonly KnownProblem[] = [
  {
    signature: evenWithoutFaults('predicates/*/phantom'),
    reason: 'Serializable transactions that search a GiST index can miss each other’s inserts.',
    issue: 'findings/postgresql-gist-write-skew.sh',
    when: { options: { isolation: ['serializable'] }, forms: ['by-gist', 'by-r-tree'] },
  },
  ...serverProblems.map((problem) => ({ ...problem, when: { ...problem.when, versions: ['15'] } })),
  {
    signature: ['*/errors of the system/forbidden error', '*/stored data', ...NO_RECOVERY],
    reason:
      'A long value that is committed during REINDEX CONCURRENTLY can be missing from the new index of the TOAST table.',
    issue: 'findings/postgresql-reindex-loses-long-values.sh',
    when: {
      options: { padding: ['2000'] },
      after: ['admin', 'admin-crash'],
      message: ['missing chunk number 0 for toast value'],
    },
  },
];
