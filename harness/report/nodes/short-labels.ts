import type { NodeInterval } from './intervals.ts';

/** Returns an interval's label and its abbreviations, longest first, such as `leader · term 4`, `term 4` and `4`. */
export function shortLabels({ label, term }: Pick<NodeInterval, 'label' | 'term'>): readonly string[] {
  return term === undefined ? [label] : [label, `term ${term}`, String(term)];
}
