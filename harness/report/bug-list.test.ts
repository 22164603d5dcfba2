import { expect, test } from 'vitest';
import { listBugs, type NumberedTest } from './bug-list.ts';

/** Creates a test from symptoms of the form `check/kind`, with `@place` for a crash, and `!` if they are known. */
function testOf(number: number, operations: number, ...found: string[]): NumberedTest {
  const parts = found.map((one) => /^(.+?)\/(.+?)(?:@(.+))?(!)?$/.exec(one) ?? []);
  const checks = parts.map(([, checker = '', kind = '', key]) => ({
    checker,
    valid: false,
    facts: {},
    anomalies: [{ kind, key, explanation: '', operations: [] }],
  }));
  const symptoms = parts.map(([, checker, kind, , known]) => ({
    name: `${checker}/${kind}`,
    ...(known && { known: { reason: 'It is known.', source: 'system' as const } }),
  }));
  return { number, result: { checks, symptoms, metrics: { operations } } };
}

const listed = (...tests: NumberedTest[]): string[] =>
  listBugs(tests).map(
    (bug) =>
      `${bug.title}: ${bug.tests.join()}, as in ${bug.example.number}${bug.isOneCause ? ', one cause' : ''}`,
  );

test('a symptom is listed once under all workloads, with its shortest example, and no common cause is claimed', () => {
  expect(
    listed(
      testOf(1, 900, 'linearizable/stale read', 'linearizable/not linearizable'),
      testOf(2, 100, 'set-full/stale', 'set-full/lost'),
      testOf(3, 500, 'serializable/G-single-item'),
      testOf(4, 500, 'set-full/lost!', 'bank/wrong total'),
    ),
  ).toEqual([
    'Stale reads: 1,2, as in 2',
    'Bank: wrong total: 4, as in 4',
    'Lost writes: 2, as in 2',
    'Operations in an impossible order: 3, as in 3',
  ]);
});

test('crashes come first, and are one bug only if they happen at the same known place', () => {
  expect(
    listed(
      testOf(1, 9, 'set-full/lost', 'crash/SIGSEGV in f@a.c:1'),
      testOf(2, 5, 'set-full/lost', 'crash/SIGSEGV in f@a.c:1', 'crash/SIGSEGV in f@a.c:2'),
      testOf(3, 5, 'set-full/lost', 'crash/exit code 1'),
    ),
  ).toEqual([
    'Crash: SIGSEGV in f: 1,2, as in 2, one cause',
    'Crash: exit code 1: 3, as in 3',
    'Crash: SIGSEGV in f: 2, as in 2, one cause',
    'Lost writes: 1,2,3, as in 2',
  ]);
});
