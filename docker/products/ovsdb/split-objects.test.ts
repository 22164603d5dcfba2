import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { splitObjects } from './split-objects.ts';

test('objects are found again, however the stream is cut into chunks', async () => {
  const text = fc.string({ unit: fc.constantFrom('"', '\\', '{', '}', 'é', '😀'), maxLength: 6 });
  await fc.assert(
    fc.property(
      fc.array(fc.record({ text, nested: fc.record({ text }) }), { maxLength: 4 }),
      fc.integer({ min: 1, max: 20 }),
      (objects, size) => {
        const texts = objects.map((object) => JSON.stringify(object));
        const stream = Buffer.from(texts.join(''));
        const found: string[] = [];
        const split = splitObjects((object) => found.push(object));
        for (let at = 0; at < stream.length; at += size) split(stream.subarray(at, at + size));
        expect(found).toEqual(texts);
      },
    ),
  );
});
