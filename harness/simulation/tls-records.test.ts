import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { TlsRecords } from './tls-records.ts';

const record = (length: number): Buffer =>
  Buffer.concat([Buffer.of(23, 3, 3, length >> 8, length & 255), Buffer.alloc(length, 23)]);

test('the records are the same wherever the writes end, and the first ones have one size', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.nat(300), { maxLength: 20, size: 'max' }),
      fc.iterator(fc.integer({ min: 1, max: 400 }), { minLength: Infinity }),
      (lengths, writes) => {
        const all = Buffer.concat(lengths.map(record));
        const records = new TlsRecords();
        const found = [];
        for (let at = 0; at < all.length;)
          found.push(...records.add(all.subarray(at, (at += writes.next().value as number))));
        expect(found).toEqual(
          lengths.map((length, i) => ({ bytes: record(length), size: i < 12 ? 256 : length + 5 })),
        );
      },
    ),
  );
});
