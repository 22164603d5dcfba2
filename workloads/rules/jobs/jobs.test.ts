import * as fc from 'fast-check';
import { check, tabulate, type Disturbance, type History, type Outcome, type Verdict } from 'knossos-js';
import { describe, expect, test } from 'vitest';
import { onFixedSeed, runs } from '../../../checkers/src/linearizable/testing/reference-comparison.ts';
import { assertNoAccusation } from '../../../checkers/src/testing/unexpected-forms.ts';
import { DEFAULT_PROMISES, jobs, type JobPromises } from './jobs.ts';
import type { RecordedJob } from './lifecycles.ts';
import { isExplained } from './testing/brute-force.ts';

/** An operation on the job queue, with times in milliseconds. */
interface Step {
  readonly f: string;
  readonly key: string;
  readonly node: string;
  readonly from: number;
  readonly to: number;
  readonly outcome: Outcome;
  readonly input?: unknown;
  readonly output?: unknown;
}

const add = (from: number, to: number, input: readonly RecordedJob[], outcome: Outcome = 'ok'): Step => ({
  f: 'add',
  key: input[0]?.id ?? '',
  node: 'store',
  from,
  to,
  outcome,
  input,
});
const cancel = (from: number, to: number, key: string, output: boolean | 'info' = true): Step => ({
  f: 'cancel',
  key,
  node: 'store',
  from,
  to,
  ...(output === 'info' ? { outcome: output } : { outcome: 'ok', output }),
});
const attempt = (from: number, to: number, key: string, node = 'w1', output = 'done'): Step => ({
  f: 'attempt',
  key,
  node,
  from,
  to,
  input: 1,
  ...(output === 'info' ? { outcome: output } : { outcome: 'ok', output }),
});

const HEALED_MS = 20_000;
/** Steps in which the queue accepts a job and runs it, long after all faults have been healed. */
const PROBE = [add(90_000, 90_001, [{ id: 'probe' }]), attempt(90_002, 90_003, 'probe', 'w3')];

function historyOf(steps: readonly Step[]): History {
  const events = steps.flatMap(({ f, key, node, from, to, outcome, input, output }, process) => [
    { process, type: 'invoke', f, key, node, time: from * 1e6, value: input },
    { process, type: outcome, f, key, time: to * 1e6, value: output },
  ]);
  return tabulate(events.toSorted((a, b) => a.time - b.time)).history;
}

const judge = (
  steps: readonly Step[],
  promises: Partial<JobPromises> = {},
  faults: readonly Disturbance[] = [],
): Promise<Verdict> =>
  check(historyOf(steps), jobs(promises), {
    faults,
    healedAt: HEALED_MS * 1e6,
    nodes: ['store', 'w1', 'w2', 'w3'],
  });

/** Checks the steps, and returns the kinds of anomaly that were found, or else `unknown` or `valid`. */
async function outcomeOf(
  steps: readonly Step[],
  promises?: Partial<JobPromises>,
  ...faults: Disturbance[]
): Promise<string> {
  const { valid, anomalies } = await judge([...steps, ...PROBE], promises, faults);
  return valid === false ? anomalies.map(({ kind }) => kind).join(', ') : valid === true ? 'valid' : valid;
}

const fault = (from: number, to: number, nodes?: readonly string[], isClock = false): Disturbance => ({
  from: from * 1e6,
  to: to * 1e6,
  nodes,
  isClock,
});

const j0 = add(3000, 3010, [{ id: 'j0' }]);

describe('overlapping attempts', () => {
  const overlap = [j0, attempt(3020, 3400, 'j0', 'w1'), attempt(3300, 3500, 'j0', 'w2')];

  test.each([
    ['no fault', undefined, 'overlapping attempts'],
    ['a fault of the first worker', fault(3100, 3200, ['w1']), 'valid'],
    ['a pause of the second worker, which may have taken the job first', fault(3100, 3200, ['w2']), 'valid'],
    ['a fault of a third worker', fault(3100, 3200, ['w3']), 'overlapping attempts'],
    ['a fault of the store', fault(3100, 3200, ['store']), 'valid'],
    ['a fault of the network', fault(3100, 3200), 'valid'],
    ['a fault that ended just before the job was added', fault(100, 2500), 'valid'],
    ['a fault that ended long before', fault(100, 1500), 'overlapping attempts'],
    ['a fault after the second start', fault(3350, 4000), 'overlapping attempts'],
    ['a wrong clock of the first worker', fault(0, 4000, ['w1'], true), 'valid'],
    ['a wrong clock of the store', fault(0, 4000, ['store'], true), 'valid'],
    ['a wrong clock of the second worker', fault(0, 4000, ['w2'], true), 'overlapping attempts'],
  ])('with %s', async (_, active, expected) => {
    expect(await outcomeOf(overlap, {}, ...(active ? [active] : []))).toBe(expected);
  });

  test('are no violation if the lease may have ended, and no pass either unless a fault explains them', async () => {
    expect(await outcomeOf(overlap, { lease: 250 })).toBe('unknown');
    expect(await outcomeOf(overlap, { lease: 250 }, fault(3100, 3200, ['w3']))).toBe('unknown');
    expect(await outcomeOf(overlap, { lease: 250 }, fault(3100, 3200, ['w1']))).toBe('valid');
  });

  test('are excused by any fault if a worker is not known as a node', async () => {
    const steps = [j0, attempt(3020, 3400, 'j0', '10.0.0.9'), attempt(3300, 3500, 'j0', 'w2')];
    expect(await outcomeOf(steps, {}, fault(3100, 3200, ['w3']))).toBe('valid');
  });

  test('are counted even if they are allowed', async () => {
    const { valid, facts } = await judge(overlap, { repeats: 'any' });
    expect({ valid, facts }).toEqual({
      valid: true,
      facts: { jobs: 1, lost: 0, duplicated: 0, overlapping: 1, reordered: 0 },
    });
  });
});

test('a fault excuses a reordering in a fifo queue, but not in a strict one', async () => {
  const batch = add(0, 10, [
    { id: 'j0', group: 'g' },
    { id: 'j1', group: 'g' },
  ]);
  const steps = [batch, attempt(20, 30, 'j1'), attempt(40, 50, 'j0')];
  expect(await outcomeOf(steps, { order: 'fifo' })).toBe('reordered jobs');
  expect(await outcomeOf(steps, { order: 'fifo' }, fault(0, 15, ['w2']))).toBe('valid');
  expect(await outcomeOf(steps, { order: 'strict' }, fault(0, 15, ['w2']))).toBe('reordered jobs');
});

test('only a wrong clock excuses an early job', async () => {
  const steps = [add(0, 10, [{ id: 'j0', delay: 500 }]), attempt(400, 410, 'j0')];
  expect(await outcomeOf(steps, {}, fault(0, 300))).toBe('early job');
  expect(await outcomeOf(steps, {}, fault(0, 300, ['w2'], true))).toBe('valid');
});

test('a job may start after its cancel only if a worker may have taken it before', async () => {
  const steps = [
    j0,
    attempt(3020, 3030, 'j0', 'w1', 'failed'),
    cancel(3031, 3040, 'j0'),
    attempt(4100, 4110, 'j0'),
  ];
  expect(await outcomeOf(steps, { backoff: 1000 })).toBe('cancelled job ran');
  expect(await outcomeOf(steps, { backoff: 0 })).toBe('valid');
  expect(await outcomeOf(steps, { backoff: 1000 }, fault(3010, 3020, ['w2']))).toBe('valid');
});

test.for([
  [3100, 'cancelled job ran'],
  [5500, 'unknown'],
] as const)('a job that is cancelled in its attempt at %i ms must not be retried', async ([at, expected]) => {
  const steps = [j0, attempt(at, at + 200, 'j0', 'w1', 'failed'), cancel(at + 50, at + 55, 'j0')];
  const retried = [...steps, attempt(at + 300, at + 310, 'j0')];
  expect(await outcomeOf(steps)).toBe('valid');
  expect(await outcomeOf(retried)).toBe(expected);
  expect(await outcomeOf(retried, {}, fault(at, at + 100, ['w1']))).toBe('valid');
});

test('an answer of an unexpected form is not a violation', () => {
  const steps = [
    add(0, 10, [{ id: 'a' }, { id: 'b' }]),
    attempt(20, 30, 'a', 'w1', 'failed'),
    cancel(20, 30, 'b'),
    cancel(35, 38, 'a', false),
    attempt(40, 50, 'a'),
  ];
  return assertNoAccusation([jobs()], () => historyOf([...steps, ...PROBE]));
});

test('a retry without its backoff prevents a pass even if the job is older than the lease', async () => {
  const steps = [j0, attempt(6000, 6010, 'j0', 'w1', 'failed'), attempt(6100, 6110, 'j0')];
  expect(await outcomeOf(steps, { backoff: 1000, lease: 1000 })).toBe('unknown');
  expect(await outcomeOf(steps, { backoff: 0, lease: 1000 })).toBe('valid');
});

test('a cancelled job that starts long after its worker has completed a newer job prevents a pass', async () => {
  const steps = (start: number, worker: string) => [
    j0,
    cancel(3020, 3030, 'j0'),
    add(3100, 3110, [{ id: 'j1' }]),
    attempt(3120, 3130, 'j1', 'w1'),
    attempt(start, start + 10, 'j0', worker),
  ];
  expect(await outcomeOf(steps(9000, 'w1'))).toBe('unknown');
  expect(await outcomeOf(steps(3500, 'w1'))).toBe('valid');
  expect(await outcomeOf(steps(9000, 'w2'))).toBe('valid');
  expect(await outcomeOf(steps(9000, 'w1'), {}, fault(3015, 8000))).toBe('valid');
});

describe('a job that starts after another one with its key was added', () => {
  const steps = (start: number, delay?: number) => [
    add(0, 10, [{ id: 'j0', key: 'k', delay }]),
    add(20, 30, [{ id: 'j1', key: 'k' }]),
    attempt(40, 50, 'j1'),
    attempt(start, start + 10, 'j0'),
  ];

  test('is a violation if it was still waiting for its delay, unless a clock was wrong', async () => {
    expect(await outcomeOf(steps(600, 500))).toBe('replaced job ran');
    expect(await outcomeOf(steps(600, 500), {}, fault(0, 300))).toBe('replaced job ran');
    expect(await outcomeOf(steps(600, 500), {}, fault(0, 300, ['store'], true))).toBe('valid');
  });

  test('may have been claimed before, unless it starts much later than its replacement', async () => {
    expect(await outcomeOf(steps(60))).toBe('valid');
    expect(await outcomeOf(steps(60, 500))).toBe('valid');
    expect(await outcomeOf(steps(600))).toBe('unknown');
  });
});

describe('a job that has not run', () => {
  test('is lost whatever the faults were, except that a wrong clock may have postponed it', async () => {
    expect(await outcomeOf([j0], {}, fault(3000, 4000))).toBe('lost job');
    expect(await outcomeOf([j0], {}, fault(0, 100, ['store'], true))).toBe('unknown');
  });

  test('is not lost if the test ended early, or while other jobs were still being finished', async () => {
    expect(await outcomeOf([j0], { within: 80_000 })).toBe('unknown');
    expect(await outcomeOf([j0, add(10, 20, [{ id: 'j1' }]), attempt(89_000, 89_010, 'j1')])).toBe('unknown');
  });

  test('is not lost if no worker has ever reached Labrys', async () => {
    const { valid, reason } = await judge([j0, PROBE[0] as Step]);
    expect(valid).toBe('unknown');
    expect(reason).toContain('no worker requested the URL');
  });
});

test.for([
  [[9200], true],
  [[9200, 11_300], true],
  [[9200, 11_300, 13_400, 15_500], 'unknown'],
] as const)('a fault that ends at 9 s explains repeats at %j ms: %s', async ([repeats, expected]) => {
  const steps = [
    add(2600, 2610, [{ id: 'a' }]),
    ...[2700, ...repeats].map((at) => attempt(at, at + 10, 'a')),
  ];
  const { valid } = await judge([...steps, ...PROBE], {}, [{ from: 3e9, to: 9e9 }]);
  expect(valid).toBe(expected);
});

describe('compared with a search through all executions of a correct queue', () => {
  /**
   * Times are multiples of 100 ms, and durations are odd multiples of 50 ms, so that no case falls within the checker's
   * tolerance for clock error.
   */
  const ticks = (most: number) => fc.integer({ min: 1, max: most }).map((n) => 100 * n);
  const kinds = fc.constantFrom<Omit<RecordedJob, 'id'>>({}, { delay: 450 }, { key: 'k' }, { group: 'g' });

  /**
   * Generates histories of up to three jobs. If `isCertain` is true, all outcomes are known and no two additions
   * overlap.
   */
  const histories = (isCertain: boolean) => {
    const unless = <T>(...values: T[]): T[] => (isCertain ? [] : values);
    const job = fc.record({
      isInBatch: fc.boolean(),
      outcome: fc.constantFrom<Outcome>(
        'ok',
        'ok',
        'ok',
        'ok',
        'ok',
        'ok',
        'fail',
        ...unless<Outcome>('info'),
      ),
      took: isCertain ? fc.constant(100) : ticks(4),
      attempts: fc.array(fc.tuple(ticks(6), ticks(3), fc.constantFrom('done', 'failed', ...unless('info'))), {
        maxLength: 1,
      }),
      last: fc.option(fc.tuple(ticks(10), ticks(3)), { freq: 8 }),
      cancel: fc.option(
        fc.tuple(
          ticks(6),
          ticks(2),
          fc.constantFrom<boolean | 'info'>(true, true, false, ...unless<'info'>('info')),
        ),
        { freq: 2 },
      ),
    });
    return fc.tuple(kinds, fc.array(job, { minLength: 1, maxLength: 3 })).map(([kind, drawn]) => {
      const steps: Step[] = [];
      let batch: RecordedJob[] = [];
      let [from, to] = [0, 0];
      for (const [i, one] of drawn.entries()) {
        const id = `j${i}`;
        if (i === 0 || !one.isInBatch || kind.key !== undefined) {
          [batch, from, to] = [[], 200 * i, 200 * i + one.took];
          steps.push({ ...add(from, to, batch, one.outcome), key: id });
        }
        batch.push({ id, ...kind });
        for (const [start, ms, result] of one.attempts)
          steps.push(attempt(from + start, from + start + ms, id, 'w1', result));
        if (one.last) steps.push(attempt(from + one.last[0], from + one.last[0] + one.last[1], id, 'w2'));
        if (one.cancel && !kind.key && !kind.group)
          steps.push(cancel(to + one.cancel[0], to + one.cancel[0] + one.cancel[1], id, one.cancel[2]));
      }
      return [...steps, ...PROBE];
    });
  };

  const promises = (leases: readonly number[], repeats: readonly JobPromises['repeats'][]) =>
    fc.record({
      order: fc.constantFrom('none', 'fifo', 'strict'),
      repeats: fc.constantFrom(...repeats),
      lease: fc.constantFrom(...leases),
      backoff: fc.constantFrom(0, 250),
      within: fc.constant(DEFAULT_PROMISES.within),
    });

  test('a history that some execution explains is never reported as a violation', async () => {
    await fc.assert(
      fc.property(
        histories(false),
        promises([250, 650, Infinity], ['after-faults', 'any']),
        async (steps, promised) => {
          const { valid } = await judge(steps, promised);
          expect(valid === false && isExplained(historyOf(steps), promised)).toBe(false);
        },
      ),
      { numRuns: runs(300) },
    );
  });

  test('without faults, a history that needs the end of a lease as its explanation does not pass', async () => {
    await fc.assert(
      fc.property(histories(true), promises([50, 250], ['after-faults']), async (steps, promised) => {
        const { valid } = await judge(steps, promised);
        expect(valid !== true || isExplained(historyOf(steps), { ...promised, lease: Infinity })).toBe(true);
      }),
      { numRuns: runs(300) },
    );
  });

  test('if all outcomes are known and no lease ends, exactly the other histories are violations', async () => {
    const seen = new Set<unknown>();
    await fc.assert(
      fc.property(histories(true), promises([Infinity], ['after-faults']), async (steps, promised) => {
        const { valid } = await judge(steps, promised);
        seen.add(valid);
        expect(valid !== false).toBe(isExplained(historyOf(steps), promised));
      }),
      { numRuns: runs(300) },
    );
    onFixedSeed(() => {
      expect([...seen]).toEqual(expect.arrayContaining([true, false]));
    });
  });
});
