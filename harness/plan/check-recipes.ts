import { statSync } from 'node:fs';
import { join, normalize, resolve } from 'node:path';
import { commandPath } from '../support/command-path.ts';
import { LabrysError, UsageError } from '../errors.ts';
import type { Plan } from '../record/plan.ts';
import { checkInterpreter, missingCommand } from '../support/missing-command.ts';
import type { Member, Recipe } from '../runtime.ts';
import { nodeCommand } from '../simulation/programs/command.ts';
import { locatedMessage, locationOf } from '../support/source-location.ts';
import type { Settings, System } from '../system.ts';
import { problemsOfRecipe } from './plugin-schemas.ts';
import { addRecipe } from '../support/secrets.ts';

/**
 * Does a dry run of the system's `recipe` before anything is started, using placeholders for the run's nodes. If the
 * call fails or returns an invalid recipe, this throws a {@link UsageError} with the file and line. It throws an
 * {@link EnvironmentError} if the program is not installed on this machine, or if the simulation cannot run it.
 */
export function checkRecipes(plan: Plan, system: System, settings: Settings): void {
  if (plan.runtime === 'sim' && system.simulation !== undefined) return;
  if (system.compose !== undefined) return;
  const members = exampleMembers(plan, system);
  // If the nodes get their files from an image or an upload, check only the first node. All nodes have the same files,
  // and listing the files takes time.
  for (const self of settings.runtime === 'local' || plan.runtime === 'sim' ? members : members.slice(0, 1)) {
    const recipe = recipeFor(self, members, system, settings);
    const problems = problemsOfRecipe(recipe);
    if (problems.length > 0)
      throw new UsageError(
        `${positionOf(system, members, settings) ?? plan.system}: the recipe of ${system.name} for ${self.name} is not valid:\n${problems.map((line) => `  - ${line}`).join('\n')}`,
        { hint: "It should look like { command: ['my-server', '--port', '8080'] }." },
      );
    addRecipe(recipe);
    if (plan.runtime === 'sim') nodeCommand(recipe);
    else if (settings.runtime !== 'local') continue;
    else {
      const name = programOf(recipe.command);
      const program = commandPath(name, recipe.env?.['PATH']);
      if (program === undefined) throw missingCommand(name);
      checkInterpreter(program);
    }
    const relativePath = recipe.command.find(
      (word, i) => i > 0 && /^\.\.?\//.test(word) && statSync(word, { throwIfNoEntry: false })?.isFile(),
    );
    if (relativePath !== undefined && recipe.files?.[normalize(relativePath)] === undefined)
      throw new UsageError(
        `the recipe of ${system.name} names the file ${relativePath}, but each node runs in its own data directory`,
        { hint: `Use an absolute path: join(import.meta.dirname, '${normalize(relativePath)}').` },
      );
  }
}

/**
 * Returns true if the recipe starts a Node program and has no image for it. Returns false if the recipe fails, which
 * {@link checkRecipes} reports later.
 */
export function startsNodeWithoutImage(system: System, settings: Settings): boolean {
  const recipe = firstRecipe(system, settings);
  try {
    return recipe !== undefined && nodeCommand(recipe) !== undefined && !hasImage(recipe);
  } catch {
    return false;
  }
}

/** Returns true if the system's program is not installed on this machine, but the system has a container image. */
export function needsImage(system: System, settings: Omit<Settings, 'runtime'>): boolean {
  const { command = [], env } = firstRecipe(system, { ...settings, runtime: 'local' }) ?? {};
  if (commandPath(programOf(command), env?.['PATH']) !== undefined) return false;
  return hasImage(firstRecipe(system, { ...settings, runtime: 'docker' }));
}

/** Returns the program that a command runs. For `bash -c SCRIPT NAME`, that is NAME if the script runs `$0`. */
function programOf([name = '', flag, script = '', first]: readonly string[]): string {
  const runsFirst = /^(ba)?sh$/.test(name) && flag === '-c' && /(^|\bexec )"?\$0\b/m.test(script);
  return runsFirst && first !== undefined && !script.includes('PATH=') ? first : name;
}

const hasImage = (recipe: Recipe | undefined): boolean => (recipe?.image ?? recipe?.build) !== undefined;

/** Returns the recipe of the first node, or undefined if `recipe` throws or returns something invalid. */
function firstRecipe(system: System, settings: Settings): Recipe | undefined {
  const members = Array.from({ length: system.size ?? 3 }, (_, i) =>
    exampleMember(`n${i + 1}`, i + 1, system),
  );
  try {
    const recipe = system.recipe(members[0]!, members, settings);
    return problemsOfRecipe(recipe).length === 0 ? recipe : undefined;
  } catch {
    return undefined;
  }
}

function recipeFor(self: Member, members: readonly Member[], system: System, settings: Settings) {
  try {
    return system.recipe(self, members, settings);
  } catch (error) {
    if (error instanceof LabrysError) throw error;
    throw new UsageError(`the recipe of ${system.name} failed: ${locatedMessage(error)}`, {
      cause: error,
      hint: 'The recipe is called for each node before the run, and must return a description of how to start that node.',
    });
  }
}

/**
 * Returns a source code location to show in errors about a recipe. To find the location, this function calls `recipe`
 * and records where `recipe` last reads a property of a cluster member, such as its address. That is usually the line
 * that builds the node's command.
 */
function positionOf(system: System, members: readonly Member[], settings: Settings): string | undefined {
  let position: string | undefined;
  const traced = members.map(
    (member) =>
      new Proxy(member, {
        get(target, name) {
          position = locationOf(new Error('used here')) ?? position;
          return target[name as keyof Member];
        },
      }),
  );
  recipeFor(traced[0] as Member, traced, system, settings);
  return position;
}

/** Returns placeholder members for the run's nodes, whose real addresses are not known yet. */
export const exampleMembers = ({ nodes }: Plan, system: System): readonly Member[] =>
  nodes.map((name, i) => exampleMember(name, i + 1, system));

function exampleMember(name: string, number: number, { ports }: System): Member {
  const host = `10.0.0.${number}`;
  return {
    name,
    number,
    host,
    data: resolve('results', name),
    uploadDir: join('/tmp', name),
    address: (port) => {
      if (ports[port] === undefined) {
        const where = locationOf(new Error('used here'));
        throw new UsageError(
          `${where === undefined ? '' : `${where}: `}the system has no port called ${port}`,
          {
            hint: `Its ports are: ${Object.keys(ports).join(', ')}.`,
          },
        );
      }
      return `${host}:${ports[port]}`;
    },
  };
}
