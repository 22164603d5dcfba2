import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { firstHostIn, ipv6SubnetOf, overlap, subnetsFor } from './subnet.ts';

const subnet = fc
  .tuple(fc.nat(255), fc.nat(255), fc.nat(255), fc.nat(255), fc.integer({ min: 1, max: 32 }))
  .map(([a, b, c, d, length]) => `${a}.${b}.${c}.${d}/${length}`);

test('the offered subnets do not overlap those in use', async () => {
  await fc.assert(
    fc.property(fc.string(), fc.array(subnet, { maxLength: 5 }), (run, taken) => {
      for (const offered of subnetsFor(run, taken))
        for (const other of taken) expect(overlap(offered, other)).toBe(false);
    }),
  );
});

test('a subnet overlaps itself and those that contain it, but not its neighbours', () => {
  expect(overlap('198.18.7.0/24', '198.18.7.0/24')).toBe(true);
  expect(overlap('198.18.7.0/24', '198.18.0.0/15')).toBe(true);
  expect(overlap('198.18.7.0/24', '198.18.7.130/32')).toBe(true);
  expect(overlap('198.18.7.0/24', '198.18.8.0/24')).toBe(false);
  expect(overlap('10.0.0.0/8', '11.0.0.0/8')).toBe(false);
});

test('a run is always offered the same subnets, and other runs get others', () => {
  expect(subnetsFor('a', [])).toEqual(subnetsFor('a', []));
  expect(subnetsFor('a', [])[0]).not.toBe(subnetsFor('b', [])[0]);
  expect(new Set(subnetsFor('a', [], [], 512)).size).toBe(512);
});

test('the routes of a VPN do not use up the subnets, but those that no route claims come first', () => {
  expect(subnetsFor('a', [], ['0.0.0.0/1', '128.0.0.0/1', '198.18.0.0/15'])).toEqual(subnetsFor('a', []));
  const offered = subnetsFor('a', [], ['128.0.0.0/1', '198.18.0.0/16', '198.19.7.9/32'], 512);
  expect(offered.findIndex((one) => one.startsWith('198.18.'))).toBe(255);
  expect(offered).not.toContain('198.19.7.0/24');
});

test('firstHostIn returns the first address of a subnet', () => {
  expect(firstHostIn('198.18.70.0/24')).toBe('198.18.70.1');
  expect(firstHostIn(ipv6SubnetOf('198.18.7.0/24'))).toBe('fd4c:6162:7279:1207::1');
});
