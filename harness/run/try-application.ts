import type { TriedStep } from '../client.ts';
import { UsageError } from '../errors.ts';
import { availableNames } from '../plan/plugin-options.ts';
import { resolveTest } from '../plan/resolve-test.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { runningServices } from '../provision/docker/compose/running-services.ts';
import { command } from '../support/hints.ts';
import { realTime } from '../support/time-real.ts';

/**
 * Runs each function of an application once, against the containers that the user has started. Nothing is started,
 * disrupted or recorded. Throws a {@link UsageError} unless the system is an application with a compose file.
 */
export async function* tryApplication(
  specifier: string,
  given: Pick<TestOptions, 'workload' | 'options'>,
): AsyncIterable<TriedStep> {
  const { system, project, options } = await resolveTest(specifier, given);
  const applications = system.clients.filter((one) => one.tryOut !== undefined);
  if (project === undefined || applications.length === 0)
    throw new UsageError(`${system.name} is not an application with a compose file`, {
      hint: `Run a short test without faults instead: ${command('test', specifier, '--time', '2s')}`,
    });
  const chosen = applications.find(({ workload }) => workload === (given.workload ?? workload));
  if (chosen?.tryOut === undefined)
    throw new UsageError(`${system.name} has no application called ${JSON.stringify(given.workload)}`, {
      hint: availableNames(applications.map(({ workload }) => workload)),
    });
  const services = await runningServices(project, system.ports);
  const nodes = services.filter((one) => system.serves?.(one)).map(({ name }) => name);
  const { signal } = new AbortController();
  yield* chosen.tryOut({ services, time: realTime(), seed: options.seed, signal }, nodes.toSorted());
}
