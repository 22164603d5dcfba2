import { expect, test } from 'vitest';
import { openJournal } from '../../../harness/kit/journal.ts';
import type { Command } from '../../../harness/kit/index.ts';
import { Acceptor } from './acceptor.ts';
import { Learner } from './learner.ts';

const newLearner = (): Learner =>
  new Learner(
    new Acceptor(
      {
        disk: openJournal({ records: [], write: () => {}, sync: async () => {} }),
        reached: () => {},
        logEnds: () => {},
      },
      undefined,
    ),
    {
      applied: () => {},
    },
  );
const write = (value: number): Command => ({ f: 'write', key: 'x', value });

test('commands after a gap are applied when a snapshot closes the gap', async () => {
  const source = newLearner();
  for (let slot = 1; slot <= 3; slot++) source.learn(slot, write(slot));
  const learner = newLearner();
  learner.learn(4, write(4));
  learner.install({ slots: 3, state: source.stateMachine.save() });
  // The snapshot covers slots 1 to 3, so slot 4 must now be applied immediately. Reads are waiting for slot 4, and the
  // learner might never be notified of it again.
  expect(learner.applied).toBe(4);
  expect(learner.stateMachine.read('x')).toBe(4);
  await learner.waitUntilApplied(4);
});
