import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { interrupts } from './interrupt.ts';

test('a closed terminal ends a run once, although several processes report it', async () => {
  using interrupted = interrupts(() => {});
  process.emit('SIGHUP');
  // Later than signals that belong to one Ctrl-C.
  await sleep(400);
  process.emit('SIGHUP');
  expect([interrupted.stop.aborted, interrupted.abandon.aborted]).toEqual([true, false]);
  process.emit('SIGINT');
  expect(interrupted.abandon.aborted).toBe(true);
});
