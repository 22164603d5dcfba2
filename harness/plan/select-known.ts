import { UsageError } from '../errors.ts';
import { entriesOf, hasExpired, withoutPrefix, type KnownEntry } from '../known-problem.ts';
import type { Plan, PlannedProblem } from '../record/plan.ts';
import { systemPartOf, workloadPartOf } from '../record/signature.ts';
import { currentMask, maskedCopy } from '../support/secrets.ts';
import type { System } from '../system.ts';
import type { TestOptions } from './test-options.ts';

/**
 * Adds the known problems that a test may show to its plan, so that `labrys check` recognizes them too. Those of the
 * configuration come first. Throws a {@link UsageError} if the system's own list refers to something that it does not
 * have.
 *
 * @param requested the options as the user gave them, without the choices of a swarm
 */
export function withKnownProblems(plan: Plan, system: System, requested: TestOptions): Plan {
  // Users copy their signatures from the output, where secrets are masked.
  const given = Object.entries(requested.options ?? {}).map(([name, value]) =>
    currentMask().data(`${name}=${value}`),
  );
  const workload = workloadPartOf(plan);
  const ofSystem = entriesOf(system.known);
  for (const entry of ofSystem) checkEntry(entry, system);
  const listed = [
    ...select(entriesOf(requested.known), 'configuration', `${systemPartOf(plan, given)}/${workload}`),
    ...select(ofSystem, 'system', workload),
  ];
  const isPossible = ({ when: { options = {}, forms } = {} }: PlannedProblem): boolean =>
    Object.entries(options).every(([name, values]) => values.includes(plan.options[name] ?? '')) &&
    (forms?.some((form) => plan.forms?.includes(form)) ?? true);
  return { ...plan, ...Object.groupBy(listed, (problem) => (isPossible(problem) ? 'known' : 'ruledOut')) };
}

function select(
  entries: readonly KnownEntry[],
  source: PlannedProblem['source'],
  prefix: string,
): readonly PlannedProblem[] {
  const now = new Date().toISOString();
  return entries.flatMap(({ signature, reason, issue, when, until }) => {
    const symptom = withoutPrefix(signature, prefix) ?? withoutPrefix(currentMask().data(signature), prefix);
    // Results quote the reason and the link, which may have a password.
    return symptom === undefined || hasExpired({ until }, now)
      ? []
      : { symptom, reason: maskedCopy(reason), issue: maskedCopy(issue), when, until, source };
  });
}

function checkEntry(
  { signature, required, when }: KnownEntry,
  { name, clients, options = {} }: System,
): void {
  const [first = '', ...rest] = signature.split('/');
  const reject = (problem: string, hint: string): never => {
    throw new UsageError(`${name}: the known problem ${JSON.stringify(signature)} ${problem}`, { hint });
  };
  if (first.split(' ')[0] === name && rest.length > 0 && !clients.some(({ workload }) => workload === name))
    reject('begins with the name of the system', `Write ${JSON.stringify(rest.join('/'))} instead.`);
  if (required) reject('is `required`', 'Move it to `known` in labrys.config.ts, or remove that field.');
  for (const option of Object.keys(when?.options ?? {}))
    if (!Object.hasOwn(options, option))
      reject(`depends on the option ${option}, which the system does not have`, 'Correct `when.options`.');
}
