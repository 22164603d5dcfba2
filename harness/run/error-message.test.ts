import { expect, test } from 'vitest';
import { EnvironmentError, NodeError, UsageError } from '../errors.ts';
import { errorMessage } from './error-message.ts';

test('the message, the node’s output and the hint are separate sentences', () => {
  const error = new NodeError('n1', 'never became ready in 3 s: fetch failed', {
    lastLines: ['starting', 'config missing', ''],
    hint: "See nodes/n1/ in the run's folder",
  });
  expect(errorMessage(error)).toBe(
    "n1: never became ready in 3 s: fetch failed. Its last output was “config missing”. See nodes/n1/ in the run's folder.",
  );
  expect(errorMessage(new UsageError('no such thing.'))).toBe('no such thing.');
  expect(errorMessage(new Error('broken'))).toBe('broken.');
});

test('the hint starts with a capital letter', () => {
  const error = new EnvironmentError('no docker engine answers', {
    hint: 'start it, or use --runtime local',
  });
  expect(errorMessage(error)).toBe('no docker engine answers. Start it, or use --runtime local.');
});
