import { expect, test } from 'vitest';
import { MessageMap } from './message-map.ts';

const at = (seconds: number, status = 409): string =>
  `status ${status} at ${new Date(1001 * seconds).toISOString()}`;

test('eight hours of messages with timestamps are all covered, in the map and in its copy, but no other status is', () => {
  const map = new MessageMap<true>();
  for (let seconds = 0; seconds < 8 * 3600; seconds++) map.set(at(seconds), true);
  expect(map.entries.length).toBeLessThan(5010);
  for (const one of [map, new MessageMap(map.entries)])
    expect([at(0), at(28_000), at(28_000, 503)].map((message) => one.get(message))).toEqual([
      true,
      true,
      undefined,
    ]);
});

test('a map that is not full covers only its own messages', () => {
  const map = new MessageMap(Array.from({ length: 100 }, (_, i) => [at(i), i]));
  expect([map.get(at(99)), map.get(at(100))]).toEqual([99, undefined]);
});
