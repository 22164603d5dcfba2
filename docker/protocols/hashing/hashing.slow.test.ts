import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SLOTS } from './hash.ts';
import protocol from './hashing.ts';
import { modulo, ring, table } from './schemes.ts';

const all = Array.from({ length: 8 }, (_, i) => `n${i + 1}`);
const some = fc.subarray(all, { minLength: 2 });

test('every slot is owned by a member', async () => {
  await fc.assert(
    fc.property(some, some, (before, after) => {
      for (const scheme of [modulo, ring(16), table]) {
        const map = scheme(all, after, scheme(all, before));
        expect(map).toHaveLength(SLOTS);
        expect(new Set(map.map((owner) => all[owner]))).toEqual(new Set(after));
      }
    }),
    { numRuns: 20 },
  );
});

test('a table moves no more slots than necessary, and all shares are equal', async () => {
  await fc.assert(
    fc.property(some, fc.nat(7), (members, at) => {
      const map = table(all, members);
      const other = members.includes(all[at] as string)
        ? members.filter((member) => member !== all[at])
        : [...members, all[at] as string];
      fc.pre(other.length > 1);
      const after = table(all, other, map);
      const moved = map.filter((owner, slot) => owner !== after[slot]).length;
      expect(moved).toBeLessThanOrEqual(Math.ceil(SLOTS / Math.max(members.length, other.length)) + 8);
      const counts = other.map((member) => after.filter((owner) => all[owner] === member).length);
      expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
    }),
    { numRuns: 40 },
  );
});

test('a ring moves slots only to a joining member', async () => {
  await fc.assert(
    fc.property(some, fc.nat(7), (members, at) => {
      const joining = all[at] as string;
      fc.pre(!members.includes(joining));
      const [before, after] = [ring(32)(all, members), ring(32)(all, [...members, joining])];
      const movedTo = before.flatMap((owner, slot) =>
        after[slot] === owner ? [] : [all[after[slot] as number]],
      );
      expect(movedTo.filter((member) => member !== joining)).toEqual([]);
    }),
    { numRuns: 20 },
  );
});

test.each([
  { scheme: 'luck', points: '1' },
  { scheme: 'ring', points: '0' },
])('invalid options are rejected: %o', (options) => {
  expect(() => protocol({ options, bug: undefined })).toThrow('should be');
});
