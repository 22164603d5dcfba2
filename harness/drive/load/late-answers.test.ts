import { expect, test } from 'vitest';
import type { ClientWorker } from './client-worker.ts';
import { LateAnswers } from './late-answers.ts';
import { Operation } from './operation.ts';
import { virtualTime } from '../testing/virtual-time.ts';

test('calls are kept open for 30 s, at most 60 at a time, and then their clients are closed', async () => {
  const time = virtualTime();
  const givenUp: number[] = [];
  const closed: number[] = [];
  const late = new LateAnswers(time, ({ value }) => void givenUp.push(value as number));
  const calls = Array.from({ length: 60 }, (_, i) => {
    const operation = new Operation(
      { node: {}, process: i } as ClientWorker,
      { f: 'write', key: 'x', value: i },
      false,
      0,
    );
    return { operation, signal: operation.signal, close: async () => void closed.push(i) };
  });
  await time.run(async () => {
    for (const { operation, close } of calls) {
      expect(late.hasRoom).toBe(true);
      late.expect(operation, close);
      await time.sleep(100);
    }
    expect(late.hasRoom).toBe(false);
    const [first, second, third] = calls as [(typeof calls)[0], (typeof calls)[0], (typeof calls)[0]];
    expect([late.end(first.operation), late.end(first.operation)]).toEqual([true, false]);
    expect([closed, givenUp, first.signal.aborted, late.hasRoom]).toEqual([[0], [], false, true]);
    await time.sleep(30_250 - 6000);
    expect([closed, givenUp, second.signal.aborted, third.signal.aborted]).toEqual([
      [0, 1, 2],
      [1, 2],
      true,
      true,
    ]);
    expect(late.end(second.operation)).toBe(false);
    await late.stop();
  });
  expect(closed).toEqual(calls.map((_, i) => i));
  expect(givenUp).toEqual(closed.slice(1));
  expect(calls.every(({ signal }, i) => signal.aborted === i > 0)).toBe(true);
});
