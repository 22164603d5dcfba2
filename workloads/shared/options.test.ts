import * as fc from 'fast-check';
import type { Operations } from 'knossos-js';
import { expect, test } from 'vitest';
import { workloadOptions } from '../../harness/plan/plugin-options.ts';
import { loadWorkload, namesOfWorkloads } from '../../harness/plan/plugins.ts';
import { UsageError } from '../../harness/errors.ts';
import { seeded } from '../../harness/random.ts';
import type { Source, Turn } from '../../harness/workload.ts';
import { onFixedSeed } from '../../checkers/src/linearizable/testing/reference-comparison.ts';

const workloads = await Promise.all(namesOfWorkloads().map((name) => loadWorkload(name)));
const [counter, register] = [await loadWorkload('counter'), await loadWorkload('register')];

/** Generates option values that people might mistype, and some values that would exhaust memory. */
const texts = fc.oneof(
  fc.constantFrom(
    '',
    ' ',
    '0',
    '-0',
    '-1',
    '0.5',
    '1.5',
    '1e9',
    '1e300',
    '-1e300',
    'Infinity',
    'NaN',
    '0x10',
  ),
  fc.constantFrom('true', 'yes', 'serializable', 'Linearizable', '__proto__', 'constructor', '[]', '1,000'),
  fc.double().map(String),
  fc.string(),
);

test('any value of any option is either rejected with a usage error, or generates operations', async () => {
  const outcomes = { refused: 0, accepted: 0 };
  const pairs = workloads.flatMap((workload) =>
    Object.keys(workload.defaults).map((option) => ({ workload, option })),
  );
  await fc.assert(
    fc.property(fc.constantFrom(...pairs), texts, ({ workload, option }, text) => {
      let options;
      try {
        options = workloadOptions(workload, { [option]: text });
      } catch (error) {
        expect(error).toBeInstanceOf(UsageError);
        outcomes.refused++;
        return;
      }
      outcomes.accepted++;
      expect(workload.checkers(options, workload.models?.usual ?? [])).not.toHaveLength(0);
      expect(operationsOf(workload.main(options, seeded(1)))).toBe(20);
      expect(workload.final?.(options, seeded(1))).toBeDefined();
    }),
    { numRuns: 3000 },
  );
  onFixedSeed(() => {
    expect(Math.min(outcomes.refused, outcomes.accepted)).toBeGreaterThan(100);
  });
});

test('an error names every wrong option, its value and the possible ones', () => {
  expect(() => workloadOptions(counter, { counters: '1e9', read: '1', within: '2' })).toThrow(
    'workload counter: counters is 1000000000, but should be a whole number from 1 to 10,000; read is 1, but should be a number above 0 and below 1',
  );
  expect(() => workloadOptions(register, { values: 'large' })).toThrow(
    'workload register: values is "large", but should be one of: unique, small',
  );
  expect(() => workloadOptions(register, { read: '0', write: '0', cas: '0' })).toThrow(
    'read, write and cas must not all be 0',
  );
});

test('a name that every object has is no option', () => {
  for (const name of ['constructor', '__proto__', 'toString'])
    expect(() => workloadOptions(counter, Object.fromEntries([[name, '1']]))).toThrow('has no option');
});

/**
 * Takes up to 20 operations from a generator, and returns their number. If the generator waits, we ask again a second
 * later.
 */
function operationsOf(source: Source<Operations>): number {
  if (Symbol.iterator in source) return Iterator.from(source).take(20).toArray().length;
  let taken = 0;
  for (let second = 0; taken < 20 && second < 100_000; second++) {
    const turn: Turn = { process: second % 5, node: 'n1', time: second * 1e9, random: seeded(second) };
    const next = source.next(turn);
    if (typeof next === 'string') continue;
    taken++;
    source.observe?.({ process: turn.process, type: 'fail', f: next.f });
  }
  return taken;
}
