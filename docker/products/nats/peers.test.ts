import { expect, test } from 'vitest';
import { members } from '../../shared/testing/members.ts';
import { peersOf } from './peers.ts';

test('the file equals the one that three servers write when all have joined', () => {
  // nats-server 2.10.27 wrote these bytes for the same members in the same order.
  const written = '0300000003000000666a4679456a633134346a7a6b56394442585363725939690000';
  expect(Buffer.from(peersOf(members(3, {}))).toString('hex')).toBe(written);
});
