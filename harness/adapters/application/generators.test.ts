import { expect, test } from 'vitest';
import { seeded } from '../../random.ts';
import { Traffic } from './generators.ts';

const turn = { process: 0, node: 'api', time: 0, random: seeded(1) };

test('only the calls of idempotent actions are sent twice', () => {
  const traffic = new Traffic(['order', 'deposit'], [], 1, ['order']);
  const calls = Array.from({ length: 400 }, () => JSON.stringify(traffic.next(turn)));
  const repeated = calls.filter((call, i) => calls.indexOf(call) !== i);
  expect(repeated.length).toBeGreaterThan(0);
  expect(repeated.filter((call) => !call.includes('order'))).toEqual([]);
});

test('an idempotent call without an answer is sent again, but only once', () => {
  const traffic = new Traffic(['order', 'deposit'], [], 1, ['order']);
  const afterTimeoutOf = (f: string) => {
    traffic.observe({ process: 0, type: 'info', f, key: 'lost' });
    return traffic.next({ ...turn, random: seeded(3) });
  };
  expect(afterTimeoutOf('order')).toEqual({ f: 'order', key: 'lost' });
  expect(afterTimeoutOf('order')).not.toMatchObject({ key: 'lost' });
  expect(afterTimeoutOf('deposit')).not.toMatchObject({ key: 'lost' });
});
