import type { ModelName } from 'knossos-js';
import { UsageError } from '../errors.ts';
import type { Project } from '../provision/docker/compose/project.ts';
import type { RuntimeName } from '../runtime.ts';
import { usesImages } from '../settings.ts';
import { intolerancesOf, quorumNeededBy, type Settings, type System } from '../system.ts';
import { needsImage } from './check-recipes.ts';
import { addSecretsOfTest, wordsOf } from './command-line.ts';
import { withRuntimeOf } from './compose/compose-file.ts';
import { drawTest } from './swarm/draw-test.ts';
import { isSwarm } from './parse.ts';
import { defaultNodes } from './create-plan.ts';
import { availableNames, systemOptions } from './plugin-options.ts';
import { combinations, parseModels, refutableBy } from './select-models.ts';
import { withRuntimeHere } from './select-runtime.ts';
import { selectSystem } from './select-system.ts';
import type { SwarmRole } from './swarm/role.ts';
import { seedOf, type TestOptions } from './test-options.ts';
import { addEnvironment, addOptions } from '../support/secrets.ts';
import { MASK } from '../support/mask.ts';

/**
 * A test whose system has been loaded and whose options have been resolved. It is the input to all later steps of
 * {@link prepare}.
 */
export interface ResolvedTest {
  /** The name or path by which the system was loaded. */
  readonly specifier: string;
  readonly system: System;
  /** The system's compose file, if it has one. */
  readonly project: Project | undefined;
  /**
   * The given options, supplemented with a seed, the full names of the models, and any random choices that a swarm
   * made.
   */
  readonly options: TestOptions & { readonly seed: number; readonly model: readonly ModelName[] | undefined };
  /** The test's purpose, if it belongs to a swarm. */
  readonly role?: SwarmRole | undefined;
  readonly runtime: RuntimeName;
  /** The value of `--nemesis`, or its default. */
  readonly nemesis: string;
  /** The settings that are passed to the system's own functions. */
  readonly settings: Settings;
}

/** Loads the system and resolves the options. Throws a {@link UsageError} if the system does not accept them. */
export async function resolveTest(specifier: string, requested: TestOptions): Promise<ResolvedTest> {
  const forFile = withRuntimeOf(specifier, requested);
  addSecretsOfTest({ system: specifier, options: requested });
  requireUnmasked(wordsOf({ system: specifier, options: requested }));
  const { system, project, account, variables = {} } = await selectSystem(specifier, forFile);
  // The system's file may have loaded more variables.
  addEnvironment();
  const withVariables =
    Object.keys(variables).length === 0
      ? forFile
      : { ...forFile, options: { ...forFile.options, ...variables } };
  const { options, role } = await completeOptions(system, withRuntimeHere(system, specifier, withVariables));
  const { runtime = 'local', nemesis = options.upgrade ? 'upgrade' : 'none', bug } = options;
  const chosen = { options: systemOptions(system, options.options), bug, ...(account && { account }) };
  addOptions(chosen.options);
  if (bug !== undefined && !Object.hasOwn(system.bugs ?? {}, bug))
    throw new UsageError(`${system.name} has no bug called ${JSON.stringify(bug)}`, {
      hint: availableNames(Object.keys(system.bugs ?? {})),
    });
  const test = {
    specifier,
    system: withoutAbsentLeaders(system, chosen.options),
    project,
    options,
    role,
    runtime,
    nemesis,
    settings: { ...chosen, runtime },
  };
  const resolved = runtime === 'vm' ? inGuest(test) : test;
  requireEffectiveOptions(resolved);
  return resolved;
}

/** Removes `leaders` from a system that has none with these options. See {@link System.intolerantOf}. */
function withoutAbsentLeaders(system: System, options: Settings['options']): System {
  if (!intolerancesOf(system, options).includes('leaders')) return system;
  const { leaders: _, ...rest } = system;
  return rest;
}

/** Rejects a recorded command in which a secret was masked, because it would run a different test. */
function requireUnmasked(words: readonly string[]): void {
  const word = words.find((one) => one.includes(MASK));
  if (word !== undefined)
    throw new UsageError(`${word}: this option contained a secret, which was not recorded with the run`, {
      hint: `Run the test with the real value in place of ${MASK}. To shrink or replay such a test, let the system read the secret from an environment variable instead.`,
    });
}

/**
 * Rejects an option that selects a container image if the nodes do not use images. Otherwise the verdict would appear
 * to be about a version that never ran.
 */
function requireEffectiveOptions({ system, options, runtime, settings }: ResolvedTest): void {
  if (usesImages(settings.runtime)) return;
  for (const [name, value] of Object.entries(options.options ?? {})) {
    const { selectsImage, install } = system.options?.[name] ?? {};
    if (selectsImage && !(install && runtime === 'local'))
      throw new UsageError(
        `--option ${name}=${value} selects a container image, but the runtime ${runtime} would start the installed ${system.name}`,
        {
          hint: `Use ${runtime === 'vm' ? '--use-image' : '--runtime docker'}. Alternatively, omit the option and put the version you want first on the PATH.`,
        },
      );
  }
}

/** Picks a random seed if none was given and, for a swarm, uses it to choose the options that were left unspecified. */
async function completeOptions(
  system: System,
  given: TestOptions,
): Promise<Pick<ResolvedTest, 'options' | 'role'>> {
  const seed = seedOf(given);
  const model = given.model && parseModels(given.model, combinations(await refutableBy(system)));
  const drawn = isSwarm(given.nemesis) ? await drawTest(system, given, seed, model) : undefined;
  const options = { ...(drawn?.options ?? given), seed, model };
  const quorum = quorumNeededBy(system, options.nodes ?? system.size ?? defaultNodes);
  if (quorum) options.quorum ??= quorum;
  return { options, role: drawn?.role };
}

/**
 * Adapts a test to the `vm` runtime, which has no recipes of its own. Its nodes are started as on `docker` if they need
 * an image, and as on `local` otherwise.
 */
function inGuest(test: ResolvedTest): ResolvedTest {
  const useImage = test.options.useImage ?? needsImage(test.system, test.settings);
  return {
    ...test,
    options: { ...test.options, useImage },
    settings: { ...test.settings, runtime: useImage ? 'docker' : 'local' },
  };
}
