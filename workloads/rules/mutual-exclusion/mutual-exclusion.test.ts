import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Verdict, type History, type HistoryEvent, type Operation, tabulate } from 'knossos-js';
import {
  onFixedSeed,
  runs,
  unlimited,
} from '../../../checkers/src/linearizable/testing/reference-comparison.ts';
import { historyFromPicture } from '../../../checkers/src/testing/history-from-picture.ts';
import { mutualExclusion, type MutualExclusionOptions } from './mutual-exclusion.ts';

/**
 * Parses a sequence of events that are half a second apart. Each event starts with its process, which is 0 in these
 * examples:
 * - `0a`, `0u` and `0r` call acquire, use and release.
 * - `0=5` completes an acquire with token 5 and a lease of one second. In `0=5:3`, the lease is three seconds.
 * - `0-` returns false, `0+` returns true, `0!` fails, and `0?` has an unknown outcome.
 */
function history(text: string): History {
  const events: HistoryEvent[] = [];
  const names: Record<string, string> = { a: 'acquire', u: 'use', r: 'release' };
  const open = new Map<number, string>();
  for (const [index, word] of text.split(' ').filter(Boolean).entries()) {
    const process = Number(word[0]);
    const sign = word[1];
    const f = names[sign] ?? (open.get(process) as string);
    open.set(process, f);
    const type = sign in names ? 'invoke' : sign === '!' ? 'fail' : sign === '?' ? 'info' : 'ok';
    const [token, seconds = 1] = word.slice(2).split(':').map(Number);
    const value = sign === '=' ? [token, seconds * 1000] : sign === '+';
    events.push({
      index,
      time: index * 5e8,
      process,
      f,
      key: 'x',
      type,
      ...(type === 'ok' && { value }),
    });
  }
  return tabulate(events).history;
}

const judge = (text: string, options?: MutualExclusionOptions): Verdict =>
  mutualExclusion(options).check(history(text), unlimited()) as Verdict;

test.each([
  ['0a 0=1 0u 0+ 0r 0+ 1a 1=2 1u 1+', true, []],
  ['0a 0=1 1a 1- 0u 0+', true, []],
  // Process 0 does not use the lock after losing it.
  ['0a 0=1 1a 1=2 1u 1+ 0r 0-', true, []],
  ['0a 0=1 1a 1=2 0u 1u 0- 1+', false, [{ kind: 'two holders', operations: [0, 1, 2, 3] }]],
  // Process 0 called `use` before process 1 acquired the lock, although the call returned later.
  ['0a 0=1 0u 1a 1=2 1u 0- 1+', true, []],
  ['0a 0=2 0r 0+ 1a 1=2', false, [{ kind: 'token not increasing' }, { kind: 'duplicate token' }]],
  ['0a 1a 1=2 1r 1+ 0=1', true, []],
  ['0a 0=1 1a 1=2 1u 1+ 0u 0+', false, [{ kind: 'two holders' }, { kind: 'stale token accepted' }]],
])('%s', (text, valid, anomalies) => {
  expect(judge(text)).toMatchObject({ valid, anomalies });
});

test.each([
  ['0a 0=1:2 0u 0-', [{ kind: 'valid token rejected', operations: [0, 1] }]],
  // The resource may reject the token, because the lease may have expired.
  ['0a 0=1:1 0u 0-', []],
  // The resource may reject the token, because another process has used a newer or an unknown token.
  ['0a 1a 1=2 0=1:9 1u 0u 0- 1+', []],
  ['0a 2u 0=1:9 0u 0- 2+', []],
  // The resource must not reject a token because of an older token, or because of a newer token that is used only
  // later.
  ['1a 1=1 1u 0a 0=2:9 0u 0- 1-', [{ kind: 'valid token rejected', operations: [2, 3] }]],
  ['0a 0=1:9 0u 1a 0- 1=2 1u 1+', [{ kind: 'valid token rejected', operations: [0, 1] }]],
])('valid tokens must be accepted: %s', (text, anomalies) => {
  expect(judge(text, { promise: 'fencing' }).anomalies).toMatchObject(anomalies);
});

test.each([
  ['"renewed"', '→ true ─|', false],
  ['"renewed"', '→ "lost" ─|', true],
  ['"renewed"', '─?', true],
  ['null', '─?', false],
])('with the lease %s, a late use that ends with %s keeps mutual exclusion: %s', (lease, end, valid) => {
  const acquire = `|─ x: acquire → [null,${lease}] ─|`;
  const late = historyFromPicture(
    `A ${acquire}${' '.repeat(80)}|─ x: use ${end}\nB ${' '.repeat(45)}${acquire} |─ x: use → true ─|`,
  );
  expect((mutualExclusion().check(late, unlimited()) as Verdict).valid).toBe(valid);
});

test('with fencing, simultaneous holds are allowed if stale uses are rejected', () => {
  expect(judge('0a 0=1 1a 1=2 1u 1+ 0u 0-', { promise: 'fencing' })).toMatchObject({
    valid: true,
    facts: { holds: 2, 'simultaneous holds': 1, 'uses rejected': 1 },
  });
  expect(judge('0a 0=1 1a 1=2 1u 1+ 0u 0+', { promise: 'fencing' }).valid).toBe(false);
});

test('a lock that cannot be acquired long after the last operation of its holder is lost', () => {
  const waiting = '1a 1- 1a 1- 1a 1- 1a 1- ';
  const options = { recoveryMs: 3000 };
  expect(judge(`0a 0=1 ${waiting}`, options)).toMatchObject({
    valid: false,
    anomalies: [{ kind: 'lost lock', operations: [0, 4] }],
  });
  expect(judge(`0a 0=1 ${waiting.slice(0, 15)}`, options).valid).toBe(true);
  // Neither case is a violation: in the first the holder is still alive, and in the second another process may have
  // acquired the lock.
  expect(judge(`0a 0=1 1a 1- 1a 1- 0u 0+ ${waiting.slice(0, 15)}`, options).valid).toBe(true);
  expect(judge(`0a 0=1 1a 1- 1a 1- 2a 2? ${waiting.slice(0, 15)}`, options).valid).toBe(true);
});

test('a lost lock shows the use that its holder made after the lease', () => {
  const waiting = '1a 1- 1a 1- 1a 1- 1a 1- ';
  expect(judge(`0a 0=1 1a 1- 0u 0+ ${waiting}`, { recoveryMs: 3000 }).anomalies).toMatchObject([
    {
      operations: [0, 2, 6],
      explanation: expect.stringMatching(/had used it at 2.* after its lease had ended\.$/),
    },
  ]);
  expect(judge(`0a 0=1 0u 0+ ${waiting}`, { recoveryMs: 3000 }).anomalies).toMatchObject([
    { operations: [0, 5] },
  ]);
});

test('if some acquires were invoked after all faults were healed, the time counts from the first of them', () => {
  const check = (text: string, settledFrom: number) => {
    const events = [...history(text)].flatMap(({ id, f, process, callTime, returnTime, output }) => [
      {
        type: 'invoke',
        f,
        process,
        key: 'x',
        time: callTime,
        ...(id >= settledFrom && { value: 'settled' }),
      } as const,
      { type: 'ok', f, process, key: 'x', time: returnTime, value: output } as const,
    ]);
    const numbered = events.map((event, index) => ({ ...event, index }));
    return mutualExclusion({ recoveryMs: 3000 }).check(tabulate(numbered).history, unlimited());
  };
  const refused = '0a 0=1 1a 1- 1a 1- 1a 1- 1a 1- ';
  expect(check(`${refused}2a 2=2`, 5)).toMatchObject({ valid: true });
  expect(check(`${refused}2a 2- 2a 2- 2a 2-`, 5)).toMatchObject({ valid: true });
  expect(check(`${refused}2a 2- 2a 2- 2a 2- 2a 2-`, 5)).toMatchObject({
    valid: false,
    anomalies: [{ operations: [0, 8] }],
  });
});

test('a lock is not lost while a test is still injecting faults', () => {
  const refused = history(`0a 0=1 ${'1a 1- '.repeat(8)}`);
  const check = (healedAt: number) =>
    mutualExclusion({ recoveryMs: 3000 }).check(refused, { ...unlimited(), healedAt });
  expect(check(Infinity)).toMatchObject({ valid: true });
  expect(check(0)).toMatchObject({ valid: false, anomalies: [{ kind: 'lost lock' }] });
});

test('a lock may stay taken for twice the longest lease', () => {
  const acquire = (process: number, time: number, value: unknown) =>
    [
      { type: 'invoke', f: 'acquire', process, key: 'x', time: time * 1e9 },
      { type: 'ok', f: 'acquire', process, key: 'x', time: time * 1e9 + 1, value },
    ] as const;
  const check = (refusedAt: number) => {
    const events = [...acquire(0, 0, [1, 10_000]), ...acquire(1, refusedAt, false)];
    return mutualExclusion().check(
      tabulate(events.map((event, index) => ({ ...event, index }))).history,
      unlimited(),
    );
  };
  expect(check(19)).toMatchObject({ valid: true });
  expect(check(21)).toMatchObject({ valid: false });
});

test('the time before the first acquire does not count towards recovery', () => {
  const late = [...history('1a 1- 1a 1-')].map(({ f, process, callTime, returnTime, output }) => [
    { type: 'invoke', f, process, key: 'x', time: 1e10 + callTime } as const,
    { type: 'ok', f, process, key: 'x', time: 1e10 + returnTime, value: output } as const,
  ]);
  const events = late.flat().map((event, index) => ({ ...event, index }));
  expect(mutualExclusion({ recoveryMs: 3000 }).check(tabulate(events).history, unlimited())).toMatchObject({
    valid: true,
  });
});

test('a service that was down may restart the lease of a dead holder', () => {
  const down = '1a 1! 1a 1! 1a 1! 1a 1! 1a 1! ';
  expect(judge(`0a 0=1 ${down} 1a 1-`, { recoveryMs: 3000 }).valid).toBe(true);
});

test('explanations name the clients, the lock and the times', () => {
  expect(judge('0a 0=1 1a 1=2 0u 0- 1u 1+').anomalies[0]?.explanation).toBe(
    'Client 0 and client 1 both held x: client 0 acquired it at 0.500 s and was still using it at 2.000 s, and client 1 acquired it at 1.500 s and was still using it at 3.000 s.',
  );
});

/** Applies the definition of each anomaly by brute force, over all instants and all pairs of operations. */
function broken(history: History, recoveryMs: number): { [kind: string]: boolean } {
  const all = [...history];
  const granted = all.filter(
    ({ f, outcome, output }) => f === 'acquire' && outcome === 'ok' && output !== false,
  );
  const next = (of: Operation): number =>
    all.find(
      ({ f, process, call, outcome }) =>
        f !== 'use' && outcome !== 'fail' && process === of.process && call > of.call,
    )?.call ?? Infinity;
  const usesOf = (of: Operation): Operation[] =>
    all.filter(
      ({ f, process, call }) => f === 'use' && process === of.process && call > of.call && call < next(of),
    );
  const token = ({ output }: Operation): number => (output as [number])[0];
  const believes = (of: Operation, moment: number): boolean =>
    of.return < moment && usesOf(of).some(({ call }) => call > moment);
  const moments = Array.from({ length: 2 * all.length + 2 }, (_, i) => i - 0.5);
  const pairs = granted.flatMap((a) => granted.filter((b) => b !== a).map((b) => [a, b] as const));
  const acceptedUses = granted.flatMap((a) =>
    usesOf(a)
      .filter(({ output }) => output === true)
      .map((use) => ({ use, token: token(a) })),
  );
  /** Returns whether the token of the given `use` operation is certainly not newer than the token `than`. */
  const isNotNewer = (use: number, than: number): boolean =>
    granted.some((of) => token(of) <= than && usesOf(of).some(({ call }) => call === use));
  const signs = (of: Operation): Operation[] => [
    of,
    ...usesOf(of),
    ...all.filter(
      ({ f, process, call }) =>
        f === 'release' && process === of.process && call > of.call && call <= next(of),
    ),
  ];
  const firstAcquire = Math.min(...all.filter(({ f }) => f === 'acquire').map(({ callTime }) => callTime));
  const signsOfLife = [
    ...granted.flatMap(signs),
    ...all.filter(({ f, outcome }) => f === 'acquire' && outcome !== 'ok'),
  ];
  const requiredMs = Math.max(recoveryMs, ...granted.map(({ output }) => 2 * (output as number[])[1]));
  return {
    'two holders': moments.some((moment) => granted.filter((of) => believes(of, moment)).length > 1),
    'token not increasing': pairs.some(([a, b]) => a.return < b.call && token(b) <= token(a)),
    'duplicate token': pairs.some(([a, b]) => token(a) === token(b)),
    'stale token accepted': acceptedUses.some((a) =>
      acceptedUses.some((b) => a.use.return < b.use.call && b.token < a.token),
    ),
    'valid token rejected': granted.some((of) =>
      usesOf(of).some(
        (use) =>
          use.output === false &&
          use.returnTime < of.callTime + (of.output as number[])[1] * 1e6 &&
          !all.some(({ f, call }) => f === 'use' && call < use.return && !isNotNewer(call, token(of))),
      ),
    ),
    'lost lock': all.some(
      (refused) =>
        refused.f === 'acquire' &&
        refused.output === false &&
        signsOfLife
          .filter(({ callTime }) => callTime < refused.returnTime)
          .every(({ callTime, returnTime }) =>
            [callTime, Number.isFinite(returnTime) ? returnTime : 0].every(
              (time) => refused.callTime - time >= requiredMs * 1e6,
            ),
          ) &&
        refused.callTime - firstAcquire >= requiredMs * 1e6,
    ),
  };
}

test('each kind of anomaly is found if and only if its definition is met', async () => {
  const word = fc.tuple(fc.nat(2), fc.constantFrom('a', 'u', 'u', 'u', 'u', 'r'), fc.nat(19), fc.nat(9));
  const outcomes = new Set<string>();
  await fc.assert(
    fc.property(fc.array(word, { minLength: 2, maxLength: 40, size: 'max' }), (words) => {
      const open = new Map<number, string>();
      const text: string[] = [];
      let token = 0;
      const holding = new Set<number>();
      const dead = new Set<number>();
      for (const [process, call, fate, step] of words) {
        if (dead.has(process)) continue;
        const f = open.get(process);
        if (f === undefined) {
          // The lock holder usually calls `use`, while the other processes try to acquire the lock.
          const nextOperation = holding.has(process) || step === 9 ? call : 'a';
          if (nextOperation !== 'u') holding.delete(process);
          open.set(process, nextOperation);
          text.push(`${process}${nextOperation}`);
          continue;
        }
        open.delete(process);
        if (fate === 0) text.push(`${process}!`);
        else if (fate === 1) {
          text.push(`${process}?`);
          dead.add(process);
        } else if (f === 'a' && fate < 15) {
          holding.add(process);
          token += step === 0 ? -1 : step === 1 ? 0 : 1;
          text.push(`${process}=${token}:${1 + (step % 5)}`);
        } else text.push(`${process}${f === 'a' || fate % 4 === 0 ? '-' : '+'}`);
      }
      const options = { recoveryMs: 1500 };
      const { valid, anomalies } = judge(text.join(' '), options);
      const kinds = broken(history(text.join(' ')), options.recoveryMs);
      for (const kind of Object.keys(kinds)) {
        expect([text.join(' '), kind, anomalies.some((found) => found.kind === kind)]).toEqual([
          text.join(' '),
          kind,
          kinds[kind],
        ]);
        outcomes.add(`${kind} ${kinds[kind]}`);
      }
      expect(valid).toBe(!Object.values(kinds).includes(true));
    }),
    { numRuns: runs(5000) },
  );
  onFixedSeed(() => {
    expect(outcomes.size).toBe(12);
  });
});
