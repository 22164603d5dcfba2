/**
 * A signature names one kind of problem, such as `etcd reads=serializable/register/linearizable/stale read`. It
 * consists of the system with the options that the user gave it, the workload, and the name of a {@link Symptom}. It
 * does not depend on the seed, so the same problem has the same signature every night.
 */
import { CRASH, NO_VERDICT, PROGRESS } from '../known-problem.ts';
import { argumentsOf } from '../support/shell-words.ts';
import { systemName } from '../support/system-name.ts';
import { leaves } from './leaves.ts';
import type { Plan } from './plan.ts';
import type { Result, RunVerdict, Symptom } from './result.ts';

/** Returns the signatures of a run's violations, sorted and without duplicates. */
export function signaturesOf(plan: Plan, { checks, verdict }: Result): readonly string[] {
  if (verdict !== 'violation') return [];
  const found = leaves(checks)
    .filter(({ valid }) => valid === false)
    .flatMap(({ checker, anomalies }) => {
      const kinds = anomalies.map(({ kind }) => `/${kind}`);
      return (kinds.length > 0 ? kinds : ['']).map((kind) => signatureOf(plan, `${checker}${kind}`));
    });
  return [...new Set(found)].toSorted();
}

/** Returns the signatures of those symptoms of a run that are not known. */
export function unknownSignaturesOf(plan: Plan, { symptoms = [] }: Result): readonly string[] {
  return symptoms.flatMap(({ name, known }) => (known ? [] : signatureOf(plan, name))).toSorted();
}

/** Returns the signature of a symptom. If the workload does not matter, there is a `*` in its place. */
export function signatureOf(plan: Plan, symptom: string): string {
  const prefix = prefixOf(plan);
  return `${isOfAnyWorkload(symptom) ? `${prefix.slice(0, -workloadPartOf(plan).length)}*` : prefix}/${symptom}`;
}

/** Returns whether the name of a symptom stands for a crash or a lack of progress. */
const isOfAnyWorkload = (symptom: string): boolean =>
  [CRASH, PROGRESS].some((check) => symptom.startsWith(`${check}/`));

/**
 * Returns the first two parts of a run's signatures. The options are taken from the command that the user wrote,
 * because the command that reproduces one test of a swarm also includes the options that the seed chose.
 */
export function prefixOf(plan: Plan): string {
  const options = argumentsOf(plan.night?.test ?? plan.partOf?.test ?? plan.reproduce).flatMap(
    (word, i, words) => (words[i - 1] === '--option' ? word : (/^--option=(.*)/s.exec(word)?.[1] ?? [])),
  );
  return `${systemPartOf(plan, options)}/${workloadPartOf(plan)}`;
}

/** Returns the first part of a signature, given options in the form `name=value`. */
export const systemPartOf = ({ name }: Pick<Plan, 'name'>, options: readonly string[]): string =>
  [systemName(name), ...options.toSorted()].join(' ');

/** Returns the second part of a signature. A problem that needs no fault is more serious, so its signature differs. */
export const workloadPartOf = ({ workload, faults }: Pick<Plan, 'workload' | 'faults'>): string =>
  `${systemName(workload.name)}${faults.length === 0 ? ' without faults' : ''}`;

/** Returns whether a signature, or the name of a symptom, stands for a violation. */
export const isViolation = (signature: string): boolean => !signature.split('/').includes(NO_VERDICT);

/**
 * Returns how a test counts in a swarm or a nightly run. That is `known` if all of its symptoms are known, and
 * `undecided` if only its violations are. Otherwise it is the verdict.
 */
export function standingOf(run: {
  readonly verdict: RunVerdict;
  readonly symptoms?: readonly Symptom[] | undefined;
}): RunVerdict | 'known' {
  const { verdict, symptoms = [] } = run;
  const unknown = symptoms.filter(({ known }) => known === undefined);
  if (unknown.length === symptoms.length) return verdict;
  if (unknown.length === 0) return 'known';
  return verdict === 'violation' && !unknown.some(({ name }) => isViolation(name)) ? 'undecided' : verdict;
}

/** Returns the known problems that these symptoms show, each of them once. */
export function knownProblemsIn(symptoms: readonly Symptom[] = []): readonly NonNullable<Symptom['known']>[] {
  return [...new Map(symptoms.flatMap(({ known }) => (known ? [[known.reason, known]] : []))).values()];
}
