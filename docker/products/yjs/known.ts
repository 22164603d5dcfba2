import type { KnownProblem } from 'labrys';
import { evenWithoutFaults } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: ['*/map reads/vanished key', '*/watches/event without cause'],
    reason:
      'A key that is overwritten disappears while its new value is waiting for an update from a third node.',
    issue: 'https://github.com/yjs/yjs/issues/591',
    when: { options: { send: ['own'] } },
  },
  {
    signature: evenWithoutFaults('sessions/weak causal/missed write'),
    reason:
      'An update can take effect before the updates that its author had seen, unless the transport prevents that.',
    issue: 'docker/shared/local-first/README.md#what-the-workloads-find',
    when: { options: { send: ['own'] } },
  },
];
