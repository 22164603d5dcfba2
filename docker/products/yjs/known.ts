import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: ['*/map reads/vanished key', '*/watches/event without cause'],
    reason:
      'A key that is overwritten disappears while its new value is waiting for an update from a third node.',
    issue: 'https://github.com/yjs/yjs/issues/591',
    when: { options: { send: ['own'] } },
  },
  {
    signature: 'sessions/weak causal/missed write',
    reason:
      'A deletion takes effect at once, even if the node has not yet received the updates that preceded it.',
    issue: 'findings/yjs-early-deletion.sh',
    when: { options: { send: ['own'] }, message: ['deleted after'] },
  },
];
