import type { ComposeTest } from './compose/with-compose.ts';
import { loadSystem } from './plugins.ts';
import { selectClient, selectCommands } from './select-client.ts';
import type { TestOptions } from './test-options.ts';

/**
 * Loads a system and configures it for a test. The result includes the services of its compose file, if it has one, and
 * the clients specified by `--client`.
 */
export async function selectSystem(
  specifier: string,
  given: TestOptions,
): Promise<Pick<ComposeTest, 'system'> & Partial<ComposeTest>> {
  const system = await selectCommands(await loadSystem(specifier), given);
  if (system.compose === undefined) return { system: await selectClient(system, given, specifier) };
  const test = await (await import('./compose/with-compose.ts')).withCompose(system, system.compose, given);
  return { ...test, system: await selectClient(test.system, { ...given, client: test.client }, specifier) };
}
