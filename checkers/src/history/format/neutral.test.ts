import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { runs } from '../../linearizable/testing/reference-comparison.ts';
import { MalformedHistory } from './malformed.ts';
import { readNeutral } from './neutral.ts';

test('lines that are sorted in windows give the history or the error of lines that are sorted together', () => {
  const operation = fc.record({
    p: fc.nat(200),
    late: fc.nat(7),
    duration: fc.option(fc.integer({ min: 1, max: 9 })),
  });
  // With a small step, positions are shared; with a large start, they are times.
  const files = fc.tuple(
    fc.array(operation, { maxLength: 20, size: 'max' }),
    fc.constantFrom(3, 100),
    fc.constantFrom(0, 2 ** 31 - 30),
  );
  let inWindows = 0;
  fc.assert(
    fc.property(files, fc.integer({ min: 1, max: 4 }), ([operations, step, start], window) => {
      const lines = operations.map(({ p, late, duration }, a) => {
        const i = start + step * (a + 7) - late;
        const e = duration && i + duration * (step - 2);
        return `${JSON.stringify({ p, f: 'w', k: p % 3, a, t: e ? 'ok' : 'info', i, e })}\n`;
      });
      const bytes = new TextEncoder().encode(lines.join(''));
      const read = (size: number): { readonly contents: unknown; readonly passes: number } => {
        let passes = 0;
        const source = { bytes: bytes.length, [Symbol.iterator]: () => (passes++, [bytes].values()) };
        try {
          return { contents: [...readNeutral(source, 'h', size).history], passes };
        } catch (error) {
          if (!(error instanceof MalformedHistory)) throw error;
          return { contents: error.message, passes };
        }
      };
      const { contents, passes } = read(window);
      expect(contents).toEqual(read(Infinity).contents);
      if (passes === 1 && lines.length > 2 * window) inWindows++;
    }),
    { numRuns: runs(400) },
  );
  expect(inWindows).toBeGreaterThan(runs(400) / 20);
});
