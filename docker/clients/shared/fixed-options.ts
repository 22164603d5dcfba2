import type { System } from 'labrys';

/**
 * Returns some options of an included system, for its built-in client. A swarm does not vary them, because a client cannot
 * say which workloads must pass with each value.
 */
export const fixedOptions = ({ options = {} }: System, ...names: string[]): NonNullable<System['options']> =>
  Object.fromEntries(
    Object.entries(options)
      .filter(([name]) => names.includes(name))
      .map(([name, option]) => [name, { ...option, variations: [] }]),
  );
