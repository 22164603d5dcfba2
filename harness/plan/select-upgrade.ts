import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { UsageError } from '../errors.ts';
import { needFailingDisks, type Fault } from '../fault.ts';
import type { Plan } from '../record/plan.ts';
import type { ClusterSpec, Member, Recipe } from '../runtime.ts';
import { usesImages, type Settings } from '../settings.ts';
import { docs } from '../support/hints.ts';
import { argumentsOf } from '../support/shell-words.ts';
import type { System } from '../system.ts';
import { checkRecipes, exampleMembers } from './check-recipes.ts';
import { systemOptions } from './plugin-options.ts';
import type { Pairs } from './test-options.ts';

const PAGE = 'how-to/upgrades.md';

/** Throws a {@link UsageError} unless the fault `upgrade` and the option `--upgrade` are given together. */
export function requireBoth(
  faults: ReadonlyMap<string, Fault>,
  upgrade: Pairs | undefined,
  system: System,
): void {
  const isWanted = [...faults.values()].some(({ needs }) => needs.includes('upgrade'));
  if (!isWanted && upgrade !== undefined)
    throw new UsageError('--upgrade names a new version, but no fault installs it', {
      hint: 'Add `upgrade` to --nemesis, as in --nemesis upgrade,partition.',
    });
  if (!isWanted || upgrade !== undefined) return;
  const { choices = [], default: usual } = system.options?.['version'] ?? {};
  const other = choices.findLast((version) => version !== usual);
  const general = system.compose
    ? '--upgrade SERVICE=IMAGE, or --upgrade VARIABLE=VALUE'
    : '--upgrade image=IMAGE, --upgrade command=PROGRAM, or a system option';
  throw new UsageError('--nemesis upgrade needs a version to upgrade to', {
    hint: `Add ${other === undefined ? general : `--upgrade version=${other}`}. See ${docs(PAGE)}.`,
  });
}

/**
 * Returns the recipes for the new version that `--upgrade` describes. Each name in `--upgrade` must be an option of the
 * system, `image` or `command`. Throws a {@link UsageError} if a name is unknown, or if no node would change.
 */
export function upgradedRecipes(
  upgrade: Pairs,
  { plan, system, settings }: { readonly plan: Plan; readonly system: System; readonly settings: Settings },
  faults: ReadonlyMap<string, Fault>,
): ClusterSpec['upgrade'] {
  const isOfRecipe = (name: string): boolean =>
    ['image', 'command'].includes(name) && !Object.hasOwn(system.options ?? {}, name);
  const [image, command] = ['image', 'command'].map((name) =>
    isOfRecipe(name) ? upgrade[name]?.toString() : undefined,
  );
  const changed = Object.entries(upgrade).filter(([name]) => !isOfRecipe(name));
  const options = { ...settings.options, ...Object.fromEntries(changed) };
  const unknown = changed.find(([name]) => !Object.hasOwn(system.options ?? {}, name));
  if (unknown)
    throw new UsageError(
      `--upgrade ${unknown.join('=')}: ${system.name} has no option ${JSON.stringify(unknown[0])}`,
      {
        hint: `Available: ${[...new Set([...Object.keys(system.options ?? {}), 'image', 'command'])].join(', ')}.`,
      },
    );
  const next = { ...settings, options: systemOptions(system, options) };
  // Make relative paths absolute, because local nodes run in their data directories.
  const words = argumentsOf(command ?? '').map((word) =>
    settings.runtime === 'local' && /^\.\.?\//.test(word) ? resolve(word) : word,
  );
  const recipe = (self: Member, members: readonly Member[]): Recipe => {
    const usual = system.recipe(self, members, next);
    return {
      ...usual,
      ...(image !== undefined && { image, build: undefined }),
      command: [...words, ...usual.command.slice(words.length)],
    };
  };
  checkRecipes(plan, { ...system, recipe }, next);

  const inContainers = usesImages(settings.runtime);
  const differs = (self: Member, members: readonly Member[], parts: readonly (keyof Recipe)[]): boolean => {
    const [before, after] = [system.recipe(self, members, settings), recipe(self, members)];
    return parts.some((part) => !isDeepStrictEqual(before[part], after[part]));
  };
  const members = exampleMembers(plan, system);
  const changesImage = members.some((self) => differs(self, members, IMAGE));
  const parts = [...(['command', 'env', 'files', 'upload'] as const), ...(inContainers ? IMAGE : [])];
  if (!members.some((self) => differs(self, members, parts)))
    throw new UsageError(
      `--upgrade: with the runtime ${settings.runtime}, the new version is the same as the old one`,
      {
        hint: changesImage
          ? 'The new version differs only in its image, so add --runtime docker. Alternatively, name its program, as in --upgrade command=/opt/new/server.'
          : `The new version’s command, environment variables, files or image must differ. See ${docs(PAGE)}.`,
      },
    );
  if (inContainers && changesImage && needFailingDisks(faults.values()))
    throw new UsageError(
      '--upgrade: a fault-injecting disk cannot be moved to a container with a different image',
      {
        hint: `Omit ${[...faults.values()]
          .filter((fault) => needFailingDisks([fault]))
          .map(({ name }) => name)
          .join(', ')}.`,
      },
    );
  return (self, all) => (differs(self, all, parts) ? recipe(self, all) : undefined);
}

const IMAGE = ['image', 'build'] as const;
