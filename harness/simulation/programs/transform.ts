/** Runs esbuild for programs that translate their TypeScript with it, as `tsx` does. In a thread, it could not start its process. */
import { createRequire } from 'node:module';
import type { Transform } from './protocol.ts';

const MAX_RESULTS = 10_000;
/** Each life of each node asks for the same files. */
const results = new Map<string, unknown>();

/** Returns `{ result }`, or `{ failure }` with the fields of esbuild's error. */
export function transform(request: Transform): unknown {
  const key = JSON.stringify(request);
  if (results.has(key)) return results.get(key);
  if (results.size === MAX_RESULTS) results.clear();
  const { esbuild, source, options } = request;
  const { transformSync } = createRequire(esbuild)(esbuild) as {
    transformSync: (...args: unknown[]) => unknown;
  };
  try {
    results.set(key, { result: transformSync(source, options) });
  } catch (error) {
    const { message, errors, warnings } = error as Record<string, unknown>;
    // Without this list, esbuild itself has failed, and not the program's code.
    if (errors === undefined) throw error;
    results.set(key, { failure: { message, errors, warnings } });
  }
  return results.get(key);
}
