import * as fc from 'fast-check';

/** Runs a property like `fc.assert`, but resolves with the details of the run even if the property fails. */
export async function runDetails<Values>(
  property: fc.Property<Values>,
  parameters: fc.Parameters<Values>,
): Promise<fc.RunDetails<Values>> {
  const { promise, resolve } = Promise.withResolvers<fc.RunDetails<Values>>();
  const plugins = [() => ({ onAllRunsComplete: resolve })];
  await fc.assert(property, { ...parameters, noDefaultPlugins: true, plugins });
  return await promise;
}
