/**
 * Masks secrets in a history without changing its verdict. Each distinct secret gets its own number, so two strings are
 * equal after masking exactly if they were equal before.
 */
import type { Key } from 'knossos-js';
import { wordingOf } from '../support/error-kinds.ts';
import { isTerm, MASK, type Mask } from '../support/mask.ts';
import { currentMask } from '../support/secrets.ts';
import type { Annotation } from './annotations.ts';
import type { Requirements } from './plan.ts';

type Patterns = NonNullable<Requirements['expectedErrors']>;

/** Matches the fields of annotations that hold error messages or a program's output. */
const ERROR_FIELD = /Errors$|^(message|error|lastLines)$/;

/** Returns the expected errors that may be written to `plan.json`, which are those that contain no secret. */
export const recordablePatterns = (patterns: Patterns, mask = currentMask()): Patterns =>
  patterns.filter(({ source }) =>
    [source, source.replaceAll(/\\(\W)/g, '$1')].every((text) => mask.data(text) === text),
  );

export class HistoryMask {
  readonly #patterns: Patterns;
  readonly #numbers = new Map<string, number>();
  /** Says whether an error was expected, if the patterns no longer give that answer after masking. */
  readonly #wasExpected = new Map<string, boolean>();
  #fixed: { readonly mask: Mask; readonly all: RegExp[]; readonly recorded: RegExp[] } | undefined;

  constructor(expectedErrors: Patterns = []) {
    this.#patterns = expectedErrors;
  }

  /** The secrets are fixed at the first event, so that a value is never masked in only a part of the history. */
  get #rules() {
    if (this.#fixed) return this.#fixed;
    const mask = currentMask();
    const recorded = compiled(recordablePatterns(this.#patterns, mask));
    return (this.#fixed = { mask, all: compiled(this.#patterns), recorded });
  }

  readonly #replacement = (secret: string): string => {
    if (!this.#numbers.has(secret)) this.#numbers.set(secret, this.#numbers.size + 1);
    return `${MASK.slice(0, -1)}${this.#numbers.get(secret)}]`;
  };

  readonly #data = (text: string): string => this.#rules.mask.data(text, this.#replacement);

  key(key: Key | undefined): Key | undefined {
    return typeof key === 'string' ? this.#data(key) : key;
  }

  /** Masks the JSON of an operation's input or output. */
  value(json: string): string {
    return json.includes('"') ? this.#rules.mask.json(json, this.#data) : json;
  }

  error(message: string): string {
    const { mask, all, recorded } = this.#rules;
    let result = mask.text(message, this.#replacement);
    if (result === message && all.length === recorded.length) return message;
    // If a secret is an ordinary word such as `checksum`, the judge may need that word.
    if (result !== message && wordingOf(result) !== wordingOf(message)) result = this.#data(message);
    const isExpected = matches(all, message);
    if (isExpected !== matches(all, result) || isExpected !== matches(recorded, result))
      this.#wasExpected.set(result, isExpected);
    return result;
  }

  /** Returns the masked JSON of an annotation. */
  annotation(annotation: Annotation): string {
    const { mask } = this.#rules;
    const isFailure = annotation.name === 'failed' || annotation.name === 'client failure';
    const json = mask.json(JSON.stringify(annotation), (text, field) => {
      if (ERROR_FIELD.test(field ?? '') || (isFailure && field === 'what')) return this.error(text);
      return isTerm(text, field) ? text : this.#data(text);
    });
    if (annotation.name !== 'phase' || annotation.what !== 'end') return json;
    for (const { message } of annotation.details?.hiddenErrors ?? []) this.error(message);
    if (this.#wasExpected.size === 0) return json;
    const end = JSON.parse(json) as typeof annotation;
    const maskedErrors = [...this.#wasExpected].map(([message, isExpected]) => ({ message, isExpected }));
    return JSON.stringify({ ...end, details: { ...end.details, maskedErrors } });
  }
}

const compiled = (patterns: Patterns): RegExp[] =>
  patterns.map(({ source, flags }) => new RegExp(source, flags));

const matches = (patterns: readonly RegExp[], message: string): boolean =>
  patterns.some((pattern) => message.search(pattern) >= 0);
