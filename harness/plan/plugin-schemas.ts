/**
 * Validates plug-ins and reports all their problems at once. The TypeScript compiler would report the same problems,
 * but not every user runs it.
 */
import * as v from 'valibot';
import { parseDatabaseUrl } from '../support/database-url.ts';
import { list, mapOf, parse, positive, record, string, type Schema } from '../support/schema.ts';
import { PROGRESS_PROMISES } from '../system.ts';
import { KnownProblem } from './config-schema.ts';

const patterns = v.message(
  v.array(v.instance(RegExp, 'a regular expression')),
  'a list of regular expressions',
);
const func = v.function('a function');
const object = record({});
const anyList = list(v.unknown());

const port = v.message(
  v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65535)),
  'a port from 1 to 65535',
);
const client = v.custom(
  (value) => v.is(record({ workload: string, open: func }), value),
  "the result of clientFor(workload, open) with an imported workload (import register from 'labrys/workloads/register')",
);

const databaseUrl = v.custom(
  (value) => typeof value === 'string' && parseDatabaseUrl(value) !== undefined,
  'a URL that begins with postgresql://, mysql:// or mongodb://, and whose host is a service or a node',
);

const membership = v.pipe(
  record({
    list: func,
    remove: func,
    add: v.optional(func),
    join: v.optional(func),
    promote: v.optional(func),
  }),
  v.check(
    ({ add, join }) => add !== undefined || join !== undefined,
    'an object with the method add or join',
  ),
);

export const problemsOfSystem = defaultExport('defineSystem({ … })', {
  name: v.message(
    v.pipe(v.string(), v.regex(/^[a-z0-9][a-z0-9-]*$/)),
    'a name made of lowercase letters, digits and hyphens, because it is used for directories and containers',
  ),
  ports: v.optional(mapOf(port)),
  recipe: func,
  ready: func,
  clients: v.message(v.array(client), 'a list of clientFor(workload, open)'),
  packages: v.optional(func),
  replacedPackages: v.optional(object),
  forms: v.optional(
    v.union(
      [
        v.array(
          v.pipe(
            string,
            v.regex(/^[a-z][a-z0-9-]*$/, 'a name made of lowercase letters, digits and hyphens'),
          ),
        ),
        func,
      ],
      "a list of names, such as ['merge'], or a function that returns one",
    ),
  ),
  setup: v.optional(func),
  verify: v.optional(func),
  repair: v.optional(func),
  leaders: v.optional(func),
  specification: v.optional(func),
  printedReports: v.optional(
    v.union([v.literal('json'), func], "'json', or a function from a line to its reports"),
  ),
  rarePaths: v.optional(
    v.union(
      [func, v.record(string, v.instance(RegExp))],
      "an object of regular expressions, such as { 'a member installed a snapshot': /applied snapshot/ }, or a function that returns one",
    ),
  ),
  expectedErrors: v.optional(patterns),
  failStops: v.optional(patterns),
  progress: v.optional(
    v.union(
      [v.picklist(PROGRESS_PROMISES), func],
      "'none', 'clean failures', 'partial failures', or a function of the options",
    ),
  ),
  needs: v.optional(v.picklist(['every node', 'majority'], "'every node' or 'majority'")),
  tolerates: v.optional(list(v.picklist(['damaged files', 'wall clock'], "'damaged files' or 'wall clock'"))),
  known: v.optional(list(KnownProblem)),
  options: v.optional(object),
  bugs: v.optional(object),
  roles: v.optional(object),
  membership: v.optional(membership),
  admin: v.optional(object),
  failpoints: v.optional(object),
  databases: v.optional(list(databaseUrl)),
  workloads: v.optional(object),
  promises: v.optional(
    v.union([v.array(string), func], "a list of models, such as ['causal'], or a function of the options"),
  ),
});

export const problemsOfWorkload = defaultExport('a Workload', {
  name: string,
  about: string,
  defaults: object,
  reads: anyList,
  main: func,
  final: v.optional(func),
  models: v.optional(record({ refutes: list(string), usual: list(string) })),
  checkers: func,
});

export const problemsOfFault = defaultExport('a Fault', {
  name: string,
  about: string,
  needs: anyList,
  variants: anyList,
  leaves: v.optional(v.picklist(['dead', 'paused', 'restarted'], "'dead', 'paused' or 'restarted'")),
  wallClockVariants: v.optional(list(string)),
  swarmWeight: v.optional(
    v.message(v.union([positive, func]), 'a number greater than 0, or a function that returns one'),
  ),
  minDurationMs: v.optional(positive),
  whySkipped: v.optional(func),
  inject: func,
});

export const problemsOfSpecification = defaultExport('a Specification', {
  name: string,
  initial: func,
  actions: object,
  unrecorded: v.optional(func),
  invariants: v.optional(object),
});

const command = v.message(v.pipe(v.array(string), v.nonEmpty()), ({ input }) =>
  typeof input === 'string'
    ? `a list of arguments, ${JSON.stringify(input.trim().split(/\s+/))}`
    : 'a list of the program and its arguments',
);
const recipe = record({
  command,
  initialData: v.optional(command),
  env: v.optional(mapOf(string)),
  files: v.optional(mapOf(string)),
});

/**
 * Validates a value that a system's `recipe` returned, and lists every problem that would prevent a node from starting.
 */
export const problemsOfRecipe = (value: unknown): readonly string[] =>
  value instanceof Promise
    ? ['it is a promise; `recipe` must not be async']
    : problemsOf(recipe, value, 'an object with a command');

function defaultExport(what: string, members: v.ObjectEntries): (plugin: unknown) => readonly string[] {
  return (plugin) =>
    plugin === undefined
      ? [`it has no default export; add export default ${what}`]
      : problemsOf(record(members), plugin, what);
}

function problemsOf(schema: Schema<unknown>, value: unknown, what: string): readonly string[] {
  if (v.is(object, value)) return parse(schema, value).problems ?? [];
  return [`it is ${value === null ? 'null' : Array.isArray(value) ? 'a list' : typeof value}, not ${what}`];
}
