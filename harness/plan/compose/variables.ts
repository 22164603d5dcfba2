/**
 * Finds the variables that a compose file uses. Their values become options of the test, so that its command line
 * reproduces the same test in any environment.
 */
import { UsageError } from '../../errors.ts';
import { dotEnvOf, readTemplate, type Model } from '../../provision/docker/compose/model.ts';
import { secretFileOf, settingsOf } from './account.ts';
import type { Pairs } from '../test-options.ts';
import {
  addOptions,
  addPublicNames,
  addSecrets,
  addSettings,
  addVariables,
  isSecret,
  OF_MACHINE,
  SECRET_NAME,
} from '../../support/secrets.ts';

/**
 * Matches a variable reference (`$NAME` or `${NAME`), and captures the word that precedes it. `$$` is an escaped dollar
 * sign.
 */
const REFERENCE = /\$\$|(?<=([\w.-]{0,60})[\\"'=:,\s]*)\$\{?([A-Za-z_]\w*)/g;

export interface Variables {
  /** The values that are safe to record. Variables that are not set are omitted. */
  readonly values: Readonly<Record<string, string>>;
  /** The names of the variables that are set but whose values must not be recorded. */
  readonly secrets: readonly string[];
}

/**
 * Finds the variables in the text of a compose file. The result maps each name to whether the variable is used as a
 * secret, for example as the value of `--requirepass`.
 */
export function referencesIn(template: string): ReadonlyMap<string, boolean> {
  const found = new Map<string, boolean>();
  for (const { 1: before = '', 2: name, index } of template.matchAll(REFERENCE)) {
    if (name === undefined || OF_MACHINE.test(name)) continue;
    const isInAccount = /^\$\{?\w+(:?[-?][^}]*)?\}?@/.test(template.slice(index, index + 200));
    found.set(name, found.get(name) || isInAccount || SECRET_NAME.test(before));
  }
  return found;
}

/**
 * Separates secrets from the variables whose values are safe to record. Variables that are not set are ignored.
 *
 * @param used the result of {@link referencesIn}.
 *
 * @param declared the names that the user has declared to be secrets.
 */
export function divideVariables(
  used: ReadonlyMap<string, boolean>,
  environment: Readonly<Record<string, string | undefined>>,
  declared: readonly string[] = [],
): Variables {
  const set = [...used.keys()].toSorted().flatMap((name) => {
    const value = environment[name];
    return value === undefined ? [] : [[name, value] as const];
  });
  const evident = set.filter(
    ([name, value]) => declared.includes(name) || isSecret(name, value, used.get(name)),
  );
  const hasSecret = ([name, value]: readonly [string, string]): boolean =>
    evident.some(([other, secret]) => other === name || (secret.length > 3 && value.includes(secret)));
  return {
    values: Object.fromEntries(set.filter((one) => !hasSecret(one))),
    secrets: set.filter(hasSecret).map(([name]) => name),
  };
}

interface Request {
  readonly file: string;
  readonly profiles: readonly string[] | undefined;
  /**
   * The `--option` values that are meant as variables of the compose file, because the system has no option of that
   * name. They take precedence over the environment and `.env`.
   */
  readonly given: Pairs;
  /** The variables that the user declared as secrets with the option `secrets`. */
  readonly declared: readonly string[];
  readonly read: (variables: Readonly<Record<string, string>>) => Promise<Model>;
}

/**
 * Reads a compose file and finds its variables. Throws a {@link UsageError} if a secret is not set, or if it is given
 * as an option.
 */
export async function readWithVariables({
  file,
  profiles,
  given,
  declared,
  read,
}: Request): Promise<Variables & { readonly model: Model }> {
  const options = Object.fromEntries(Object.entries(given).map(([name, value]) => [name, String(value)]));
  const dotEnv = await dotEnvOf(file);
  // Compose may quote a value from `.env` in an error message.
  addVariables(dotEnv);
  const [model, template] = await Promise.all([read(options), readTemplate(file, profiles)]);
  const environment = { ...dotEnv, ...process.env, ...options };
  const used = new Map([['COMPOSE_PROFILES', false], ...referencesIn(template)]);
  // `environment: [NAME]` passes a variable through without a dollar sign, and build arguments can do the same.
  for (const { environment: own, build } of Object.values(model.services))
    for (const [name, value] of Object.entries({ ...own, ...(build?.['args'] as object | undefined) }))
      if (value === environment[name] && !used.has(name) && !OF_MACHINE.test(name)) used.set(name, false);
  for (const { environment: name } of Object.values(model.secrets ?? {})) if (name) used.set(name, true);

  const missing = declared.find((name) => environment[name] === undefined);
  if (missing !== undefined)
    throw new UsageError(
      `the secret ${missing} is not set, and the values of secrets are not recorded with a run`,
      {
        hint: `Set ${missing} in the environment or in .env, or remove it from --option secrets.`,
      },
    );
  const variables = divideVariables(used, environment, declared);
  addSecrets(variables.secrets.map((name) => environment[name]));
  addSecretsOf(model);
  const exposed = variables.secrets.find((name) => Object.hasOwn(options, name));
  if (exposed !== undefined)
    throw new UsageError(
      `--option ${exposed}: this looks like a secret, and options are recorded with the run`,
      {
        hint: `Set ${exposed} in the environment or in .env instead.`,
      },
    );
  return { model, ...variables };
}

/** Makes the secrets known that a compose file contains itself, or that it reads from other files. */
function addSecretsOf(model: Model): void {
  addPublicNames(Object.keys(model.services));
  addSecrets(Object.keys(model.secrets ?? {}).map((name) => secretFileOf(model, name)));
  for (const service of Object.values(model.services)) {
    const { env, command } = settingsOf(model, service);
    addVariables(env);
    addSettings(command.join(' '));
    addOptions(service.build?.['args'] as Record<string, unknown> | undefined);
  }
}
