import { UsageError } from '../errors.ts';
import type { System } from '../system.ts';
import type { TestOptions } from './test-options.ts';

/** The system with the clients that `--client` names. Throws a {@link UsageError} if they cannot be used. */
export async function selectClient(system: System, { client, runtime }: TestOptions): Promise<System> {
  if (client === undefined) return system;
  if (runtime === 'sim')
    throw new UsageError('--client: a program cannot connect to simulated nodes', {
      hint: 'Omit --runtime sim.',
    });
  const { withClientProgram } = await import('../adapters/client-program/system.ts');
  return withClientProgram(system, client);
}
