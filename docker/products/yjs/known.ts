import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: ['*/map reads/vanished key', '*/watches/event without cause'],
    reason:
      'A key that is overwritten disappears while its new value is waiting for an update from a third node.',
    issue: 'https://github.com/yjs/yjs/issues/591',
    when: { options: { send: ['own'] } },
  },
];
