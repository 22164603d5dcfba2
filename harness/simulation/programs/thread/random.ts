/**
 * Plays the machine's source of entropy. Each size of a request has a generator of its own. So a pool of random bytes that Node's
 * library has filled in an earlier life of the thread, as for the masks of WebSockets, changes no other random numbers.
 */

/** Their states have 128 bits, so that two processes never draw the same ids. */
const generators = new Map<number, Int32Array>();
let seed: readonly number[] = [];
let ofFractions: Int32Array;

export function seedRandom(given: readonly number[]): void {
  seed = given;
  generators.clear();
  ofFractions = generatorOf(0);
}

function generatorOf(size: number): Int32Array {
  let state = generators.get(size);
  if (state !== undefined) return state;
  generators.set(size, (state = Int32Array.from(seed, (word, i) => (i === 0 ? word ^ size : word))));
  for (let i = 0; i < 12; i++) uint32(state);
  return state;
}

/** sfc32, from Doty-Humphrey's PractRand. */
function uint32(state: Int32Array): number {
  const [a, b, c, counter] = [state[0], state[1], state[2], state[3]] as [number, number, number, number];
  const result = (a + b + counter) | 0;
  state[0] = b ^ (b >>> 9);
  state[1] = c + (c << 3);
  state[2] = ((c << 21) | (c >>> 11)) + result;
  state[3] = counter + 1;
  return result >>> 0;
}

/** A number from 0 to 1, 1 excluded, with 53 random bits. */
export const fraction = (): number =>
  ((uint32(ofFractions) >>> 5) * 2 ** 26 + (uint32(ofFractions) >>> 6)) / 2 ** 53;

/** A number from 0 to 1, 1 excluded, for the choices of the kernel. It changes no random numbers of the program. */
export const kernelFraction = (): number => uint32(generatorOf(-1)) / 2 ** 32;

export function fillRandomly(bytes: Uint8Array): void {
  const state = generatorOf(bytes.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = uint32(state);
}
