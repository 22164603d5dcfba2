import { firstWhere } from '../../tools/binary-search.ts';
import { ILLEGAL, type KnownModel, type Model } from '../../model.ts';
import { closureByElement } from './by-element.ts';
import { print } from './print.ts';
import { BOOLEAN, LIST, PUT, READ } from '../../forms.ts';

export type SetOps = {
  readonly add: { in: unknown; out: unknown };
  readonly remove: { in: unknown; out: unknown };
  readonly contains: { in: unknown; out: boolean };
  /** Returns every element of the set exactly once, in any order. */
  readonly read: { in: void; out: readonly unknown[] };
};

/**
 * The state of a set, with its elements as sorted JSON strings. The hash is the sum of the elements' hashes, so a step
 * can update it in constant time.
 */
interface Elements {
  readonly texts: readonly string[];
  readonly hash: number;
}

/** The model of a set of values that is initially empty. */
export const set: KnownModel<SetOps, Elements> = {
  name: 'set',
  description: {
    operations: { add: PUT, remove: PUT, contains: { output: BOOLEAN }, read: { ...READ, output: LIST } },
  },
  initial: { texts: [], hash: 0 },
  set: { add: 'add', remove: 'remove', contains: 'contains', read: 'read' },
  step(elements, op) {
    const { texts, hash } = elements;
    if (op.f === 'read')
      return op.outcome !== 'ok' || sameTexts((op.output as readonly unknown[]).map(print).toSorted(), texts)
        ? elements
        : ILLEGAL;
    const text = print(op.input);
    const index = indexOf(text, texts);
    const isPresent = texts[index] === text;
    if (op.f === 'contains') return op.outcome !== 'ok' || op.output === isPresent ? elements : ILLEGAL;
    if (isPresent === (op.f === 'add')) return elements;
    return isPresent
      ? { texts: texts.toSpliced(index, 1), hash: (hash - hashTexts([text])) | 0 }
      : { texts: texts.toSpliced(index, 0, text), hash: (hash + hashTexts([text])) | 0 };
  },
  readOnly: (op) => op.f === 'contains' || op.f === 'read',
  equals: (a, b) => sameTexts(a.texts, b.texts),
  hash: ({ hash }) => hash,
  describe: ({ texts }) => `{${texts.join(', ')}}`,
  explain: ({ texts }, op) =>
    `${op.f === 'read' ? "can't read" : `contains ${print(op.input)} can't return`} ${print(op.output)} for {${texts.join(', ')}}`,
  closure: (all) =>
    closureByElement(all, (op) => {
      if (op.f === 'add' || op.f === 'remove') return { changes: [op.input] };
      if (op.f === 'contains') return { reads: [op.input] };
      return { reads: op.outcome === 'ok' ? op.output : [] };
    }),
};

/**
 * A variant of {@link set} in which `add` and `remove` may return whether they changed the set, as they do in Java and
 * Redis.
 */
export const reportingSet: Model<SetOps, Elements> = {
  name: 'reporting-set',
  initial: set.initial,
  equals: set.equals,
  hash: set.hash,
  describe: set.describe,
  readOnly: set.readOnly,
  step(elements, op) {
    const next = set.step(elements, op);
    return isReport(op) && op.output !== (next !== elements) ? ILLEGAL : next;
  },
  explain: (elements, op) =>
    isReport(op)
      ? `${op.f} ${print(op.input)} can't return ${print(op.output)} for {${elements.texts.join(', ')}}`
      : (set.explain?.(elements, op) as string),
};

const isReport = ({ f, output }: { readonly f: string; readonly output?: unknown }): boolean =>
  (f === 'add' || f === 'remove') && typeof output === 'boolean';

/** Returns the index of `text` in the sorted array `texts`, or the index at which it should be inserted. */
function indexOf(text: string, texts: readonly string[]): number {
  return firstWhere(0, texts.length, (i) => texts[i] >= text);
}

export function sameTexts(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((text, i) => text === b[i]);
}

/** Hashes a list of strings by applying FNV-1a to all of their characters. */
export function hashTexts(texts: readonly string[]): number {
  let hash = 0x811c9dc5;
  for (const text of texts) {
    for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
    hash = Math.imul(hash ^ 0x100, 0x01000193);
  }
  return hash >>> 0;
}
