import type { Operations } from 'knossos-js';
import type { OperationGenerator, Source } from '../../workload.ts';

/**
 * Converts a source, which may be a plain iterable, to an {@link OperationGenerator}. Each item of an iterable goes to
 * the first idle process.
 */
export function generatorOf(source: Source<Operations>): OperationGenerator<Operations> {
  if (!(Symbol.iterator in source)) return source;
  const iterator = source[Symbol.iterator]();
  return {
    next: () => {
      const { done, value } = iterator.next();
      return done ? 'done' : value;
    },
  };
}
