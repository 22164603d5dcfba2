/** Plays the machine's source of entropy. Its state has 128 bits, so that two processes never draw the same ids. */

const state = new Int32Array(4);

export function seedRandom(seed: readonly number[]): void {
  state.set(seed);
  for (let i = 0; i < 12; i++) uint32();
}

/** sfc32, from Doty-Humphrey's PractRand. */
function uint32(): number {
  const [a, b, c, counter] = [state[0], state[1], state[2], state[3]] as [number, number, number, number];
  const result = (a + b + counter) | 0;
  state[0] = b ^ (b >>> 9);
  state[1] = c + (c << 3);
  state[2] = ((c << 21) | (c >>> 11)) + result;
  state[3] = counter + 1;
  return result >>> 0;
}

/** A number from 0 to 1, 1 excluded, with 53 random bits. */
export const fraction = (): number => ((uint32() >>> 5) * 2 ** 26 + (uint32() >>> 6)) / 2 ** 53;

export function fillRandomly(bytes: Uint8Array): void {
  for (let i = 0; i < bytes.length; i++) bytes[i] = uint32();
}
