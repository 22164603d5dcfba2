import { setFlagsFromString } from 'node:v8';

/**
 * Makes the garbage collector of this process run when the heap has grown by half since the last collection. On a
 * machine with much memory, V8 otherwise lets it grow to four times the size of the live objects. That is harmless in a
 * short test, but a long one remembers hundreds of thousands of keys.
 */
export const keepHeapSmall = (): void => setFlagsFromString('--heap-growing-percent=50');
