import { drainMicrotasks, fromEventLoop, nextLoopTurn } from './drain.ts';
import { forbidNondeterminism } from './guard.ts';
import type { Timeline } from './timeline.ts';
import { UncaughtErrors } from './uncaught-errors.ts';

/**
 * A run that exceeds its planned length by this much virtual time is considered stuck. Without the limit, the nodes' timers would keep a
 * stuck run going forever.
 */
const MAX_VIRTUAL_MS = 6 * 3_600_000;
/** How often the simulation yields to the real event loop, so that Ctrl-C and the live view keep working. */
const YIELD_EVERY_MS = 50;
/**
 * The simulation yields to the real event loop after every batch of this many events, and sometimes in the middle of a
 * batch. Uncaught errors are delivered to the nodes that threw them only at the end of a batch.
 */
const EVENTS_PER_TURN = 1024;

export type Draining = 'checkpoint' | 'event loop';

/**
 * Runs the simulation until `main` settles. `main` and the nodes must await only events on this timeline. Events run
 * one at a time, and all microtasks finish before virtual time advances.
 *
 * @param plannedMs how long the run is meant to take, in virtual milliseconds
 */
export async function runSimulation<T>(
  timeline: Timeline,
  main: () => Promise<T>,
  draining: Draining = drainMicrotasks ? 'checkpoint' : 'event loop',
  plannedMs = 0,
): Promise<T> {
  const limitMs = plannedMs + MAX_VIRTUAL_MS;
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
    if (timeline.now > limitMs)
      throw new Error(
        `the simulated run has not ended after ${Math.round(limitMs / 3_600_000)} virtual hours`,
      );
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

/**
 * If real work is pending outside the simulation, waits for it to finish. Returns a function that passes the result of
 * that work back into the simulation.
 */
async function continuation(timeline: Timeline): Promise<(() => void) | undefined> {
  const { outside } = timeline;
  timeline.outside = undefined;
  return await outside?.();
}
