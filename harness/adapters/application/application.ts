/**
 * Lets users write a test as a set of actions and invariants. The entry point is
 * `import { application } from 'labrys/application'`.
 */
import type { ClientBinding } from '../../client.ts';
import type { AnyWorkload } from '../../workload.ts';
import { startApplication } from './client.ts';
import { invariantsOf } from './definition.ts';
import { finalOperations, Traffic } from './generators.ts';
import { PROBE_MS } from './probes.ts';
import { tryOut } from './try-out.ts';
import type { Application } from './types.ts';

export type * from './types.ts';

/**
 * The default rate, in operations per second. It is lower than the rate for a database, because a higher rate uses more
 * keys, and every key has to be checked at the end of the run.
 */
const RATE = 50;
/** The deadline of an operation is generous, because an action or an invariant may make many requests. */
const DEADLINE_MS = 10_000;

/**
 * Turns actions and invariants into an entry for a system's `clients`. See docs/how-to/an-application.md. Throws a
 * `UsageError` if the definition is malformed.
 */
export function application(definition: Application): ClientBinding {
  const invariants = invariantsOf(definition);
  const { name = 'application', callsPerKey = 1 } = definition;
  const longestWaitMs = Math.max(0, ...invariants.map(({ withinMs = 0 }) => withinMs));
  const workload: AnyWorkload = {
    name,
    about: 'performs an application’s actions and evaluates its invariants',
    defaults: { callsPerKey },
    allowedValues: {
      callsPerKey: {
        should: 'a whole number of at least 1',
        holds: (value) => Number.isInteger(value) && (value as number) >= 1,
      },
    },
    reads: invariants.map((invariant) => invariant.name),
    returnsObjects: true,
    hasProperties: true,
    pace: () => ({ rate: RATE, deadlineMs: DEADLINE_MS, waitsForControl: true }),
    main: (options) =>
      new Traffic(
        Object.keys(definition.actions),
        invariants,
        options['callsPerKey'] as number,
        definition.idempotent,
        definition.after,
      ),
    final: (_, __, main) =>
      finalOperations(invariants, main instanceof Traffic ? main : new Traffic([], [], 1)),
    // A longer load phase leaves more keys to check, so the final phase is allowed more time.
    finalWaitMs: (_, loadMs = 0) => 2 * (PROBE_MS + longestWaitMs) + 2 * invariants.length * loadMs + 60_000,
    checkers: () => [],
  };
  return {
    workload: name,
    definition: workload,
    open: () => Promise.reject(new Error(`the workload ${name} has not been started`)),
    start: (run) => startApplication(definition, invariants, run),
    tryOut: (run, nodes) => tryOut(definition, invariants, run, nodes),
  };
}
