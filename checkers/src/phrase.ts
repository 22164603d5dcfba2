/**
 * Explanations as lists of typed parts. A key or a value may be any text, such as `T1` or `failed`, so a program that highlights
 * values or expands the names of transactions must not search the finished sentence for them. It reads the parts instead.
 */
import type { Anomaly, Precedence, Mention, Part } from './checker.ts';
import type { Key } from './history.ts';

/** A text that knows its parts. In a template without the tag {@link phrase}, it becomes plain text. */
export class Phrase {
  /** No part is empty, and ordinary words are never divided among adjacent parts. */
  readonly parts: readonly Part[];

  constructor(parts: readonly Part[]) {
    const merged: Part[] = [];
    for (const part of parts) {
      const last = merged.at(-1);
      if (typeof part === 'string' && typeof last === 'string') merged[merged.length - 1] = last + part;
      else if (part !== '') merged.push(part);
    }
    this.parts = merged;
  }

  get text(): string {
    return this.parts.map((part) => (typeof part === 'string' ? part : part.text)).join('');
  }

  toString(): string {
    return this.text;
  }

  /** The same phrase, in which `replace` has chosen the words for each mention. */
  withMentions(replace: (mention: Mention, index: number) => Part | Phrase): Phrase {
    return new Phrase(
      this.parts.flatMap((part, index) => {
        const replaced = typeof part === 'string' ? part : replace(part, index);
        return replaced instanceof Phrase ? replaced.parts : replaced;
      }),
    );
  }
}

/** Words with or without parts. */
export type Words = Phrase | string;

const partsOf = (words: unknown): readonly Part[] =>
  words instanceof Phrase ? words.parts : [String(words)];

/** A template tag that keeps the parts of inserted phrases: ``phrase`${asTransaction(3)} read ${asKey('x')}` ``. */
export function phrase(strings: TemplateStringsArray, ...inserted: readonly unknown[]): Phrase {
  return new Phrase(strings.flatMap((words, i) => (i === 0 ? words : [...partsOf(inserted[i - 1]), words])));
}

/** Like `join` of an array, but keeps the parts. */
export function joinPhrases(items: readonly Words[], separator: string): Phrase {
  return new Phrase(items.flatMap((item, i) => [i === 0 ? '' : separator, ...partsOf(item)]));
}

/** The name of a transaction in explanations: `T` and the id of its operation. */
export const asTransaction = (operation: number): Phrase =>
  new Phrase([{ kind: 'transaction', text: `T${operation}`, operation }]);

export const NO_TRANSACTION: Phrase = new Phrase([{ kind: 'transaction', text: 'no transaction' }]);

export const asKey = (key: Key | undefined): Phrase => new Phrase([{ kind: 'key', text: String(key) }]);

/** Marks the printed form of a value. */
export const asValue = (text: string | undefined): Phrase =>
  new Phrase([{ kind: 'value', text: String(text) }]);

/** Marks the printed form of the value that the impossible operation returned. */
export const asAnswer = (text: string): Phrase => new Phrase([{ kind: 'answer', text }]);

export const asQuote = (text: string): Phrase => new Phrase([{ kind: 'quote', text }]);

export const asModel = (name: string): Phrase => new Phrase([{ kind: 'model', text: name }]);

/** The parts to store beside a text. They are left out if they say no more than the text. */
function storedParts(words: Words): readonly Part[] | undefined {
  const parts = partsOf(words);
  return parts.some((part) => typeof part !== 'string') ? parts : undefined;
}

/** A stored text with its parts. If a checker has replaced the text and kept the parts of the former one, they are ignored. */
function restored(text: string, parts: readonly Part[] | undefined): Phrase {
  const whole = parts && new Phrase(parts);
  return whole?.text === text ? whole : new Phrase([text]);
}

/** The fields of an {@link Anomaly} that hold its sentences. */
export type Explained = Pick<Anomaly, 'explanation' | 'explanationParts' | 'summary' | 'summaryParts'>;

/** The fields of an anomaly for an explanation and its summary, to be spread into it. */
export function explained(explanation: Words, summary?: Words): Explained {
  return {
    explanation: String(explanation),
    explanationParts: storedParts(explanation),
    ...(summary !== undefined && { summary: String(summary), summaryParts: storedParts(summary) }),
  };
}

/** The fields of a {@link Precedence} for its reason, to be spread into it. */
export const because = (reason: Words): Pick<Precedence, 'reason' | 'reasonParts'> => ({
  reason: String(reason),
  reasonParts: storedParts(reason),
});

export const explanationOf = ({ explanation, explanationParts }: Explained): Phrase =>
  restored(explanation, explanationParts);

/** The summary of an anomaly, or else its explanation. */
export const briefOf = (anomaly: Explained): Phrase =>
  anomaly.summary === undefined ? explanationOf(anomaly) : restored(anomaly.summary, anomaly.summaryParts);

export const reasonOf = ({ reason, reasonParts }: Precedence): Phrase => restored(reason, reasonParts);

/** The anomaly with one more sentence at the end of its explanation. */
export function withRemark<T extends Explained & Pick<Anomaly, 'rule'>>(anomaly: T, remark: string): T {
  return {
    ...anomaly,
    ...explained(phrase`${explanationOf(anomaly)} ${remark}`),
    ...(anomaly.rule !== undefined && { rule: `${anomaly.rule} ${remark}` }),
  };
}

/** The anomaly with other words for the mentions in its explanation, its summary and the reasons of its cycle. */
export function withMentions(anomaly: Anomaly, replace: (mention: Mention) => Part | Phrase): Anomaly {
  const { summary, cycle } = anomaly;
  return {
    ...anomaly,
    ...explained(
      explanationOf(anomaly).withMentions(replace),
      summary === undefined ? undefined : briefOf(anomaly).withMentions(replace),
    ),
    ...(cycle && {
      cycle: cycle.map((step) => ({ ...step, ...because(reasonOf(step).withMentions(replace)) })),
    }),
  };
}
