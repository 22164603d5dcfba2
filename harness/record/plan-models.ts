import { modelsNamed, type ModelName } from 'knossos-js';
import { UsageError } from '../errors.ts';
import type { AnyWorkload } from '../workload.ts';
import type { Plan } from './plan.ts';

/**
 * Returns the consistency models that a run is checked against. Throws a {@link UsageError} if any of them is not
 * supported by the workload, so that a run is never checked against a different model than its plan specifies.
 */
export function modelsOf(
  plan: Pick<Plan, 'models'>,
  { name, models }: Pick<AnyWorkload, 'name' | 'models'>,
): readonly ModelName[] {
  if (plan.models === undefined) return models?.usual ?? [];
  return plan.models.flatMap((word) => {
    const named = modelsNamed(word);
    if (named?.every((model) => models?.refutes.includes(model))) return named;
    throw new UsageError(
      `plan.json names the model ${JSON.stringify(word)}, which the workload ${name} cannot check`,
      {
        hint: 'Check the run with the version of Labrys that recorded it, or name another model with --model.',
      },
    );
  });
}
