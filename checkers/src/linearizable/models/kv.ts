import { ILLEGAL, type KnownModel } from '../../model.ts';
import { print } from './print.ts';
import { having, type Form } from '../../checker-description.ts';
import { isMissing, orNone, WRITE } from '../../forms.ts';

const NO_INPUT: Form = { matches: isMissing, description: 'no input, and the key as "key" or [key nil]' };
const TEXT: Form = { matches: (value) => typeof value === 'string', description: 'a string' };

export type KvOps = {
  readonly get: { in: void; out: string | null };
  readonly put: { in: string; out: unknown };
  readonly append: { in: string; out: unknown };
};

/**
 * The model of a string that can be read, replaced and appended to, and that is initially empty or missing. This is the
 * key-value store used in distributed systems courses.
 */
export const kv: KnownModel<KvOps, string> = {
  name: 'kv',
  description: {
    operations: {
      // The empty text is the initial value.
      get: {
        input: NO_INPUT,
        output: orNone(TEXT),
        values: ({ output }) => [['read', output === '' ? null : output]],
      },
      put: { ...WRITE, input: TEXT },
      append: { ...WRITE, input: TEXT },
    },
    suggestedBy: having(['get', 'append'], ['get', 'put']),
    // A history without appends is better checked as a register, whose values do not have to be strings.
    prefersRegisters: true,
  },
  initial: '',
  growth: { append: 'append', read: 'get', put: 'put', contents: 'text' },
  step(text, op) {
    if (op.f === 'put') return op.input;
    if (op.f === 'append') return text + op.input;
    return op.outcome !== 'ok' || (op.output ?? '') === text ? text : ILLEGAL;
  },
  readOnly: (op) => op.f === 'get',
  describe: print,
  explain: (text, op) => `can't get ${print(op.output)} from ${print(text)}`,
  /**
   * A counterexample needs a write only if one of its `get` operations returned the written string as part of its
   * result. Any other write was either overwritten before those reads or came after them.
   */
  closure: (all) => (kept) => {
    const keptIds = new Set(kept.map((op) => op.id));
    const texts = kept.flatMap((op) => (op.f === 'get' && op.outcome === 'ok' ? [op.output] : []));
    const occurs = (part: string): boolean =>
      texts.some((text) => typeof text !== 'string' || text.includes(part));
    return all.filter(
      (op) => keptIds.has(op.id) || (op.f !== 'get' && op.outcome !== 'fail' && occurs(op.input)),
    );
  },
};
