import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { memoryRecorder } from '../record/recorder.ts';
import { writeOutput, type Printed } from '../simulation/output.ts';
import type { System } from '../system.ts';
import { realTime } from '../support/time-real.ts';
import { checkLogs } from './check-logs.ts';
import type { PreparedTest } from '../plan/prepare.ts';
import { annotationsNamed } from '../record/annotations.ts';

/** A step in which a node either prints a string or is replaced. Each step takes 1 ms. */
type Step = readonly [node: string, text: string, stream?: Printed['stream']];
const REPLACED = 'replaced';

/**
 * Checks the reports that the nodes print in the given steps. Returns the explanations of any violations, the reason if
 * the verdict is unknown, or true if the check passes.
 */
async function check(steps: readonly Step[], printedReports: System['printedReports'] = 'json') {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-printed-'));
  const nodes = ['n1', 'n2'];
  let now = 0;
  const recorder = memoryRecorder({ ...realTime(), now: () => now });
  const outputs = new Map(nodes.map((node) => [node, [] as Printed[]]));
  for (const [at, [node, text, stream = 'stdout']] of steps.entries()) {
    now = at * 1e6;
    if (text !== REPLACED) outputs.get(node)?.push({ at, stream, text });
    else
      recorder.annotate('step', `kill ${node}, to add it as a new voter`, {
        nodes: [node],
        details: { replacesMember: true },
      });
  }
  for (const [node, output] of outputs) writeOutput(folder.path, node, output);
  const prepared = { system: { printedReports }, plan: { nodes } } as unknown as PreparedTest;
  await checkLogs(prepared, folder.path, recorder);
  const { details } = annotationsNamed(recorder.annotations, 'checked')[0] ?? {};
  const violations = recorder.annotations.filter(({ name }) => name === 'violation').map(({ what }) => what);
  return violations.length > 0 ? violations : (details?.reason ?? details?.valid);
}

const json = (labrys: unknown): string => `${JSON.stringify({ labrys })}\n`;
const term = (value: number): string => json({ reached: 'term', value });
const vote = (value: string): string => json({ decided: 'the vote', value });
const entry = (applied: string): string => json({ applied, position: 7 });
const termIn: System['printedReports'] = (line) => {
  const value = /term (\d+)/.exec(line)?.[1];
  return value === undefined ? undefined : { reached: 'term', value: Number(value) };
};

test('the rules apply to JSON lines of both streams, with a prefix or other members', async () => {
  expect(
    await check([
      ['n1', json([{ leaderOf: 3 }, { applied: 'a', position: 7 }])],
      ['n2', '12:00:01 {"level":"info","labrys":{"leaderOf":3}}\r\n', 'stderr'],
      ['n2', entry('b')],
      ['n1', term(3)],
      ['n1', term(2)],
    ]),
  ).toEqual([
    'n1 and n2 were both leader in term 3',
    'n1 applied a at position 7, and n2 applied b there',
    'n1 told other nodes that its term was 3, but later it was 2',
  ]);
});

test('other lines are no reports, and a run without any does not pass', async () => {
  const others: Step[] = [
    ['n1', '{"error":"connection refused"}\n'],
    ['n1', '{"users":{"labrys":{}}}\n'],
  ];
  expect(await check(others)).toMatch(/^no node printed a line such as/);
  expect(await check(others, termIn)).toMatch(/^no node printed a line for which printedReports/);
  expect(await check([...others, ['n2', term(1)]])).toBe(true);
});

test.each([
  [json({ leaderOf: '3' }), "`leaderOf` should be a number below 2^53, not '3'"],
  [json({ leader: 3 }), 'a report must be an object with one of leaderOf, applied'],
  [json({ applied: 'a' }), '`position` should be a number below 2^53, or a string, not undefined'],
  [json({ applied: 'a', position: 2 ** 60 }), '`position` should be a number below 2^53'],
  [json({ leaderOf: 3, broken: 'a rule' }), 'a report of `leaderOf` has no `broken`'],
  ["{'labrys': {'leaderOf': 3}}\n", 'that is not a JSON object'],
])('the malformed report %j is named', async (line, problem) => {
  const reason = await check([
    ['n1', term(1)],
    ['n2', line],
  ]);
  expect(reason).toContain(`n2 printed ${line.trim()}, but ${problem}`);
});

test('a function that throws or returns NaN is no pass', async () => {
  const steps: Step[] = [['n1', 'leader\n']];
  expect(await check(steps, () => ({ leaderOf: NaN }))).toMatch(/^n1 printed leader, but .*, not NaN$/);
  expect(await check(steps, (line) => JSON.parse(line) as never)).toMatch(/^n1 printed leader, but .*JSON/);
});

test('no order is assumed between stdout and stderr', async () => {
  const reason = await check([
    ['n1', term(2), 'stderr'],
    ['n1', term(1)],
  ]);
  expect(reason).toContain('the order between stdout and stderr is unknown');
});

test('a correct node causes no false positive, wherever kills cut off its output', async () => {
  const incarnations = fc.array(fc.tuple(fc.nat(30), fc.nat(60)), { maxLength: 6 });
  await fc.assert(
    fc.property(incarnations, fc.boolean(), async (drawn, isJson) => {
      // The lines that are not JSON start with a timestamp. If the previous line was cut off in the middle of its term
      // number, the timestamp's digits could be mistaken for the rest of that number.
      const line = isJson ? term : (value: number) => `1200 term ${value}\n`;
      let value = 10;
      const steps = drawn.flatMap(([growth, kept]): Step[] => [
        ['n1', line(value)],
        ['n1', line(value)],
        ['n1', line((value += growth)).slice(0, kept)],
      ]);
      expect(await check([['n1', line(9)], ...steps], isJson ? 'json' : termIn)).toBe(true);
    }),
  );
});

test('a log without its middle shows violations, but does not pass', async () => {
  const cut: Step[] = [['n1', `term 25\nterm 2${'\0'.repeat(100)}7\n`]];
  expect(await check(cut, termIn)).toMatch(/^a log is too long/);
  expect(await check([...cut, ['n1', 'term 24\n']], termIn)).toEqual([
    'n1 told other nodes that its term was 25, but later it was 24',
  ]);
});

test('a new member begins anew, even if lines of the old one arrive late', async () => {
  const replaced: Step[] = [
    ['n1', term(5)],
    ['n2', term(5)],
    ['n1', REPLACED],
    ['n1', term(6) + vote('n1') + entry('a')],
    ['n1', term(0) + term(6) + vote('n2')],
  ];
  expect(await check(replaced)).toBe(true);
  expect(await check([...replaced, ['n1', term(5) + vote('n1') + entry('b')]])).toHaveLength(3);
  expect(await check([...replaced.slice(0, 3), ['n2', term(0)]])).toHaveLength(1);
  expect(await check([['n1', term(5) + term(4)], ...replaced.slice(2, 3)])).toHaveLength(1);
});
