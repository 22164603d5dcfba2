import type { Clock } from 'labrys/kit';

const RealDate = Date;

/**
 * The libraries ask `Date` and `crypto`, which a simulated node does not have. Returns a function that runs synchronous work with
 * replacements: the node's own clock, and bytes that follow from `id`. The libraries need those only for ids that are replaced anyway.
 */
export function hostGlobals(clock: Clock, id: number): <T>(work: () => T) => T {
  let drawn = id;
  let now = 0;
  const replacements = Object.entries({
    Date: class extends RealDate {
      static override now = (): number => now;
    },
    crypto: {
      getRandomValues(bytes: Uint8Array): Uint8Array {
        for (const i of bytes.keys()) bytes[i] = (drawn = (drawn * 48_271) % 0x7fff_ffff) & 0xff;
        return bytes;
      },
    },
  });
  return (work) => {
    now = Math.floor(clock.wall());
    const saved = replacements.map(([name, value]) => {
      const original = Object.getOwnPropertyDescriptor(globalThis, name) as PropertyDescriptor;
      Object.defineProperty(globalThis, name, { configurable: true, writable: true, value });
      return [name, original] as const;
    });
    try {
      return work();
    } finally {
      Object.defineProperties(globalThis, Object.fromEntries(saved));
    }
  };
}
