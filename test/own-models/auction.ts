import { ILLEGAL, linearizable, type Model } from 'knossos-js';
import type { Workload } from 'labrys';

export type AuctionOps = {
  bid: { in: readonly [bidder: string, amount: number]; out: boolean };
  highest: { in: void; out: number };
};

const model: Model<AuctionOps, { readonly bidder: string | null; readonly amount: number }> = {
  name: 'auction',
  initial: { bidder: null, amount: 0 },
  step(highest, op) {
    if (op.f === 'highest') return op.outcome !== 'ok' || op.output === highest.amount ? highest : ILLEGAL;
    const [bidder, amount] = op.input;
    const wins = amount > highest.amount;
    if (op.outcome === 'ok' && op.output !== wins) return ILLEGAL;
    return wins ? { bidder, amount } : highest;
  },
};

const workload: Workload<AuctionOps, object> = {
  name: 'auction',
  about: 'bids for lots; a bid must exceed the highest one',
  defaults: {},
  reads: ['highest'],
  *main(_, random) {
    for (let bids = 0; ; bids++) {
      const key = `lot${random.below(4)}`;
      const amount = Math.floor(bids / 4) + random.below(8);
      yield random.fraction() < 0.7
        ? { f: 'bid', key, value: [`bidder${random.below(9)}`, amount] }
        : { f: 'highest', key };
    }
  },
  checkers: () => [linearizable(model)],
  sometimes: () => ({}),
};

export default workload;
