import { canonical } from '../../history/values.ts';

/** Formats a value as a string, for example `3`, `"a"` or `[1,2]`. `undefined` is formatted like `null`. */
export function print(value: unknown): string {
  return canonical(value ?? null);
}
