/** Defines the names that `--model` accepts, and how error messages describe them. */
import { LEVEL_MODELS, modelsNamed, type ModelName } from '../consistency-models.ts';
import { checkers } from '../named-checkers.ts';
import { unsupportedLevel } from '../transactions/levels.ts';

/**
 * The names of the data types and invariants. They are the keys of `checkers`, minus the names of consistency models.
 */
export const TYPE_NAMES: readonly string[] = [...checkers.keys()]
  .filter((name) => !modelsNamed(name))
  .toSorted();

/**
 * Formats a list of models for a message. If the list includes every isolation level, only a few of the levels are
 * spelled out.
 */
export function listOfModels(models: readonly ModelName[]): string {
  if (!LEVEL_MODELS.every((level) => models.includes(level))) return models.join(', ');
  const others = models.filter((model) => !LEVEL_MODELS.includes(model));
  return [...others, 'read-committed, snapshot-isolation, serializable or another isolation level'].join(
    ', ',
  );
}

/** Explains why a string is not accepted as the name of a consistency model. */
export function unknownModel(word: string): string {
  return unsupportedLevel(word) ?? 'there is no such consistency model';
}
