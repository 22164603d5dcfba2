import { OK } from 'knossos-js/results';
import { annotationsNamed, type Annotation, type AnnotationNamed } from '../record/annotations.ts';
import { operationsIn, type Sample } from '../record/long/sample.ts';

/** Returns whether a property is evaluated by operations that have its name, as invariants and check commands are. */
export const isEvaluatedByOperations = ({
  source,
}: Pick<AnnotationNamed<'property'>['details'], 'source'>): boolean =>
  source === 'invariant' || source === 'command';

/**
 * Counts the operations of a history, except for the successful evaluations of properties. Labrys adds thousands of
 * those, and many send no request, so they must not make failures look rare.
 */
export function countWithoutEvaluations(
  { length, names, f, outcome, weights }: Sample,
  annotations: readonly Annotation[],
): number {
  const declared = annotationsNamed(annotations, 'property').filter(({ details }) =>
    isEvaluatedByOperations(details),
  );
  const isCheck = names.map((name) => declared.some(({ what }) => what === name));
  let count = operationsIn({ length, weights });
  for (let id = 0; id < length; id++) if (isCheck[f[id] as number] && outcome[id] === OK) count--;
  return count;
}
