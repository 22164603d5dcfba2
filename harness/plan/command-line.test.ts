import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { argumentsOf } from '../support/shell-words.ts';
import { OPTION_NAMES, parseTest, reproduceCommand } from './command-line.ts';
import { parseOptions, type GivenOptions } from './test-options.ts';

const word = fc.stringMatching(/^[a-z./][a-z0-9 '"$=:,;-]*$/);
/** These letters cannot spell a name such as `key`, whose value would be masked as a secret. */
const name = fc.stringMatching(/^[a-d]+$/);
const duration = fc.integer({ min: 1, max: 29_999 }).map((ms) => `${ms}ms`);
const pairs = fc.dictionary(name, word, { minKeys: 1, noNullPrototype: true });
const numbers = fc.uniqueArray(fc.nat(30)).map((all) => all.toSorted((a, b) => a - b));
const on = fc.constant(true);

/** Maps each option that affects the test to a generator of non-default values. */
const tested = {
  workload: word,
  nemesis: word,
  time: duration,
  runtime: fc.constantFrom('sim', 'docker'),
  hosts: fc.array(name, { minLength: 1 }),
  nodes: fc.integer({ min: 1, max: 200 }),
  clients: fc.integer({ min: 1, max: 10_000 }),
  rate: fc.constantFrom(0.5, 300, 'max'),
  deadline: duration,
  options: pairs,
  with: pairs,
  bug: word,
  quorum: fc.constantFrom('never', 'always'),
  outages: on,
  onlyFaults: numbers,
  onlyOperations: numbers,
  allowCrashes: on,
  stopOnViolation: on,
  checkBudget: duration,
  config: word,
  seed: fc.nat(),
};

test('the command that repeats a test gives back its system and options, also through the quotes of a shell', async () => {
  await fc.assert(
    fc.property(word, fc.record(tested, { requiredKeys: [] }), (system, given) => {
      const options = parseOptions(given as GivenOptions);
      const command = reproduceCommand({ system, options });
      expect(parseTest(argumentsOf(command).slice(3))).toEqual({ system, options });
    }),
  );
});

test('it omits defaults, and options that do not change the test', () => {
  const line = 'raft --time 30s --runtime local --yes --keep-data never --results x --seed 7';
  expect(reproduceCommand(parseTest(argumentsOf(line)))).toBe('npx labrys test raft --seed 7');
  expect(OPTION_NAMES).toEqual(expect.arrayContaining(Object.keys(tested)));
});

test.each([
  [{ nodes: 0 }, '--nodes 0: should be a whole number from 1 to 200'],
  [{ time: 10 }, '--time 10: should be a duration with a unit'],
  [{ time: 'soon' }, '--time soon: should be a duration'],
  [{ rate: -1 }, '--rate -1: should be a number of operations per second, or max'],
  [{ with: ['keys=1'] }, '--with ["keys=1"]: should be an object'],
  [{ nemesys: 'kill' }, 'a test has no option "nemesys"'],
])('a program that gives %j is told why that is wrong', (given, message) => {
  expect(() => parseOptions(given as GivenOptions)).toThrow(message);
});
