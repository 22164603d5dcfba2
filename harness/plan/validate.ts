/**
 * Validates plug-ins and reports all problems at once. The compiler reports the same, but not everybody runs
 * it.
 */
type Rule = readonly [member: string, kind: 'string' | 'function' | 'object' | 'array', needed?: 'optional'];

export const problemsOfSystem = (plugin: unknown): string[] => {
  const problems = problemsOf(plugin, 'defineSystem({ … })', [
    ['name', 'string'],
    ['ports', 'object'],
    ['recipe', 'function'],
    ['ready', 'function'],
    ['clients', 'array'],
    ['packages', 'function', 'optional'],
    ['replacedPackages', 'object', 'optional'],
    ['setup', 'function', 'optional'],
    ['repair', 'function', 'optional'],
    ['leaders', 'function', 'optional'],
    ['specification', 'function', 'optional'],
    ['options', 'object', 'optional'],
    ['bugs', 'object', 'optional'],
    ['roles', 'object', 'optional'],
    ['membership', 'object', 'optional'],
    ['admin', 'object', 'optional'],
    ['failpoints', 'object', 'optional'],
    ['workloads', 'object', 'optional'],
  ]);
  if (problems.length > 0) return problems;
  const {
    name,
    ports,
    clients,
    printedReports = 'json',
  } = plugin as {
    name: string;
    ports: Record<string, unknown>;
    clients: unknown[];
    printedReports?: unknown;
  };
  if (printedReports !== 'json' && typeof printedReports !== 'function')
    problems.push(
      `printedReports: is ${describe(printedReports)}; it should be 'json', or a function from a line to its reports`,
    );
  if (!/^[a-z0-9][a-z0-9-]*$/.test(name))
    problems.push(
      `name: ${JSON.stringify(name)} must consist of lower-case letters, digits and dashes, for folders and containers`,
    );
  for (const [port, number] of Object.entries(ports))
    if (!Number.isInteger(number) || (number as number) < 1 || (number as number) > 65535)
      problems.push(`ports.${port}: ${JSON.stringify(number)} is not a port from 1 to 65535`);
  if (clients.length === 0)
    problems.push('clients: is empty, so no workload can use it; add one with clientFor(workload, open)');
  clients.forEach((client, i) => {
    if (
      problemsOf(client, '', [
        ['workload', 'string'],
        ['open', 'function'],
      ]).length > 0
    )
      problems.push(
        `clients[${i}]: is not a result of clientFor(workload, open), where workload is imported: import register from 'labrys/workloads/register'`,
      );
  });
  return problems;
};

export const problemsOfWorkload = (plugin: unknown): string[] =>
  problemsOf(plugin, 'a Workload', [
    ['name', 'string'],
    ['about', 'string'],
    ['defaults', 'object'],
    ['reads', 'array'],
    ['main', 'function'],
    ['final', 'function', 'optional'],
    ['checkers', 'function'],
  ]);

export const problemsOfFault = (plugin: unknown): string[] =>
  problemsOf(plugin, 'a Fault', [
    ['name', 'string'],
    ['about', 'string'],
    ['needs', 'array'],
    ['variants', 'array'],
    ['inject', 'function'],
  ]);

export const problemsOfSpecification = (plugin: unknown): string[] =>
  problemsOf(plugin, 'a Specification', [
    ['name', 'string'],
    ['initial', 'function'],
    ['actions', 'object'],
    ['unrecorded', 'function', 'optional'],
    ['invariants', 'object', 'optional'],
  ]);

/** List everything that prevents starting a node with this value, which a system's `recipe` returned. */
export function problemsOfRecipe(recipe: unknown): string[] {
  if (recipe instanceof Promise) return ['it is a promise; `recipe` must not be async'];
  if (typeof recipe !== 'object' || recipe === null)
    return [`it is ${recipe === null ? 'null' : typeof recipe}, not an object with a command`];
  const { command, env = {}, files = {} } = recipe as Readonly<Record<string, unknown>>;
  return [
    ...problemsOfCommand(command),
    ...Object.entries({ env, files }).flatMap(([member, values]) =>
      Object.entries(values as object)
        .filter(([, value]) => typeof value !== 'string')
        .map(([name, value]) => `${member}.${name}: is ${describe(value)}; it should be a string`),
    ),
  ];
}

function problemsOfCommand(command: unknown): string[] {
  if (typeof command === 'string')
    return [
      `command: is a string; it should be a list of words: ${JSON.stringify(command.trim().split(/\s+/))}`,
    ];
  if (!Array.isArray(command))
    return [`command: is ${describe(command)}; it should be a list of the program and its arguments`];
  if (command.length === 0) return ['command: is empty; its first word should be a program'];
  return command.flatMap((word: unknown, i) =>
    typeof word === 'string' ? [] : [`command[${i}]: is ${describe(word)}; it should be a string`],
  );
}

/** `missing`, `a number, 8080`. */
function describe(value: unknown): string {
  if (value === undefined) return 'missing';
  if (typeof value === 'number' || typeof value === 'boolean') return `${article(typeof value)}, ${value}`;
  return value === null ? 'null' : article(Array.isArray(value) ? 'array' : typeof value);
}

function problemsOf(plugin: unknown, what: string, rules: readonly Rule[]): string[] {
  if (plugin === undefined) return [`it has no default export; export default ${what}`];
  if (typeof plugin !== 'object' || plugin === null)
    return [`its default export is ${typeof plugin}, not ${what}`];
  return rules.flatMap(([member, kind, needed]) => {
    const value = (plugin as Record<string, unknown>)[member];
    if (value === undefined)
      return needed === 'optional' ? [] : [`${member}: is missing; it should be ${article(kind)}`];
    const is = Array.isArray(value) ? 'array' : typeof value;
    return is === kind ? [] : [`${member}: is ${article(is)}; it should be ${article(kind)}`];
  });
}

const article = (kind: string): string => (/^[aeo]/.test(kind) ? `an ${kind}` : `a ${kind}`);
