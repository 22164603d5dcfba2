import { ILLEGAL, type KnownModel } from '../../model.ts';
import { registerClosure } from './register-closure.ts';
import { SUCCESS } from '../../forms.ts';
import { having, type MalformedOperation } from '../../checker-description.ts';
import type { History } from '../../history.ts';
import { tokensThatGoBack, zerosAsAnswers } from './lock.ts';

export type MutexOps = {
  /**
   * Tries to acquire the mutex. An `ok` output of `false` means that the mutex was already held, and any other `ok`
   * output means that it was acquired.
   */
  readonly acquire: { in: void; out: unknown };
  readonly release: { in: void; out: unknown };
};

/**
 * The model of a mutex without an owner, which any process may release, as in Knossos. Viewed as a register, acquiring
 * it is a compare-and-set from `false` to `true`, and releasing it is the reverse.
 */
export const mutex: KnownModel<MutexOps, boolean> = {
  name: 'mutex',
  description: {
    operations: { acquire: { output: SUCCESS }, release: { output: SUCCESS } },
    findMalformed: zerosAsAnswers,
    suggestedBy: having(['acquire'], ['release']),
    findUnsuitable: tokenThatGoesBack,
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
    `can't ${op.output === false ? 'reject ' : ''}${op.f}: the lock is ${held ? 'held' : 'free'}`,
  closure: (whole) => registerClosure(whole, (f) => (f === 'acquire' ? [false, true] : [true, false])),
};

/**
 * Finds the first acquire that seems to have returned a smaller fencing token than the previous acquire. The mutex
 * model would overlook that violation, so it is unsuitable for such a history. The search takes linear time.
 */
function tokenThatGoesBack(history: History): MalformedOperation | undefined {
  for (const [{ id, output }] of tokensThatGoBack(history))
    return {
      id,
      at: 'return',
      expected: 'no fencing token (only the lock model checks tokens)',
      found: output,
    };
  return undefined;
}
