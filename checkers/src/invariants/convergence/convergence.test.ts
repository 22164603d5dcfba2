import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { checkWithCounterexamples } from '../../testing/check-counterexamples.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { objectHistory } from '../../testing/object-history.ts';
import type { Verdict } from '../../checker.ts';
import type { History } from '../../history.ts';
import { tabulate } from '../../history/tabulate.ts';
import { onFixedSeed, runs, unlimited } from '../../linearizable/testing/reference-comparison.ts';
import { convergence } from './convergence.ts';

describe('a picture of each anomaly:', () => {
  test.each([
    {
      title: 'nodes whose sets differ',
      picture: `
        n1  |─ add 1 ─|  |─ read → [1,2] ─|
        n2  |─ add 2 ─|  |─ read → [2] ─|`,
      found: [
        ['diverged', [0, 1, 2, 3], 'In the end, 3 ms after the last update, n2 was missing 1, which n1 had.'],
      ],
    },
    {
      title: 'an acknowledged element that no node has',
      picture: `
        n1  |─ add 1 ─|  |─ read → [2] ─|
        n2  |─ add 2 ─|  |─ read → [2] ─|`,
      found: [
        [
          'lost',
          [0, 2, 3],
          'Client 0’s add of 1 was acknowledged at 0.022 s; in the end, n1 and n2 did not have it.',
        ],
      ],
    },
    {
      title: 'an element that no client added',
      picture: `
        n1  |─ add 1 ─|  |─ read → [1,2] ─|
        n2               |─ read → [1,2] ─|`,
      found: [['unexpected', [0, 1], 'In the end, n1 had 2, which no client had added.']],
    },
    {
      title: 'an element whose addition has failed, and which only an earlier read returns',
      picture: `
        n1  |─ add 1 ─|  |─ add 2 ─✗  |─ read → [1,2] ─|  |─ read → [1] ─|
        n2                                                |─ read → [1] ─|`,
      found: [
        ['unexpected', [0, 2], expect.stringMatching(/^n1 returned 2 at .*, which no client had added\.$/)],
      ],
    },
    {
      title: 'an element of a set whose additions have all failed',
      picture: `
        n1  |─ add 1 ─✗  |─ read → [1] ─|
        n2               |─ read → [1] ─|`,
      found: [['unexpected', [0, 1], 'In the end, n1 had 1, which no client had added.']],
    },
    {
      title: 'registers that hold different values of two overlapping writes',
      picture: `
        n1  |─ write 1 ─|  |─ read → 1 ─|
        n2  |─ write 2 ─|  |─ read → 2 ─|
        n3                 |─ read → 1 ─|`,
      found: [['diverged', [0, 1, 2, 3], 'In the end, 3 ms after the last update, n2 had 2, but n1 had 1.']],
    },
    {
      title: 'registers that agree on an overwritten value',
      picture: `
        n1  |─ write 1 ─||─ write 2 ─| |─ read → 1 ─|
        n2                             |─ read → 1 ─|`,
      found: [
        [
          'lost',
          [0, 1, 2, 3],
          'In the end, n1 and n2 had 1, although client 0’s write of 2 was acknowledged by n1 at 0.037 s. That update began after client 0’s write of 1 had been acknowledged by the same node.',
        ],
      ],
    },
    {
      title: 'a value that is back after a client had read and deleted it',
      picture: `
        n1  |─ write 1 ─|                                |─ read → 1 ─|
        n2                |─ read → 1 ─| |─ delete ─|    |─ read → 1 ─|`,
      found: [
        [
          'resurrected',
          [0, 1, 2, 3, 4],
          expect.stringMatching(/had 1, although client 1’s delete .* had already read/),
        ],
      ],
    },
    {
      title: 'a value that a compare-and-set at another node had replaced',
      picture: `
        n1  |─ write 1 ─|                          |─ read → 1 ─|
        n2                |─ cas [1,2] → true ─|   |─ read → 1 ─|`,
      found: [['lost', [0, 1, 2, 3], expect.stringMatching(/had 1, although client 1’s cas/)]],
    },
    {
      title: 'a removed element that is back',
      picture: `
        n1  |─ add 1 ─| |─ remove 1 ─|  |─ read → [1] ─|
        n2                              |─ read → [1] ─|`,
      found: [
        [
          'resurrected',
          [0, 1, 2, 3],
          expect.stringMatching(/n1 and n2 had 1, although client 0’s remove of 1/),
        ],
      ],
    },
    {
      title: 'counters that differ, and one that lost an addition',
      picture: `
        n1  |─ add 1 ─|  |─ read → 1 ─|
        n2  |─ add 2 ─|  |─ read → 3 ─|`,
      found: [
        ['diverged', [1, 2, 3], expect.stringMatching(/ 3 ms.* n2 .*\b3, .*n1 .*\b1\b/)],
        ['lost update', [1, 2], expect.stringMatching(/Client 0 .*0\.025 s.* 1\b.* at least 3\.$/)],
      ],
    },
    {
      title: 'lists of the same elements in different orders',
      picture: `
        n1  |─ append 1 ─|  |─ read → [1,2] ─|
        n2  |─ append 2 ─|  |─ read → [2,1] ─|`,
      found: [['diverged', [1, 2, 3], expect.stringMatching(/ 3 ms.* n2 .*\[2,1\].* n1 .*\[1,2\]/)]],
    },
  ])('$title', ({ picture, found }) => {
    const { valid, anomalies } = checkWithCounterexamples(convergence(), historyFromPicture(picture));
    expect(valid).toBe(false);
    expect(anomalies.map(({ kind, operations, explanation }) => [kind, operations, explanation])).toEqual(
      found,
    );
  });
});

test.each([
  ['unexpected', 'add 1', 'read → «[1,9]/[]»', 'add 2', 'read → [1,2]'],
  ['unexpected', 'write 1', 'read → «7/1»', 'write 2', 'read → 2'],
  ['unexpected', 'write 1', 'read → «2/∅»', 'write 2', 'read → 2'],
  ['unexpected', 'write 1', 'write 3 ─«✗/?»', 'read → 3', 'write 2', 'read → 2'],
  ['unexpected', '«write 1/read → 0»', 'read → 0', 'write 2', 'read → 2'],
  ['unexpected', 'add 2', 'read → «1/0»', 'add 2', 'read → 4'],
  ['impossible sum', 'add 2', 'add 2 ─?', 'read → «3/4»'],
  ['impossible sum', 'add 1', 'add 2', 'add 4 ─?', 'read → «5/7»'],
  ['reordered', 'append 1', 'append 2', 'read → «[2,1]/[1,2]»'],
  ['reordered', 'append 1«/ ─?»', 'append 2', 'read → [2,1]'],
])('%s: %s, %s, %s, and its correct twin', (kind, ...operations) => {
  const kindsWith = (choice: string): string[] => {
    const bars = operations.map((each) => `|─ ${each.replace(/«(.*)\/(.*)»/, choice)}`);
    const line = bars.map((bar) => (/[?✗]$/.test(bar) ? bar : `${bar} ─|`)).join(' ');
    const history = historyFromPicture(`n1 ${line}`);
    const { valid, anomalies } = convergence().check(history, { ...unlimited(), nodes: ['n1'] }) as Verdict;
    expect(valid).not.toBe('unknown');
    return anomalies.map((one) => one.kind);
  };
  expect([kindsWith('$1'), kindsWith('$2')]).toEqual([[kind], []]);
});

test('appends at different nodes may end in any order', () => {
  const history = historyFromPicture(`
    n1 |─ append 1 ─|                |─ read → [2,1] ─|
    n2                |─ append 2 ─| |─ read → [2,1] ─|`);
  expect(checkWithCounterexamples(convergence(), history).valid).toBe(true);
});

test('the time until every read has a broadcast ends with the last read without it', () => {
  const history = historyFromPicture(`
    n1  |─ broadcast 1 ─|  |─ read → [1] ─|  |─ broadcast 2 ─|  |─ read → [1,2] ─|
    n2                     |─ read → [] ─|                      |─ read → [1,2] ─|`);
  const { facts, histograms } = convergence().check(history, unlimited()) as Verdict;
  const [acknowledged = 0] = history.returnTime;
  const without = history.callTime[2];
  expect(facts['ms until in every read, longest']).toBeCloseTo((without - acknowledged) / 1e6, 1);
  expect(histograms?.[0]?.bars.map(({ count }) => count)).toEqual([1, 1]);
});

describe('updates of unknown outcome:', () => {
  test.each([
    [
      'an element may appear between two reads',
      'n1 |─ add 1 ─| |─ add 2 ─? |─ read → [1] ─|\nn2 ___________________________________________________|─ read → [1,2] ─|',
      true,
    ],
    [
      'an element cannot disappear between two reads',
      'n1 |─ add 1 ─| |─ add 2 ─? |─ read → [1,2] ─|\nn2 _________________________________________________|─ read → [1] ─|',
      false,
    ],
    [
      'nor on the other node',
      'n1 _________________________________________________|─ read → [1] ─|\nn2 |─ add 1 ─| |─ add 2 ─? |─ read → [1,2] ─|',
      false,
    ],
    [
      'an element may disappear if a removal has an unknown outcome',
      'n1 |─ add 1 ─| |─ add 2 ─?|─ remove 2 ─? |─ read → [1,2] ─|\nn2 _______________________________________________________________|─ read → [1] ─|',
      true,
    ],
    [
      'a value may be written between two reads',
      'n1 |─ write 1 ─| |─ write 2 ─? |─ read → 1 ─|\nn2 ___________________________________________________|─ read → 2 ─|',
      true,
    ],
    [
      'a value cannot be replaced by an older one',
      'n1 |─ write 1 ─| |─ write 2 ─? |─ read → 2 ─|\nn2 ___________________________________________________|─ read → 1 ─|',
      false,
    ],
    [
      'a sum may or may not include the addition',
      'n1 |─ add 1 ─| |─ add 2 ─? |─ read → 1 ─|\nn2 _________________________________________________|─ read → 3 ─|',
      true,
    ],
  ])('%s', (_, picture, valid) => {
    expect(
      checkWithCounterexamples(convergence(), historyFromPicture(picture.replaceAll('_', ' '))).valid,
    ).toBe(valid);
  });
});

test('the convergence time is bounded by two reads', () => {
  const history = historyFromPicture(`
    n1  |─ add 1 ─|   |─ read → [] ─|  |─ read → [1] ─|
    n2                |─ read → [1] ─| |─ read → [1] ─|`);
  expect(checkWithCounterexamples(convergence(), history)).toMatchObject({
    valid: true,
    facts: { 'ms to converge, at least': 4, 'ms to converge, at most': 36 },
  });
});

test('reads within withinMs of the last update or fault can show agreement, but no violation', () => {
  const verdict = (last: string, withinMs: number, healedAt?: number): Verdict =>
    convergence({ withinMs }).check(
      historyFromPicture(`
        n1  |─ add 1 ─|          |─ read → [1] ─|
        n2                       |─ read → ${last} ─|`),
      { ...unlimited(), healedAt },
    ) as Verdict;
  expect(verdict('[1]', 20).valid).toBe(true);
  expect(verdict('[]', 20)).toMatchObject({
    valid: 'unknown',
    reason: expect.stringContaining('from n1') as string,
  });
  expect(verdict('[]', 10).valid).toBe(false);
  expect(verdict('[]', 10, 30e6).valid).toBe('unknown');
});

test('a delete of unknown outcome excuses no difference that outlasts a second read', () => {
  const history = historyFromPicture(`
    n1  |─ write 1 ─| |─ delete ─?  |─ read → ∅ ─|                 |─ read → ∅ ─|
    n2                                              |─ read → 1 ─|`);
  expect(convergence().check(history, unlimited())).toMatchObject({ anomalies: [{ kind: 'diverged' }] });
});

test('the only node of a cluster must have every acknowledged update', () => {
  const history = (final: string): History =>
    historyFromPicture(`n1 |─ add 1 ─| |─ add 2 ─| |─ read → ${final} ─|`);
  const context = { ...unlimited(), nodes: ['n1'] };
  expect(convergence().check(history('[1,2]'), context)).toMatchObject({ valid: true });
  expect(convergence().check(history('[1]'), context)).toMatchObject({ valid: false });
});

test.each([
  ['a single node', 'n1 |─ add 1 ─| |─ read → [1] ─|', 'all operations went to one node'],
  [
    'a node without a final read',
    'n1 |─ add 1 ─| |─ read → [1] ─|\nn2 |─ read → [] ─|',
    'there is no final read from n2, or it came too soon after the last update;',
  ],
  [
    'a set that is deleted as a whole',
    'n1 |─ add 1 ─| |─ delete ─| |─ read → [] ─|',
    'only one kind of operation',
  ],
  ['a history without updates', 'n1 |─ read → [] ─|\nn2 |─ read → [] ─|', 'there were no updates'],
])('the verdict is unknown for %s', (_, picture, reason) => {
  expect(checkWithCounterexamples(convergence(), historyFromPicture(picture))).toMatchObject({
    valid: 'unknown',
    reason: expect.stringContaining(reason) as string,
  });
});

/** Simulates three replicas of two sets, which synchronize at the end. The element `dropped` is never replicated. */
function gossip(seed: number, crashed: number, dropped: number): History {
  const copies = Array.from({ length: 3 }, () => ({ a: new Set<number>(), b: new Set<number>() }));
  const operations = 150;
  let adds = 0;
  let last = 0;
  const sync = (): void => {
    for (const from of copies)
      for (const key of ['a', 'b'] as const)
        for (const element of from[key])
          if (element !== dropped) for (const to of copies) to[key].add(element);
  };
  return objectHistory(
    { operations, clients: 6, nodes: 3, seed, crashed },
    {
      ask(turn, fraction) {
        if (turn >= operations - 60) return { f: 'read', key: last++ % 2 === 0 ? 'a' : 'b' };
        const key = fraction() < 0.5 ? 'a' : 'b';
        return fraction() < 0.3 ? { f: 'read', key } : { f: 'add', key, input: ++adds };
      },
      answer({ f, key, input }, process) {
        const own = copies[process % 3]?.[key as 'a' | 'b'];
        if (f === 'add') own.add(input as number);
        if (last > 0) sync();
        return f === 'read' ? [...own] : undefined;
      },
    },
  );
}

test('converged replicas pass; a replica that lacks an element is found', async () => {
  let found = 0;
  await fc.assert(
    fc.property(fc.nat(1e6), fc.integer({ min: 1, max: 30 }), (seed, dropped) => {
      for (const crashed of [0, 0.05])
        expect(checkWithCounterexamples(convergence(), gossip(seed, crashed, -1)).valid).not.toBe(false);
      const history = gossip(seed, 0, dropped);
      const added = [...history].find(({ f, input }) => f === 'add' && input === dropped);
      fc.pre(added !== undefined);
      const { valid, anomalies } = checkWithCounterexamples(convergence(), history);
      expect(valid).toBe(false);
      expect(anomalies.map(({ kind }) => kind)).toContain('diverged');
      expect(anomalies.some(({ operations }) => operations.includes(added?.id))).toBe(true);
      found++;
    }),
    { numRuns: runs(40) },
  );
  onFixedSeed(() => {
    expect(found).toBeGreaterThan(0);
  });
});

test('a negative time to converge is rejected', () => {
  expect(() => convergence({ withinMs: -1 })).toThrow('a non-negative number of milliseconds, not -1');
});

describe('nodes that do not answer reads themselves', () => {
  /**
   * Checks a sequence of operations for convergence. Each operation is a triple: the node that receives the request,
   * the name of the operation, and the node that responds (or `fail` if the operation fails).
   */
  const verdictOn = (
    ...all: readonly (readonly [asked: string, f: string, by: string])[]
  ): Verdict['valid'] => {
    const events = all.flatMap(([asked, f, by], process) => [
      { process, f, type: 'invoke', node: asked, value: f === 'write' ? 1 : undefined },
      by === 'fail' ? { process, f, type: by } : { process, f, type: 'ok', node: by, value: 1 },
    ]);
    return (convergence().check(tabulate(events).history, unlimited()) as Verdict).valid;
  };

  test('need not, if they pass them on to the primary', () => {
    expect(verdictOn(['n2', 'write', 'n1'], ['n1', 'read', 'n1'], ['n2', 'read', 'n1'])).toBe(true);
  });

  test('need not, if they are the primary and pass them on to a replica', () => {
    expect(verdictOn(['n1', 'write', 'n1'], ['n1', 'read', 'n2'], ['n2', 'read', 'n2'])).toBe(true);
  });

  test('need not do so if they have always rejected them', () => {
    expect(verdictOn(['n1', 'write', 'n1'], ['n1', 'read', 'n1'], ['n2', 'read', 'fail'])).toBe(true);
  });

  test('leave the result open, if they answered them earlier and fail in the end', () => {
    const earlier = ['n1', 'n2'].map((node) => [node, 'read', node] as const);
    const last = [['n1', 'read', 'n1'] as const, ['n2', 'read', 'fail'] as const];
    expect(verdictOn(['n1', 'write', 'n1'], ...earlier, ['n1', 'write', 'n1'], ...last)).toBe('unknown');
  });

  test('leave the result open, if no node responds', () => {
    expect(verdictOn(['n1', 'write', 'n1'], ['n1', 'read', 'fail'], ['n2', 'read', 'fail'])).toBe('unknown');
  });
});
