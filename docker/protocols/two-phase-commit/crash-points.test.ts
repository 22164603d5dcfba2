import { expect, test } from 'vitest';
import type { MakeNode, Messages } from '../../../harness/kit/index.ts';
import { crashCoordinator, type CrashPoint } from './testing/crash-points.ts';
import protocol from './two-phase-commit.ts';

const make = protocol({ options: {}, bug: undefined }) as unknown as MakeNode<Messages, Messages>;

/**
 * Test cases in which the coordinator crashes and stays down for five seconds. Each gives the crash point, the
 * decisions of n2 and n3, and how long these two nodes stay blocked.
 */
const crashPoints: Record<
  string,
  {
    crashPoint: CrashPoint;
    decision: string[];
    blocked: 'never' | 'until another participant answers' | 'until the restart';
  }
> = {
  'before the first vote request': {
    crashPoint: (step) => (step.does === 'call' && step.name === 'vote' ? 'crash' : undefined),
    decision: ['unknown', 'unknown'],
    blocked: 'never',
  },
  'after one of two vote requests': {
    crashPoint: (step) =>
      step.does === 'call' && step.name === 'vote' && step.to === 'n3' ? 'crash later' : undefined,
    decision: ['abort', 'abort'],
    blocked: 'until another participant answers',
  },
  'after all votes, before its decision is durable': {
    crashPoint: (step) => (step.does === 'write' && step.list === 'decisions' ? 'crash' : undefined),
    decision: ['abort', 'abort'],
    blocked: 'until the restart',
  },
  'when its decision is durable, before it is announced': {
    crashPoint: (step) => (step.does === 'call' && step.name === 'decide' ? 'crash' : undefined),
    decision: ['commit', 'commit'],
    blocked: 'until the restart',
  },
  'when it has told one participant': {
    crashPoint: (step) =>
      step.does === 'call' && step.name === 'decide' && step.to === 'n3' ? 'crash later' : undefined,
    decision: ['commit', 'commit'],
    blocked: 'until another participant answers',
  },
};

test.each(Object.keys(crashPoints))('the coordinator crashes %s', async (name) => {
  const { crashPoint, decision, blocked } = crashPoints[name] ?? expect.unreachable();
  const { inDoubtMs, decisions } = await crashCoordinator(make, crashPoint);
  expect(decisions).toEqual(decision);
  const longest = Math.max(...inDoubtMs);
  if (process.env['LABRYS_SHOW']) console.log(name, inDoubtMs, decisions);
  if (blocked === 'never') expect(longest).toBe(0);
  else if (blocked === 'until another participant answers') expect(longest).toBeLessThan(1_500);
  else expect(longest).toBeGreaterThan(4_900);
});
