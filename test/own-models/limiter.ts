import { ILLEGAL, linearizable, type Model } from 'knossos-js';
import type { Workload } from 'labrys';

export type LimiterOps = {
  take: { in: void; out: boolean };
  refill: { in: void; out: void };
};

const model: Model<LimiterOps, number> = {
  name: 'limiter',
  initial: 5,
  step(tokens, op) {
    if (op.f === 'refill') return 5;
    return op.outcome === 'ok' && op.output !== tokens > 0 ? ILLEGAL : Math.max(0, tokens - 1);
  },
  describe: (tokens) => `${tokens} left`,
};

const workload: Workload<LimiterOps, object> = {
  name: 'limiter',
  about: 'takes tokens from buckets of 5, and refills them',
  defaults: {},
  reads: [],
  *main(_, random) {
    for (;;) {
      const key = `bucket${random.below(4)}`;
      yield { f: random.fraction() < 0.15 ? 'refill' : 'take', key };
    }
  },
  checkers: () => [linearizable(model)],
  sometimes: () => ({}),
};

export default workload;
