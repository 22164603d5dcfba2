import { ILLEGAL, type KnownModel } from '../../model.ts';
import { registerClosure } from './register-closure.ts';
import { SUCCESS } from '../../forms.ts';
import { having } from '../../checker-description.ts';

export type MutexOps = {
  /** An `ok` output of `false` means that the mutex was held. Any other `ok` output acquired it. */
  readonly acquire: { in: void; out: unknown };
  readonly release: { in: void; out: unknown };
};

/**
 * A mutex without an owner: any process may release it, as in Knossos. As a register, acquiring is a
 * compare-and-set from `false` to `true`, and releasing is the reverse.
 */
export const mutex: KnownModel<MutexOps, boolean> = {
  name: 'mutex',
  description: {
    operations: { acquire: { output: SUCCESS }, release: { output: SUCCESS } },
    suggestedBy: having(['acquire'], ['release']),
  },
  initial: false,
  register: { acquire: [false, true], release: [true, false] },
  step(held, op) {
    const isAcquire = op.f === 'acquire';
    const succeeds = held !== isAcquire;
    if (op.outcome === 'ok' && succeeds !== (op.output !== false)) return ILLEGAL;
    return succeeds ? isAcquire : held;
  },
  readOnly: (op) => op.output === false,
  describe: (held) => (held ? 'held' : 'free'),
  explain: (held, op) =>
    `can't ${op.output === false ? 'refuse ' : ''}${op.f}: it is ${held ? 'held' : 'free'}`,
  closure: (whole) => registerClosure(whole, (f) => (f === 'acquire' ? [false, true] : [true, false])),
};
