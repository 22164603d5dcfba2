import { drainMicrotasks, fromEventLoop, nextLoopTurn } from './drain.ts';
import { forbidNondeterminism } from './guard.ts';
import type { Timeline } from './timeline.ts';
import { UncaughtErrors } from './uncaught-errors.ts';

/** A run that takes longer than this in virtual time is stuck: node timers alone keep it going for ever. */
const MAX_VIRTUAL_MS = 6 * 3_600_000;
/** The simulation yields to the event loop this often, for Ctrl-C and the live view. */
const YIELD_EVERY_MS = 50;
/** After this many events, the simulation yields in any case, and nodes learn of errors that they did not catch. */
const EVENTS_PER_TURN = 1024;

export type Draining = 'checkpoint' | 'event loop';

/**
 * Run `main` until it settles. `main` and the nodes await only events of this timeline. The events run one
 * after the other, and all microtasks finish before the time advances.
 */
export async function runSimulation<T>(
  timeline: Timeline,
  main: () => Promise<T>,
  draining: Draining = drainMicrotasks ? 'checkpoint' : 'event loop',
): Promise<T> {
  const run: { ended?: () => T } = {};
  using uncaught = new UncaughtErrors();
  let events = 0;
  const begin = (): void => {
    main().then(
      (value) => {
        run.ended = () => value;
      },
      (error: unknown) => {
        run.ended = () => {
          throw error;
        };
      },
    );
  };
  const step = (): void => {
    if (events++ % EVENTS_PER_TURN === 0) uncaught.deliver();
    if (!timeline.step())
      throw new Error('the simulation is stuck: no events are left, and the run has not ended');
    if (timeline.now > MAX_VIRTUAL_MS)
      throw new Error(`the simulated run has not ended after ${MAX_VIRTUAL_MS / 3_600_000} virtual hours`);
  };

  if (draining === 'checkpoint' && drainMicrotasks) {
    const settle = drainMicrotasks;
    const clock = performance;
    let first: (() => void) | undefined = begin;
    while (!run.ended) {
      await fromEventLoop(() => {
        const until = clock.now() + YIELD_EVERY_MS;
        const allow = forbidNondeterminism();
        try {
          first?.();
          first = undefined;
          settle();
          while (!run.ended && !timeline.outside) {
            step();
            settle();
            if (events % EVENTS_PER_TURN === 0 || (events % 256 === 0 && clock.now() >= until)) break;
          }
        } finally {
          allow();
        }
      });
      first = await continuation(timeline);
    }
  } else {
    await fromEventLoop(begin);
    for (await nextLoopTurn(); !run.ended; await nextLoopTurn()) ((await continuation(timeline)) ?? step)();
  }
  return run.ended();
}

/** Wait for the work outside of the simulation, if there is any. */
async function continuation(timeline: Timeline): Promise<(() => void) | undefined> {
  const { outside } = timeline;
  timeline.outside = undefined;
  return await outside?.();
}
