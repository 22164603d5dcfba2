import { UsageError } from '../errors.ts';
import type { System } from '../system.ts';
import type { TestOptions } from './test-options.ts';

/** The system with the clients that `--client` names. Throws a {@link UsageError} if they cannot be used. */
export async function selectClient(system: System, { client, runtime }: TestOptions): Promise<System> {
  if (client === undefined) {
    if (system.clients.length > 0) return system;
    throw new UsageError(`${system.name} has no clients`, {
      hint: 'Add at least one clientFor(workload, open) to its `clients`, or name a program: --client ./client.py',
    });
  }
  if (runtime === 'sim')
    throw new UsageError('--client: a program cannot connect to simulated nodes', {
      hint: 'Omit --runtime sim.',
    });
  const { withClientProgram } = await import('../adapters/client-program/system.ts');
  return withClientProgram(system, client);
}
