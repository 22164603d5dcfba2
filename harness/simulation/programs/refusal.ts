import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { EnvironmentError } from '../../errors.ts';
import { installCommand } from '../../support/hints.ts';
import type { Refusal } from './protocol.ts';
import { REASONS } from './reasons.ts';

const OWN_FRAME = /^node:|simulation\/programs\/(thread|clients)|labrys\/dist\/chunks/;

/**
 * Maps npm packages that need a native add-on to pure JavaScript replacements with the same interface. Packages that
 * store data are not listed, because an in-memory replacement would lose the data when the node is killed.
 */
const WITHOUT_ADD_ON = new Map([['bcrypt', 'bcryptjs']]);

/**
 * Extracts the locations from a stack trace as `path:line`, starting with the innermost. Only the frames of the program
 * and its packages are included.
 */
const placesIn = (stack: string): string[] =>
  [...stack.matchAll(/^ {4}at (?:.*? \(|async )?(.+):(\d+):\d+\)?$/gm)].flatMap(([, file = '', line]) =>
    OWN_FRAME.test(file) ? [] : `${file.startsWith('file:') ? fileURLToPath(file) : file}:${line}`,
  );

/** Returns the npm package that contains a path, or undefined if the path is not in node_modules. */
function packageOf(path: string): { readonly name: string; readonly withVersion: string } | undefined {
  const [folder, name] = /^.*[/\\]node_modules[/\\]((?:@[^/\\]+[/\\])?[^/\\]+)/.exec(path) ?? [];
  if (name === undefined) return undefined;
  try {
    const { version } = JSON.parse(readFileSync(`${folder}/package.json`, 'utf8')) as { version?: string };
    return { name, withVersion: version === undefined ? name : `${name} ${version}` };
  } catch {
    return { name, withVersion: name };
  }
}

/**
 * Creates the error that aborts a run when a program uses an unsupported feature. The error says what was used, why it
 * cannot be simulated, which package and line used it, and what to do about it.
 *
 * @param shorten Converts the paths in a string to relative paths.
 */
export function refusal(
  node: string,
  [, topic, detail, stack]: Refusal,
  shorten: (text: string) => string,
): EnvironmentError {
  const { what, why, instead } = REASONS[topic];
  const places = placesIn(stack);
  // A native add-on is usually loaded by a utility package such as `bindings`, but the error should name the package
  // that contains the add-on.
  const owner = topic === 'addOn' ? packageOf(detail) : undefined;
  const asking = places.find((place) => owner && packageOf(place)?.name === owner.name) ?? places[0];
  const own = places.findIndex((place) => packageOf(place) === undefined);
  const [inner, outer] = [packageOf(asking ?? ''), packageOf(places[own - 1] ?? '')];
  const through = outer && outer.name !== inner?.name ? ` through ${outer.withVersion}` : '';
  const origin = own > 0 ? `, called from ${places[own]}${through}` : '';
  const where =
    asking &&
    `. The call comes from ${inner ? `the package ${inner.withVersion} at ` : ''}${asking}${origin}`;
  const other = WITHOUT_ADD_ON.get(owner?.name ?? '');
  const text = `${node} uses ${what}${detail && ` (${detail})`}. This cannot be simulated, because ${why}${where ?? ''}`;
  return new EnvironmentError(shorten(text), {
    hint: other
      ? `Add \`replacedPackages: { ${owner?.name}: '${other}' }\` to the system, after \`${installCommand(other)}\`.`
      : instead,
  });
}
