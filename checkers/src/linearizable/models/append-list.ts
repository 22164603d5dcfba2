import { ILLEGAL, type KnownModel } from '../../model.ts';
import { closureByElement } from './by-element.ts';
import { print } from './print.ts';
import { hashTexts, sameTexts } from './set.ts';
import { having } from '../../checker-description.ts';
import { PUT, READ_ALL } from '../../forms.ts';
import { readWithInput } from '../../unlike-written.ts';

export type AppendListOps = {
  readonly append: { in: unknown; out: unknown };
  readonly read: { in: void; out: readonly unknown[] | null };
};

/**
 * The model of an append-only list that is initially empty. A successful read that returns `null` is treated as
 * returning the empty list.
 */
export const appendList: KnownModel<AppendListOps, readonly string[]> = {
  name: 'append-list',
  description: {
    operations: { append: PUT, read: READ_ALL },
    suggestedBy: having(['append']),
    findUnsuitable: readWithInput,
  },
  initial: [],
  growth: { append: 'append', read: 'read', contents: 'list' },
  step(elements, op) {
    if (op.f === 'append') return [...elements, print(op.input)];
    return op.outcome !== 'ok' || sameTexts(elementsOf(op.output).map(print), elements) ? elements : ILLEGAL;
  },
  readOnly: (op) => op.f === 'read',
  equals: sameTexts,
  hash: hashTexts,
  describe: (elements) => `[${elements.join(', ')}]`,
  explain: (elements, op) => `can't read ${print(op.output)} from [${elements.join(', ')}]`,
  closure: (all) =>
    closureByElement(all, (op) =>
      op.f === 'append'
        ? { changes: [op.input] }
        : { reads: op.outcome === 'ok' ? elementsOf(op.output) : [] },
    ),
};

function elementsOf(output: unknown): readonly unknown[] {
  return (output ?? []) as readonly unknown[];
}
