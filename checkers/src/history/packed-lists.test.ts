import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ListPacker, unpackList } from './packed-lists.ts';

test('every list is restored, however many words were expected', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 2_000, max: 3_000 }), fc.nat(6), (expected, length) => {
      const packer = new ListPacker();
      packer.expect(expected);
      const lists = Array.from({ length: 1_000 }, (_, i) => Array.from({ length }, (__, j) => i + j));
      const codes = lists.map((list) => {
        packer.begin();
        for (const element of list) packer.add(element);
        return packer.end(length);
      });
      const words = packer.finish() as Int32Array;
      expect(codes.map((code) => unpackList(words, code, []))).toEqual(lists);
    }),
  );
});
