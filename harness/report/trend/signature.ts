import type { KnownViolation } from '../../config.ts';
import type { Plan } from '../../record/plan.ts';
import { argumentsOf } from '../../support/shell-words.ts';
import { leaves } from '../../record/leaves.ts';
import type { Result } from '../../record/result.ts';
import { nameOfSystem, systemName } from '../format.ts';

/**
 * What a run violated, one signature for each check and kind of anomaly, such as
 * `etcd reads=serializable/register/linearizable/stale read`. They do not depend on the seed, so the same violation has the
 * same signature every night. Without any fault, a violation has another one, because it is worse.
 */
export function signaturesOf(plan: Plan, { checks, verdict }: Result): readonly string[] {
  if (verdict !== 'violation') return [];
  // The command that repeats a run may contain options that the seed has chosen.
  const options = argumentsOf(plan.night?.test ?? plan.reproduce).flatMap((word, i, words) =>
    words[i - 1] === '--option' ? [word] : [],
  );
  const prefix = [
    [nameOfSystem(plan), ...options.toSorted()].join(' '),
    `${systemName(plan.workload.name)}${plan.faults.length === 0 ? ' without faults' : ''}`,
  ].join('/');
  const found = leaves(checks)
    .filter(({ valid }) => valid === false)
    .flatMap(({ checker, anomalies }) => {
      const kinds = anomalies.map(({ kind }) => `/${kind}`);
      return (kinds.length > 0 ? kinds : ['']).map((kind) => `${prefix}/${checker}${kind}`);
    });
  return [...new Set(found)].toSorted();
}

/** Whether an entry of the configuration covers a signature. */
export const covers = ({ signature }: Pick<KnownViolation, 'signature'>, found: string): boolean =>
  found === signature || found.startsWith(`${signature.replace(/\/$/, '')}/`);
