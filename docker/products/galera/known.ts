import type { KnownProblem } from 'labrys';
import { EXITS, NO_RECOVERY, POWER_FAILURES } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: ['*/bank/wrong total', '*/bank/impossible balances'],
    reason: 'With the default settings of this version, transactions on different servers lose updates.',
    issue: 'https://jepsen.io/blog/2026-03-16-mariadb-galera-cluster-12.1.2',
    when: { versions: ['10.11'] },
  },
  {
    signature: NO_RECOVERY,
    reason: 'A server can misread its own cache after an incremental state transfer, and then never rejoins.',
    issue: 'docker/products/galera/README.md',
    when: { message: ['Unsupported WS version'] },
  },
  {
    signature: '*/crash/SIGABRT',
    reason: 'A server aborts on purpose if its state transfer fails.',
    issue: 'docker/products/galera/README.md',
    when: {
      // A deliberate abort ends with the first text, and a failed assertion with a stack trace. The second text describes
      // the abort of any child of the start script, including a server that the script restarts after it has lost its donor.
      message: ['WSREP: mariadbd: Terminated.', 'a process or thread of'],
      printed: [
        'State transfer cannot be completed, need to abort',
        'Will never receive state. Need to abort',
      ],
    },
  },
  {
    signature: [...NO_RECOVERY, '*/no verdict/errors that no fault explains'],
    reason:
      'If a statement is aborted while the server parses the triggers of its table, the server takes them for invalid, and keeps rejecting writes.',
    issue: 'findings/mariadb-interrupted-trigger.sh',
    when: { options: { constraints: ['triggers'] }, message: ['has an error in its body'] },
  },
  {
    signature: '*/no verdict/growth of a node per operation',
    reason:
      'The memory of a server sometimes grows by 60 to 100 MB a second until it is restarted. The cause is unknown.',
    issue: 'docker/products/galera/README.md',
    when: { message: ['the memory of'] },
  },
  {
    signature: EXITS,
    reason:
      '`ALTER TABLE` does not sync the name of its copy of a table, so a power failure can keep a server from starting again.',
    issue: 'docker/products/galera/README.md',
    when: { after: ['lost-names'], message: ['was not found at ./test/#sql-'] },
  },
  {
    signature: NO_RECOVERY,
    reason:
      '`ALTER TABLE` does not sync the renaming of its files, so a power failure can corrupt the table, and the server then leaves the cluster.',
    issue: 'findings/mariadb-alter-unsynced-rename.sh',
    when: { after: ['lost-names'], printed: ['user defined columns in InnoDB'] },
  },
  {
    signature: NO_RECOVERY,
    reason:
      'A server does not sync the definition of a table’s partitions, so it may never rejoin after a power failure.',
    issue: 'docker/products/galera/README.md',
    when: {
      options: { partitions: ['hash'] },
      message: ['Failed to read from the .par file'],
      after: POWER_FAILURES,
    },
  },
];
