import { UsageError } from '../../errors.ts';
import { parseDuration } from '../../support/duration.ts';
import { docs } from '../../support/hints.ts';
import type { Property } from '../../workload.ts';
import type { Application, Check } from './types.ts';

export interface NamedInvariant extends Property {
  readonly check: Check;
}

/** The maximum number of distinct operation names that a history can hold. */
const MAX_NAMES = 255;

function refuse(problem: string): never {
  throw new UsageError(`application(…): ${problem}`, { hint: `See ${docs('how-to/an-application.md')}.` });
}

/** Returns the actions that must have succeeded on a key before this one is called, the last of them first. */
export function prerequisitesOf(action: string, after: Application['after'] = {}): readonly string[] {
  const firstOf = new Map(Object.entries(after));
  const found: string[] = [];
  for (let one = firstOf.get(action); one !== undefined && !found.includes(one); one = firstOf.get(one))
    found.push(one);
  return found;
}

/**
 * Returns an application's invariants in a normalized form. Throws a {@link UsageError} if the definition is malformed,
 * because not every user runs the type checker.
 */
export function invariantsOf({
  actions = {},
  invariants = {},
  idempotent = [],
  after = {},
}: Partial<Application>): readonly NamedInvariant[] {
  const [actionNames, names] = [Object.keys(actions), Object.keys(invariants)];
  if (actionNames.length === 0) refuse('it needs at least one function in `actions`');
  if (names.length === 0) refuse('it needs at least one entry in `invariants`');
  if (actionNames.length + names.length > MAX_NAMES)
    refuse(`it has more than ${MAX_NAMES} actions and invariants`);
  for (const name of actionNames) {
    if (typeof actions[name] !== 'function') refuse(`the action ${name} is not a function`);
    if (names.includes(name)) refuse(`${name} is the name of both an action and an invariant`);
  }
  for (const name of idempotent)
    if (!actionNames.includes(name)) refuse(`\`idempotent\` names ${name}, which is not an action`);
  for (const name of Object.entries(after).flat())
    if (!actionNames.includes(name)) refuse(`\`after\` names ${name}, which is not an action`);
  for (const name of Object.keys(after))
    if (prerequisitesOf(name, after).includes(name))
      refuse(`\`after\` requires ${name} to come after itself`);
  return Object.entries(invariants).map(([name, invariant]): NamedInvariant => {
    const { always, eventually, within, forEachKey, ...others } = { ...invariant } as Record<string, unknown>;
    const subject = `the invariant “${name}”`;
    const check = (always ?? eventually) as Check;
    if (typeof check !== 'function' || (always !== undefined && eventually !== undefined))
      refuse(`${subject} needs either a function \`always\` or a function \`eventually\``);
    for (const other of Object.keys(others)) refuse(`${subject} has an unknown member \`${other}\``);
    const common = { name, source: 'invariant', check, forEachKey: forEachKey === true } as const;
    if (always !== undefined)
      return within === undefined
        ? { ...common, kind: 'always' }
        : refuse(`${subject} must always hold, so it cannot have \`within\``);
    if (typeof within !== 'string') refuse(`${subject} needs a time limit, such as \`within: '10s'\``);
    return { ...common, kind: 'eventually', withinMs: parseDuration(within, `${subject}: within`) };
  });
}
