import { ILLEGAL, linearizable, type Model } from 'knossos-js';
import type { Workload } from 'labrys';

export type AccountOps = {
  deposit: { in: number; out: void };
  withdraw: { in: number; out: boolean };
  balance: { in: void; out: number };
};

const model: Model<AccountOps, number> = {
  name: 'overdrafts',
  initial: 0,
  step(balance, op) {
    if (op.f === 'deposit') return balance + op.input;
    if (op.f === 'balance') return op.outcome !== 'ok' || op.output === balance ? balance : ILLEGAL;
    const isCovered = balance - op.input >= -50;
    if (op.outcome === 'ok' && op.output !== isCovered) return ILLEGAL;
    return isCovered ? balance - op.input : balance;
  },
};

const workload: Workload<AccountOps, object> = {
  name: 'overdrafts',
  about: 'deposits and withdraws money, down to a balance of -50',
  defaults: {},
  reads: ['balance'],
  *main(_, random) {
    for (;;) {
      const key = `account${random.below(4)}`;
      const draw = random.fraction();
      if (draw < 0.2) yield { f: 'balance', key };
      else yield { f: draw < 0.55 ? 'deposit' : 'withdraw', key, value: 1 + random.below(40) };
    }
  },
  checkers: () => [linearizable(model)],
  sometimes: () => ({}),
};

export default workload;
