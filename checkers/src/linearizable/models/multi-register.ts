import type { Operation } from '../../history.ts';
import { ILLEGAL, type Model, type KnownModel } from '../../model.ts';
import { print } from './print.ts';
import { malformedRegisterTransactions } from '../../transactions/supported-steps.ts';
import { TRANSACTION } from '../../forms.ts';

/**
 * One read or write within a transaction. For a read, the value is `null` in the transaction's input, and the value
 * that was read in its output.
 */
export type RegisterStep = readonly [f: 'r' | 'w', register: string | number, value: unknown];

export type MultiRegisterOps = {
  readonly txn: { in: readonly RegisterStep[]; out: readonly RegisterStep[] };
};

export type Registers = Readonly<Record<string, unknown>>;

/** The model of several registers that are read and written in atomic transactions. */
export const multiRegister: KnownModel<MultiRegisterOps, Registers> = {
  name: 'multi-register',
  description: {
    operations: { txn: TRANSACTION },
    findMalformed: malformedRegisterTransactions,
    hasInitialValue: true,
  },
  initial: {},
  step(registers, op) {
    let after = registers;
    for (const [f, register, value] of microOperations(op)) {
      // Check own properties only, because a register may have a name such as `constructor`.
      const now = Object.hasOwn(after, register) ? after[register] : null;
      if (f === 'w') after = { ...after, [register]: value };
      else if (op.outcome === 'ok' && print(value) !== print(now)) return ILLEGAL;
    }
    return after;
  },
  readOnly: (op) => microOperations(op).every(([f]) => f === 'r'),
  equals: (a, b) => print(a) === print(b),
  describe: print,
  explain: (registers, op) => `can't perform ${print(op.output ?? op.input)} on ${print(registers)}`,
};

/** Returns a {@link multiRegister} with the given initial values. All other registers are initially `null`. */
export function multiRegisterFrom(initial: Registers): Model<MultiRegisterOps, Registers> {
  return { ...multiRegister, initial };
}

function microOperations(op: Operation<MultiRegisterOps>): readonly RegisterStep[] {
  return op.outcome === 'ok' && op.output ? op.output : op.input;
}
