import * as fc from 'fast-check';
import { printEvent, readJsonl, type Key, type Operation } from 'knossos-js';
import { expect, test } from 'vitest';
import { seeded } from '../harness/random.ts';
import { workloadConformance } from './testing/conformance.ts';
import { simulate, type Reference } from './testing/simulate.ts';
import queue, { type QueueOps } from './queue.ts';
import { onFixedSeed } from '../checkers/src/linearizable/testing/reference-comparison.ts';

/** Creates queues. With a flaw, they sometimes lose an element, return an element twice, or skip the first element. */
function queues(flaw?: 'loses' | 'repeats' | 'overtakes', every = 50): Reference<QueueOps> {
  const held = new Map<Key | undefined, number[]>();
  let operations = 0;
  return (key, f, input) => {
    const elements = held.get(key) ?? [];
    held.set(key, elements);
    const isFaulty = ++operations % every === 0;
    if (f === 'enqueue')
      return void (flaw === 'loses' && isFaulty ? undefined : elements.push(input as number));
    if (flaw === 'repeats' && isFaulty) return elements[0] ?? null;
    return (
      (flaw === 'overtakes' && isFaulty && elements.length > 1
        ? elements.splice(1, 1)[0]
        : elements.shift()) ?? null
    );
  };
}

const lossy = {
  'an element is lost': () => queues('loses'),
  'an element is returned twice': () => queues('repeats'),
};
workloadConformance(queue, {
  reference: () => queues(),
  mistakes: { ...lossy, 'the order is wrong': () => queues('overtakes') },
});
workloadConformance(queue, { options: { promise: 'total' }, reference: () => queues(), mistakes: lossy });

/**
 * Decides linearizability by trying every order that respects real time. An operation with an unknown outcome may also
 * have no effect.
 */
function bruteForce(left: readonly Operation<QueueOps>[], held: readonly number[] = []): boolean {
  if (left.every(({ outcome }) => outcome === 'info')) return true;
  const firstReturn = Math.min(
    ...left.map(({ outcome, return: at }) => (outcome === 'info' ? Infinity : at)),
  );
  return left.some((op) => {
    const { f, outcome, input, output } = op;
    if (op.call > firstReturn) return false;
    if (f === 'dequeue' && outcome === 'ok' && output !== (held[0] ?? null)) return false;
    const others = left.filter((other) => other !== op);
    return bruteForce(others, f === 'enqueue' ? [...held, input as number] : held.slice(1));
  });
}

test('the checker agrees with brute force, also with unknown outcomes', async () => {
  const answers = new Set<unknown>();
  const flaws = fc.constantFrom(undefined, 'loses', 'repeats', 'overtakes' as const);
  const options = { ...queue.defaults, queues: 1 };
  const [checker] = queue.checkers(options, []);
  await fc.assert(
    fc.property(fc.nat(1e6), flaws, fc.integer({ min: 2, max: 5 }), async (seed, flaw, every) => {
      const settings = { seed, operations: 8, clients: 3, lost: 0.25, reads: [] };
      const events = simulate(queue.main(options, seeded(seed)), queues(flaw, every), settings);
      const { history } = readJsonl<QueueOps>(events.map((event) => `${printEvent(event)}\n`).join(''));
      const context = { now: () => 0, deadline: 1e9, memoryBytes: 2 ** 28 };
      const verdict = await checker?.check(history, context);
      answers.add(verdict?.valid);
      expect(verdict?.valid).toBe(bruteForce([...history].filter(({ outcome }) => outcome !== 'fail')));
    }),
    { numRuns: 1500 },
  );
  onFixedSeed(() => {
    expect(answers).toEqual(new Set([true, false]));
  });
});
