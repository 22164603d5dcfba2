import { ILLEGAL, type KnownModel, type Model } from '../../model.ts';
import { registerClosure } from './register-closure.ts';
import { print } from './print.ts';
import { having, type Form, type Signature, type Signatures } from '../../checker-description.ts';
import { isMissing, READ, SUCCESS_OR_COUNT, UPDATE, WRITE } from '../../forms.ts';
import { readWithInput } from '../../unlike-written.ts';

const PAIR: Form = {
  matches: (value) => Array.isArray(value) && value.length === 2,
  description: 'a compare-and-set of the form [expected new]',
};

const DELETE: Signature = { ...UPDATE, input: { matches: isMissing, description: 'a delete without input' } };

export const REGISTER: Signatures = { read: READ, write: WRITE, delete: DELETE };
export const CAS_REGISTER: Signatures = {
  ...REGISTER,
  cas: {
    input: PAIR,
    output: SUCCESS_OR_COUNT,
    values: ({ input }) => [['written', Array.isArray(input) ? input[1] : undefined]],
  },
};

export type RegisterOps = {
  readonly read: { in: void; out: unknown };
  readonly write: { in: unknown; out: void };
  /** Deletes the value, which is the same as writing `null`. */
  readonly delete: { in: void; out: void };
};

export type CasRegisterOps = RegisterOps & {
  /**
   * A compare-and-set. It returns `false` if it was rejected because the register held a different value, which counts
   * as a normal response rather than a failure.
   */
  readonly cas: { in: readonly [from: unknown, to: unknown]; out: boolean };
};

export const REGISTER_ACTIONS = { read: 'read', write: 'write', delete: 'write', cas: 'cas' } as const;

/**
 * The model of a register with compare-and-set. The following history is legal:
 *
 * ```
 * write 1 ─ read → 1 ─ cas 1→2 true ─ cas 1→3 false ─ read → 2
 * ```
 *
 * Values are compared as JSON. An `ok` compare-and-set without an output counts as successful.
 */
export const casRegister: KnownModel<CasRegisterOps, unknown> = {
  name: 'cas-register',
  description: {
    operations: CAS_REGISTER,
    suggestedBy: having(['cas']),
    findUnsuitable: readWithInput,
    hasInitialValue: true,
  },
  initial: null,
  register: REGISTER_ACTIONS,
  step(value, op) {
    switch (op.f) {
      case 'read':
        return op.outcome !== 'ok' || same(op.output, value) ? value : ILLEGAL;
      case 'write':
        return op.input;
      case 'delete':
        return null;
      case 'cas': {
        const [from, to] = op.input;
        const swaps = same(from, value);
        if (op.outcome === 'ok' && swaps !== (op.output !== false)) return ILLEGAL;
        return swaps ? to : value;
      }
    }
  },
  readOnly: (op) => op.f === 'read' || op.output === false,
  equals: same,
  describe: print,
  explain(value, op) {
    if (op.f === 'read') return `can't read ${print(op.output)}: the register holds ${print(value)}`;
    const [from, to] = op.input as readonly [unknown, unknown];
    return op.output === false
      ? `the compare-and-set from ${print(from)} to ${print(to)} should have succeeded, because the register holds ${print(value)}`
      : `can't replace ${print(from)} with ${print(to)}: the register holds ${print(value)}`;
  },
  closure: (whole) => registerClosure(whole, (f) => REGISTER_ACTIONS[f as 'read']),
};

/** Returns a {@link casRegister} that starts with the given value instead of `null`. */
export function casRegisterFrom(initial: unknown): Model<CasRegisterOps, unknown> {
  return { ...casRegister, initial };
}

/** The model of a plain read/write register, which is a {@link casRegister} without compare-and-set. */
export const register: KnownModel<RegisterOps, unknown> = {
  // The cast is safe because every operation of a plain register is also an operation of a `casRegister`.
  ...(casRegister as unknown as Model<RegisterOps, unknown>),
  name: 'register',
  description: { ...casRegister.description, operations: REGISTER, suggestedBy: having(['read'], ['write']) },
  register: { read: 'read', write: 'write', delete: 'write' },
};

/** Returns a {@link register} that starts with the given value instead of `null`. */
export function registerFrom(initial: unknown): Model<RegisterOps, unknown> {
  return { ...register, initial };
}

function same(a: unknown, b: unknown): boolean {
  if (a === b || (Number.isNaN(a) && Number.isNaN(b))) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  return print(a) === print(b);
}
