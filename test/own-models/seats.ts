import { ILLEGAL, linearizable, type Model } from 'knossos-js';
import type { Workload } from 'labrys';

export type SeatOps = {
  reserve: { in: readonly [seat: string, guest: string]; out: boolean };
  cancel: { in: string; out: boolean };
  plan: { in: void; out: string[] };
};

const model: Model<SeatOps, Readonly<Record<string, string>>> = {
  name: 'seats',
  initial: {},
  step(seats, op) {
    const answers = (output: unknown) => op.outcome !== 'ok' || String(op.output) === String(output);
    if (op.f === 'plan') return answers(Object.keys(seats).toSorted()) ? seats : ILLEGAL;
    if (op.f === 'cancel') {
      const { [op.input]: guest, ...others } = seats;
      return answers(guest !== undefined) ? others : ILLEGAL;
    }
    const [seat, guest] = op.input;
    if (!answers(!(seat in seats))) return ILLEGAL;
    return seat in seats ? seats : { ...seats, [seat]: guest };
  },
};

const workload: Workload<SeatOps, object> = {
  name: 'seats',
  about: 'reserves and cancels seats, and reads the plan',
  defaults: {},
  reads: ['plan'],
  *main(_, random) {
    for (;;) {
      const key = `show${random.below(4)}`;
      const seat = `${'ABC'[random.below(3)]}${1 + random.below(4)}`;
      const draw = random.fraction();
      if (draw < 0.5) yield { f: 'reserve', key, value: [seat, `guest${random.below(100)}`] };
      else yield draw < 0.8 ? { f: 'cancel', key, value: seat } : { f: 'plan', key };
    }
  },
  checkers: () => [linearizable(model)],
  sometimes: () => ({}),
};

export default workload;
