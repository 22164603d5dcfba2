import type { Clock } from 'labrys/kit';

const RealDate = Date;

/**
 * Returns a function that runs synchronous code with replacements for the globals `Date` and `crypto`. The replication
 * libraries use both, but a simulated node has neither. The replacement `Date` reads the node's own clock, and the
 * replacement `crypto` derives its random bytes from `id`. The libraries use those bytes only to generate ids, which we
 * override anyway.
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
