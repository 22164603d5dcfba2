/**
 * Decides which values are secrets, and keeps the list of those that this process knows. `mask.ts` removes them from
 * text, and docs/reference/secrets.md describes the rules for users.
 */
import { existsSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import type { Recipe } from '../runtime.ts';
import { Mask, passwordsOfUrls } from './mask.ts';

type Variables = Readonly<Record<string, string | undefined>>;

/** Matches variables that describe this machine. They are neither secrets nor part of a test. */
export const OF_MACHINE = /^(HOME|(OLD)?PWD|PATH|USER|UID|GID|TMPDIR|HOSTNAME|COMPOSE_PROJECT_NAME)$/;
export const SECRET_NAME =
  /pass|pwd|(^|_)pw($|_)|secret|token|credential|private|auth|key($|[_.-])|salt|pepper|cookie|licen[sc]e|dsn|webhook/i;
/**
 * Matches values that look like secrets, such as credentials in a URL or a connection string, a key in PEM format, or a
 * long random string.
 */
const SECRET_VALUE =
  /:\/\/[^/\s]*@|:\S+@|(pass\w*|pwd|secret|token|key|auth|sig)[=: ]\s*\S|-----BEGIN|(?=[\w+]*\d)(?=[\w+]*[a-z])[\w+]{20}/i;
/** Matches on/off values, which are never secrets, even in a variable such as `ALLOW_EMPTY_PASSWORD=yes`. */
const SWITCH = /^(yes|no|true|false|on|off|0|1|)$/i;
/** Matches the variables in which CI services and package managers describe a commit or a package. */
const OF_PROJECT = /^(GIT_(AUTHOR|COMMITTER)_|npm_package_)|(^|_)(SHA1?|COMMIT|REVISION)$/;
/**
 * Matches the end of the name of an option or a setting that holds a secret. It is narrower than {@link SECRET_NAME},
 * because settings such as `--key-type` and `--auth` are common, and their values are needed to understand a test.
 */
const SETTING = String.raw`(?:pass(?:word|wd|phrase)?|pwd|secret|token|credentials?|masterauth|(?:api|access|master|private|secret)[_.-]?key|dsn|webhook)`;
const SECRET_OPTION = new RegExp(`${SETTING}$`, 'i');
/** Matches a word of a command such as `--password`, and captures the value if an equals sign follows. */
const SECRET_FLAG = new RegExp(String.raw`^-(?!-?no-|[\w.-]*bypass$)[\w.-]{0,60}${SETTING}(?:=(.*))?$`, 'is');
/** Matches the names of options that hold a secret unless their value is a word or a number, as in `shard-key=id`. */
const KEY_OPTION = /(key|salt|pepper|cookie)$/i;
const WORDS = /^([a-z]+|\d+)([A-Z][a-z]+|[_.-]([a-z]+|\d+))*$/;
/** Matches variables that name a field if their value consists of words, as in `PARTITION_KEY=user_id`. */
const FIELD_KEY = /(partition|shard|sharding|sort|primary|foreign|range|routing)[_.-]?key$/i;
/** Matches the value of such a setting in a command, a configuration file or a connection string. */
const SECRET_SETTING = new RegExp(
  String.raw`(?:${SETTING}["']?[ \t]*[=:][ \t]*|(?:--|^[ \t]*)[\w.-]{0,60}${SETTING}[ \t]+)(?:"((?:[^"\\\n]|\\.)+|[^"\n]+)"|'([^'\n]+)'|([^\s"'$=:-][^\s"';&]*))`,
  'gim',
);
/**
 * Matches the other ways in which a file gives a secret: as the only word after a name, unless it refers to a variable,
 * as an element of XML, or in a statement of SQL.
 */
const SECRET_IN_FILE = new RegExp(
  String.raw`^[ \t]*(?:export )?[\w.-]{0,60}${SETTING}[ \t]*[=:][ \t]*(?!\$\{|\$\w+\s*$)([^\s"']\S*)(?:[ \t]+#.*|[ \t\r]*)$|<[\w.-]{0,60}${SETTING}>([^<\n]+)<|\b(?:password|identified by) +'((?:[^'\n]|'')+)'`,
  'gim',
);

/**
 * Returns whether a variable holds a secret, judging by its name and its value.
 *
 * @param isUsedAsSecret true if the variable provides a setting such as `--requirepass`
 */
export const isSecret = (name: string, value: string, isUsedAsSecret = false): boolean =>
  !SWITCH.test(value) && (isUsedAsSecret || SECRET_NAME.test(name) || SECRET_VALUE.test(value));

const secrets = new Set<string>();
const publicNames = new Set<string>();
let current: Mask | undefined;
let hasReadEnvironment = false;

function add(set: Set<string>, values: Iterable<string | undefined>): void {
  const { size } = set;
  for (const value of values) if (value !== undefined && !SWITCH.test(value)) set.add(value);
  if (set.size > size) current = undefined;
}

/** Returns the mask for the secrets that are known now. It does not change when more secrets become known. */
export function currentMask(): Mask {
  if (!hasReadEnvironment) addEnvironment();
  return (current ??= new Mask(secrets, publicNames));
}

/** Masks the known secrets and the passwords of URLs in a text that is meant for people. */
export const masked = (text: string): string => currentMask().text(text);

/** Like {@link masked}, but for JSON, of which only the strings change. See {@link Mask.json}. */
export const maskedJson = (json: string): string => currentMask().json(json);

/** Returns plain data with its secrets masked. If it has none, the result is the same object. */
export function maskedCopy<T>(data: T): T {
  if (typeof data !== 'string' && typeof data !== 'object') return data;
  const json = JSON.stringify(data, (_, value: unknown) =>
    typeof value === 'bigint' ? String(value) : value,
  );
  const result = maskedJson(json);
  return result === json ? data : (JSON.parse(result) as T);
}

/** Returns the known secrets, so that another process can pass them to {@link addSecrets}. */
export const knownSecrets = (): readonly string[] => [...secrets];

/** Makes this process mask the values from now on. */
export const addSecrets = (values: Iterable<string | undefined>): void => add(secrets, values);

/**
 * Declares names that results must show, such as those of nodes and directories. A secret that is part of such a name
 * is masked only where it is labeled as a secret.
 */
export const addPublicNames = (names: Iterable<string | undefined>): void => add(publicNames, names);

/** Adds the secrets in the environment of this process. Call it again after loading code that may set variables. */
export function addEnvironment(): void {
  hasReadEnvironment = true;
  addVariables(process.env);
}

/** Adds the values of those variables that hold secrets, and the passwords within these values. */
export function addVariables(variables: Variables): void {
  for (const [name, value] of Object.entries(variables)) {
    if (value === undefined || secrets.has(value) || OF_MACHINE.test(name) || OF_PROJECT.test(name)) continue;
    if (!isSecret(name, value) || isPath(value) || (FIELD_KEY.test(name) && WORDS.test(value))) continue;
    // The second form is the account in a string such as `user:password@tcp(db:3306)/shop`.
    addSecrets([
      value,
      /^[\w.-]+:(?!\/\/)(\S+)@/.exec(value)?.[1],
      /^(?:Basic|Bearer) (.+)/.exec(value)?.[1],
    ]);
    addSettings(value);
  }
}

/** Returns true for a path such as that in `SSH_AUTH_SOCK`. A random string may also begin with a slash. */
const isPath = (value: string): boolean =>
  isAbsolute(value) && !/[\s=]/.test(value) && existsSync(/^.*?[\\/][^\\/]+/.exec(value)?.[0] ?? '');

/** Adds the secrets in a command line or a configuration file, such as the value of `--password`. */
export function addSettings(text: string): void {
  addSecrets(passwordsOfUrls(text));
  addMatches(text, SECRET_SETTING);
}

/** Adds each text that a group of the pattern captures, both as it is written and with its quotes unescaped. */
function addMatches(text: string, pattern: RegExp): void {
  for (const [, ...values] of text.matchAll(pattern))
    for (const value of values)
      if (value !== undefined && !isPath(value))
        addSecrets([value, value.replaceAll(/\\(["\\])|'(')/g, '$1$2')]);
}

/** Adds the secrets among the options of a system or a workload. */
export function addOptions(options: Readonly<Record<string, unknown>> = {}): void {
  for (const [name, value] of Object.entries(options)) {
    if (typeof value !== 'string') continue;
    const isKey = KEY_OPTION.test(name) && !WORDS.test(value);
    if ((isKey || SECRET_OPTION.test(name)) && !isPath(value)) addSecrets([value]);
    addSettings(value);
  }
}

/** Adds the secrets in a recipe, and returns the recipe. */
export function addRecipe(recipe: Recipe): Recipe {
  const { command, env = {}, files = {}, build } = recipe;
  addVariables(env);
  addOptions(build?.args);
  for (const text of [command.join(' '), ...Object.values(files)]) addSettings(text);
  for (const text of Object.values(files)) addMatches(text, SECRET_IN_FILE);
  // No shell reads the words of a command, so a value may also contain spaces and punctuation.
  for (const [i, word] of command.entries()) {
    const [flag, value = command[i + 1]] = SECRET_FLAG.exec(word) ?? [];
    if (flag !== undefined && value !== undefined && !value.startsWith('-') && !isPath(value))
      addSecrets([value]);
  }
  return recipe;
}
