import { readFileSync, readSync } from 'node:fs';
import { open } from 'node:fs/promises';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { imageOf, machines } from './testing/vdso-image.ts';
import { NotAVdso, parseVdso, type Vdso, withoutSectionHeaders } from './vdso.ts';

const name = fc.stringMatching(/^[a-z_]{1,24}$/);
const imageShape = fc.record({
  machine: fc.constantFrom(...machines),
  functions: fc.uniqueArray(fc.record({ name, length: fc.integer({ min: 1, max: 300 }) }), {
    selector: (one) => one.name,
    maxLength: 8,
  }),
  hasHash: fc.boolean(),
  sections: fc.nat({ max: 20 }),
  pages: fc.constantFrom(2, 3),
  base: fc.constantFrom(0n, 0xffffffff700000n),
});

test('finds every function, and no used byte in the spare space', async () => {
  await fc.assert(
    fc.property(imageShape, (shape) => {
      const { bytes, at, loaded, end } = imageOf(shape);
      const vdso = parseVdso(bytes);
      expect(vdso.architecture.machine).toBe(shape.machine);
      for (const { name, length } of shape.functions)
        expect(vdso.functions.get(name)).toEqual({ at: at.get(name), length });
      expect(vdso.spare.at).toBeGreaterThanOrEqual(end);
      expect(vdso.spare.at - end).toBeLessThan(16);
      expect(vdso.spareWithHeaders.at - loaded).toBeLessThan(16);
      for (const { at, length } of [vdso.spare, vdso.spareWithHeaders])
        expect(at + length).toBe(bytes.length);
    }),
  );
});

test('an image without section headers has the same functions, and more spare space', async () => {
  await fc.assert(
    fc.property(imageShape, (shape) => {
      const { bytes } = imageOf(shape);
      const before = parseVdso(bytes);
      withoutSectionHeaders(bytes).copy(bytes);
      const after = parseVdso(bytes);
      expect(after.functions).toEqual(before.functions);
      expect(after.spare).toEqual(before.spareWithHeaders);
    }),
  );
});

test('a damaged image is parsed or rejected, without an endless loop', async () => {
  const damage = fc.array(fc.tuple(fc.nat({ max: 600 }), fc.nat({ max: 255 })), {
    minLength: 1,
    maxLength: 12,
  });
  await fc.assert(
    fc.property(imageShape, damage, fc.nat({ max: 8192 }), (shape, bytes, length) => {
      const image = imageOf(shape).bytes.subarray(0, length);
      for (const [at, value] of bytes) if (at < image.length) image[at] = value;
      expect(readOrRefused(image)).toBe(true);
    }),
    { numRuns: 500 },
  );
});

test('rejects bytes that are not an ELF image', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 4096 }), (bytes) => {
      expect(() => parseVdso(Buffer.from(bytes))).toThrow(NotAVdso);
    }),
  );
});

const here = process.platform === 'linux' && readFileSync('/proc/self/maps', 'utf8').includes('[vdso]');
describe.skipIf(!here)(`this kernel’s vDSO${here ? '' : ' (skipped: this process has no vDSO)'}`, () => {
  test('has clock_gettime, and space for the stub', async () => {
    const vdso = await ownVdso();
    const [first] = vdso.architecture.hooks;
    expect(vdso.functions.get(first?.name ?? '')?.length).toBeGreaterThan(50);
    expect(vdso.spareWithHeaders.length).toBeGreaterThan(vdso.architecture.offsets.configuration + 336);
  });
});

/** Reads this process's own vDSO. The agent may not do that for an ordinary user if Yama restricts debuggers. */
async function ownVdso(): Promise<Vdso> {
  const [, from, to] = /^(\w+)-(\w+) .*\[vdso\]$/m.exec(readFileSync('/proc/self/maps', 'utf8')) ?? [];
  const [at, end] = [BigInt(`0x${from}`), BigInt(`0x${to}`)];
  const image = Buffer.alloc(Number(end - at));
  await using memory = await open('/proc/self/mem');
  readSync(memory.fd, image, 0, image.length, at);
  return parseVdso(image);
}

function readOrRefused(image: Buffer): boolean {
  try {
    const { functions } = parseVdso(image);
    return [...functions.values()].every(({ at, length }) => at > 0 && at + length <= image.length);
  } catch (error) {
    return error instanceof NotAVdso;
  }
}
