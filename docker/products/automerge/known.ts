import type { KnownProblem } from 'labrys';
import { evenWithoutFaults } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: evenWithoutFaults(
      'map/convergence/diverged',
      'map/convergence/unexpected',
      'map/map reads/never written',
    ),
    reason:
      'If one merge deletes a value and brings a concurrent one, the document keeps the deleted value, or joins both strings.',
    issue: 'findings/automerge-deleted-value.sh',
    when: { versions: ['3.5'] },
  },
  {
    signature: evenWithoutFaults('map/convergence/resurrected', 'map/convergence/lost'),
    reason:
      'If one merge deletes a number and brings a concurrent one, the document keeps the number that it showed before.',
    issue: 'findings/automerge-deleted-value.sh',
    when: { versions: ['3.5'], options: { values: ['numbers'] } },
  },
  {
    signature: evenWithoutFaults('watch/watches/wrong copy', 'watch/watches/event without cause'),
    reason: '`applyPatch` rejects the patch that the library itself produces for a deleted key.',
    issue: 'https://github.com/automerge/automerge/issues/1199',
    when: { options: { patches: ['library'] } },
  },
];
