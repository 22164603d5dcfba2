/** Compares the errors in the sample of a long history with those in the whole history, which is the oracle. */
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { printEvent } from 'knossos-js';
import { expect, test } from 'vitest';
import { NotApplied, Violation } from '../client.ts';
import { OperationErrors } from '../drive/load/operation-errors.ts';
import { RoutineError, Surprise } from '../errors.ts';
import { lastPhaseIn } from '../record/long/lines.ts';
import { scanHistory, type RunHistory } from '../record/long/long-history.ts';
import { errorsIn } from './explanations.ts';
import { samplingOf } from './in-parts.ts';
import { judgeErrors } from './judge-errors.ts';
import { readHistory } from './read-history.ts';
import { statisticsOfFile } from './statistics.ts';

/** The ways in which an operation can end. All messages differ only in numbers, but they are judged differently. */
const ENDINGS = {
  refusal: (id: number) => ['fail', new NotApplied(`status 409 for ${id}`)],
  failedRead: (id: number) => ['fail', new Error(`status 502 for ${id}`)],
  outage: (id: number) => ['info', new Error(`status 500 for ${id}`)],
  known: (id: number) => ['info', new Error(`status 507 for ${id}`)],
  expected: (id: number) => ['info', new Error(`status 503 for ${id}`)],
  routine: (id: number) => ['info', new RoutineError(`status 202 for ${id}`)],
  surprise: (id: number) => ['info', new Surprise(`status 418 for ${id}`)],
  violation: (id: number) => ['info', new Violation(`status 410 for ${id}`)],
  /** Its messages differ in letters. */
  token: (id: number) => [
    'fail',
    new NotApplied(`no token ${String(id).replaceAll(/\d/g, (digit) => 'ghijklmnop'.charAt(Number(digit)))}`),
  ],
} satisfies Record<string, (id: number) => ['fail' | 'info', Error]>;
type Ending = keyof typeof ENDINGS;

const KNOWN = 'status 507';
const PLAN = {
  deadlineMs: 3000,
  requires: { expectedErrors: [{ source: 'status 503', flags: '' }] },
  known: [
    {
      symptom: 'no verdict',
      reason: 'The disk fills.',
      source: 'system' as const,
      when: { message: [KNOWN] },
    },
  ],
};
/** The number of successful writes with which each history begins. They last longer than the nodes may warm up. */
const WARM_UP = 1100;

/** Records one write per millisecond, and reads the history as a whole and as a sample. */
async function bothWays(endings: readonly Ending[]) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-sample-'));
  const path = join(folder.path, 'history.jsonl');
  const errors = new OperationErrors({ now: () => 0 });
  const lines = [...Array.from({ length: WARM_UP }, () => undefined), ...endings].flatMap((ending, id) => {
    const [type, error] = ending ? ENDINGS[ending](id) : (['ok'] as const);
    if (error) errors.classify(error, type === 'fail');
    const write = { process: id, node: 'n1', f: 'write', key: 'x', value: id };
    return [
      printEvent({ ...write, index: 2 * id, time: id * 1e6, type: 'invoke' }),
      printEvent({ ...write, index: 2 * id + 1, time: id * 1e6 + 1000, type, error: error?.message }),
    ];
  });
  const mark = (name: string, what: string, details?: object): void =>
    void lines.push(
      JSON.stringify({ index: lines.length, time: lines.length * 5e5, type: 'mark', name, what, details }),
    );
  mark('phase', 'final');
  mark('phase', 'end', errors.classified);
  mark('checked', 'the logs');
  writeFileSync(path, `${lines.join('\n')}\n`);
  for (const blockBytes of [50, 333, 5000]) expect(lastPhaseIn(path, blockBytes)?.what).toBe('end');
  const sample = await scanHistory(path, { ...samplingOf(PLAN, path), bytesPerSample: 220 * 100 });
  return {
    whole: summaryOf(readHistory(folder.path)),
    sampled: summaryOf(sample),
    rows: sample.history.length,
  };
}

function summaryOf({ history, annotations }: RunHistory) {
  const { unexplained, violations } = judgeErrors(history, annotations, PLAN);
  const { ok, failed, unknown } = statisticsOfFile(history, annotations).metrics;
  const surprises = errorsIn(unexplained.filter(({ surprise }) => surprise));
  return {
    ok,
    failed,
    unknown,
    surprises,
    unexplained: errorsIn(unexplained),
    known: errorsIn(unexplained.filter(({ message }) => message.includes(KNOWN))),
    violations: errorsIn(violations),
  };
}

const many = (length: number, ending: Ending): Ending[] => Array.from({ length }, () => ending);

test('a sample has the same counts and the same unexplained errors as the whole history', async () => {
  const ending = fc.constantFrom(...(Object.keys(ENDINGS) as Ending[]));
  const bursts = fc.array(fc.tuple(fc.constantFrom(1, 2, 150), ending), { maxLength: 12 });
  await fc.assert(
    fc.property(bursts, async (drawn) => {
      const { whole, sampled } = await bothWays(drawn.flatMap(([length, one]) => many(length, one)));
      expect(sampled).toEqual(whole);
    }),
    { numRuns: 15 },
  );
});

test.each(['refusal', 'token', 'expected', 'routine'] as const)(
  'thousands of normal errors with different messages take few rows, and are all allowed: %s',
  async (ending) => {
    const { whole, sampled, rows } = await bothWays(many(6000, ending));
    expect(sampled).toEqual(whole);
    expect(whole.unexplained).toBe(0);
    expect(rows).toBeLessThan(WARM_UP + 200);
  },
);

test.each([
  ['expected', 333, 'outage', 1],
  ['routine', 5500, 'outage', 1],
  ['failedRead', 5500, 'refusal', 5500 + 333],
] as const)(
  'an error is judged by its own status among others that differ only in numbers: %s × %i, and %s',
  async (usual, length, rare, unexplained) => {
    const { sampled } = await bothWays([...many(length, usual), rare, ...many(333, usual)]);
    expect(sampled.unexplained).toBe(unexplained);
  },
);

test('a frequent error that is known does not stand for a rare one that differs only in a number', async () => {
  const { sampled } = await bothWays([...many(333, 'known'), 'outage', ...many(333, 'known')]);
  expect(sampled).toMatchObject({ unexplained: 667, known: 666 });
});
