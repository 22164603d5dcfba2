import { workloadConformance } from './testing/conformance.ts';
import uniqueIds from './unique-ids.ts';

workloadConformance(uniqueIds, {
  reference: () => {
    let last = 0;
    return () => ++last;
  },
  mistakes: {
    'an id is returned twice': () => {
      let operations = 0;
      return () => (++operations % 500 === 0 ? operations - 100 : operations);
    },
  },
});

/**
 * Creates an id generator that returns 2, 4, 6 and so on. Once in every `late` calls, it returns a smaller, odd number
 * instead.
 */
function sequence(late: number): () => number {
  let operations = 0;
  return () => (++operations % late === 0 ? 2 * operations - 101 : 2 * operations);
}

workloadConformance(uniqueIds, {
  options: { growing: true },
  reference: () => sequence(Infinity),
  mistakes: { 'a new id is lower than earlier ones': () => sequence(500) },
});
