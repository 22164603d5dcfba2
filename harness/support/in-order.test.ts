import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { inOrder, type TaskRunner } from './in-order.ts';

/** The result of a task, which consists of its index and its cost. A task with a cost of 0 throws instead. */
type Result = readonly [index: number, cost: number];

test('results and errors are those of running the tasks one after another, whatever the helpers do', async () => {
  const helpers = fc.array(fc.record({ joinsAfter: fc.nat(5), diesAt: fc.nat(30) }), { maxLength: 4 });
  await fc.assert(
    fc.property(
      fc.scheduler(),
      fc.array(fc.nat(20), { maxLength: 25, size: 'max' }),
      fc.nat(250),
      helpers,
      async (scheduler, costs, budget, drawn) => {
        const resultOf = async (index: number): Promise<Result> => {
          await scheduler.schedule(Promise.resolve());
          if (costs[index] === 0) throw new Error(`task ${index}`);
          return [index, costs[index] as number];
        };
        const areEnough = (results: readonly Result[]): boolean =>
          results.reduce((sum, [, cost]) => sum + cost, 0) > budget;

        const expected: (Result | string)[] = [];
        for (const [index, cost] of costs.entries()) {
          expected.push(cost === 0 ? `task ${index}` : [index, cost]);
          if (cost === 0 || areEnough(expected as Result[])) break;
        }

        const seen: (Result | string)[] = [];
        let isRunning = false;
        const run = (index: number): Promise<Result> => {
          expect(isRunning).toBe(false);
          isRunning = true;
          return resultOf(index).finally(() => (isRunning = false));
        };
        const recruit = (): TaskRunner<Result>[] =>
          drawn
            .filter(({ joinsAfter }) => joinsAfter === seen.length)
            .map(
              ({ diesAt }) =>
                (index) =>
                  index >= diesAt ? Promise.reject(new Error('died')) : resultOf(index),
            );
        const consume = async (): Promise<void> => {
          for await (const result of inOrder({ count: costs.length, run, areEnough, recruit }))
            seen.push(result);
        };
        await scheduler.waitFor(consume().catch((error: Error) => seen.push(error.message)));
        expect(seen).toEqual(expected);
      },
    ),
  );
});

test('a helper that never responds holds nothing up, and one that does takes a share of the tasks', async () => {
  const run = (): Promise<string> => new Promise((resolve) => setImmediate(resolve, 'here'));
  const helpers: TaskRunner<string>[] = [() => new Promise(() => {}), () => run().then(() => 'there')];
  const places = await Array.fromAsync(
    inOrder({ count: 20, run, areEnough: () => false, recruit: () => helpers.splice(0) }),
  );
  expect([places.length, new Set(places)]).toEqual([20, new Set(['here', 'there'])]);
});
