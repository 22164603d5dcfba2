/** The words of `--model`, and what errors say about them. */
import { LEVEL_MODELS, modelsNamed, type ModelName } from '../consistency-models.ts';
import { checkers } from '../named-checkers.ts';
import { unsupportedLevel } from '../transactions/levels.ts';

/** The data types and invariants: the names of `checkers` that are no consistency models. */
export const TYPE_NAMES: readonly string[] = [...checkers.keys()]
  .filter((name) => !modelsNamed(name))
  .toSorted();

/** Models for a message. All isolation levels together are abridged. */
export function listOfModels(models: readonly ModelName[]): string {
  if (!LEVEL_MODELS.every((level) => models.includes(level))) return models.join(', ');
  const others = models.filter((model) => !LEVEL_MODELS.includes(model));
  return [...others, 'read-committed, snapshot-isolation, serializable or another isolation level'].join(
    ', ',
  );
}

/** Why a word names no consistency model. */
export function unknownModel(word: string): string {
  return unsupportedLevel(word) ?? 'there is no such consistency model';
}

/** `--model` for what an earlier version took as a level, and as a model beside it. */
export function inPlaceOfLevel(level: string, model?: string): string {
  return `--model ${[...(model ? [model] : []), ...(modelsNamed(level) ?? ['MODEL'])].join(',')}`;
}
