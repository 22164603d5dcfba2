import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { TimerHandle } from '../time.ts';
import { Timeline } from './timeline.ts';

const action = fc.oneof(
  { weight: 3, arbitrary: fc.record({ after: fc.nat(20) }) },
  { weight: 1, arbitrary: fc.record({ cancel: fc.nat() }) },
  { weight: 1, arbitrary: fc.constant('step' as const) },
);

test('events run by their times and then in their order, unless they were cancelled', async () => {
  await fc.assert(
    fc.property(fc.array(action, { size: 'large' }), (actions) => {
      const timeline = new Timeline();
      const timers: TimerHandle[] = [];
      const due = new Map<number, number>();
      let ran: number | undefined;
      const step = (): void => {
        const [next] = [...due].toSorted(([, a], [, b]) => a - b)[0] ?? [];
        expect(timeline.step() ? ran : undefined).toBe(next);
        due.delete(next ?? -1);
      };
      for (const one of actions) {
        const id = timers.length;
        if (one === 'step') step();
        else if ('after' in one) {
          timers.push(timeline.after(one.after, () => (ran = id)));
          due.set(id, timeline.now + one.after);
        } else {
          timers[one.cancel % id]?.cancel();
          due.delete(one.cancel % id);
        }
      }
      while (due.size > 0) step();
      expect(timeline.step()).toBe(false);
    }),
  );
});
