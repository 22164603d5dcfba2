import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { HistoryEvent } from '../../history.ts';
import { onFixedSeed, runs, unlimited } from '../../linearizable/testing/reference-comparison.ts';
import { tabulate } from '../../history/tabulate.ts';
import { readHistory } from '../../history/format/read-history.ts';
import { describeExtent } from '../../extent.ts';
import { suggestChecker, descriptionNamed } from '../../named-checkers.ts';
import { malformedOperations } from '../../supported-operations.ts';
import { log } from './log.ts';

/** A client operation, which is either a send or a poll. A send appends the operation's own number to the log. */
interface Call {
  readonly process: number;
  readonly from: number;
  to: number;
  readonly outcome: 'ok' | 'fail' | 'info';
  /** The offset that the log assigned to a send. `hasOffset` indicates whether the client learned this offset. */
  offset?: number;
  readonly hasOffset: boolean;
  polled?: (readonly [offset: number, value: number])[];
}

/** A generated set of calls. If `isWhole` is true, every poll returns the log from its beginning, like a read. */
interface Load {
  readonly isWhole: boolean;
  readonly calls: readonly Call[];
}

const loads: fc.Arbitrary<Load> = fc
  .record({
    isWhole: fc.constantFrom(false, false, true),
    turns: fc.array(
      fc.record({
        isPoll: fc.constantFrom(true, true, false),
        outcome: fc.constantFrom('ok', 'ok', 'ok', 'ok', 'fail', 'info' as const),
        isLost: fc.constantFrom(false, false, false, false, false, false, false, true),
        hasOffset: fc.constantFrom(true, true, false),
        start: fc.nat(2),
        moves: fc.constantFrom(0, 0, 0, 0, 0, 1, -1),
        length: fc.integer({ min: 1, max: 4 }),
      }),
      { minLength: 4, maxLength: 7 },
    ),
    order: fc.array(fc.nat(), { minLength: 21, maxLength: 21 }),
    changes: fc.array(fc.record({ call: fc.nat(), to: fc.nat(4) }), { maxLength: 2 }),
  })
  .map(({ isWhole, turns, order, changes }) => {
    const calls: Call[] = [];
    const entries: (readonly [number, number])[] = [];
    const waiting = turns.map((turn) => ({ turn, stage: 0, id: -1 }));
    const idle = [0, 1, 2];
    /** For each client, the number of entries that it has polled or skipped. */
    const positions = new Map<number, number>();
    for (let now = 0; waiting.length > 0; now++) {
      const one = waiting[order[now] % Math.min(3, waiting.length)];
      const { isPoll, outcome, isLost, hasOffset, start, moves, length } = one.turn;
      if (one.stage === 0) {
        one.id = calls.length;
        const process = idle.pop() as number;
        calls.push({
          process,
          from: now,
          to: Infinity,
          outcome,
          hasOffset: hasOffset && !isWhole,
          ...(isPoll && { polled: [] }),
        });
      }
      const call = calls[one.id];
      if (one.stage === 1 && isPoll) {
        const from = isWhole ? 0 : Math.max(0, (positions.get(call.process) ?? start) + moves);
        call.polled = entries.slice(from, from + length);
        if (outcome !== 'ok') positions.delete(call.process);
        else if (call.polled.length > 0) positions.set(call.process, from + call.polled.length);
      }
      if (one.stage === 1 && !isPoll && outcome !== 'fail') {
        // Doubling the position leaves gaps between the offsets.
        call.offset = isWhole ? entries.length : 2 * entries.length;
        if (!isLost) entries.push([call.offset, one.id]);
      }
      if (one.stage === 2) {
        call.to = now;
        idle.push(outcome === 'info' ? call.process + 3 : call.process);
      }
      if (one.stage++ === 2) waiting.splice(waiting.indexOf(one), 1);
    }
    for (const change of changes) {
      const call = calls[change.call % calls.length];
      if (call.polled)
        call.polled = call.polled.map(([offset, value], i) => [offset, i === 0 ? change.to : value]);
      else if (call.offset !== undefined) call.offset = change.to;
    }
    return { isWhole, calls };
  });

function eventsOf({ isWhole, calls }: Load): HistoryEvent[] {
  const events = calls.flatMap(({ process, from, to, outcome, offset, hasOffset, polled }, id) => {
    const common = { time: 0, process };
    const [f, input, result] = isWhole
      ? polled
        ? (['read', undefined, polled.map(([, value]) => value)] as const)
        : (['append', id, undefined] as const)
      : polled
        ? (['poll', [['poll']], [['poll', polled.length > 0 ? { x: polled } : {}]]] as const)
        : (['send', [['send', 'x', id]], [['send', 'x', hasOffset ? [offset, id] : id]]] as const);
    const key = isWhole && { key: 'x' };
    return [
      { at: from, event: { ...common, ...key, f, type: 'invoke' as const, value: input } },
      ...(to === Infinity
        ? []
        : [{ at: to, event: { ...common, f, type: outcome, ...(outcome === 'ok' && { value: result }) } }]),
    ];
  });
  return events.toSorted((a, b) => a.at - b.at).map(({ event }, index) => ({ ...event, index }));
}

/**
 * Returns the sequences of log entries that the clients polled. The results of a client's consecutive successful polls
 * are concatenated, unless every poll starts at the beginning of the log (`isWhole`).
 */
function chainsOf({ isWhole, calls }: Load): (readonly (readonly [offset: number, value: number])[])[] {
  const chains: (readonly (readonly [number, number])[])[] = [];
  for (const process of new Set(calls.map((call) => call.process))) {
    let chain: (readonly [number, number])[] = [];
    for (const { polled, outcome } of calls.filter((call) => call.process === process && call.polled)) {
      if (isWhole || outcome !== 'ok') {
        chains.push(chain);
        chain = [];
      }
      if (outcome === 'ok') chain.push(...(polled ?? []));
    }
    chains.push(chain);
  }
  return chains.filter((chain) => chain.length > 0);
}

/** Returns whether any order of the sends explains every result. It tries every order. */
function isLog(load: Load): boolean {
  const { isWhole, calls } = load;
  const chains = chainsOf(load);
  const polls = calls.flatMap(({ polled = [], outcome, to }) =>
    outcome === 'ok' && polled.length > 0 ? { polled, to } : [],
  );
  const isPollMissing = !isWhole && calls.some(({ polled, outcome }) => polled && outcome === 'info');
  const ids = [...calls.keys()].filter((id) => !calls[id]?.polled && calls[id]?.outcome !== 'fail');
  const explains = (order: readonly number[]): boolean => {
    let now = -1;
    for (const id of order) {
      const { from, to, outcome } = calls[id];
      const seen = polls
        .filter(({ polled }) => polled.some(([, value]) => value === id))
        .map((poll) => poll.to);
      now = Math.max(now, from);
      if (now > Math.min(outcome === 'ok' ? to : Infinity, ...seen)) return false;
    }
    // Every known offset must belong to a single entry, and the offsets must be in the same order as the entries.
    const offsets = new Map<number, number>();
    const known = [
      ...order.flatMap((id) =>
        calls[id]?.outcome === 'ok' && calls[id].hasOffset ? [[calls[id].offset as number, id] as const] : [],
      ),
      ...polls.flatMap(({ polled }) => polled),
    ];
    for (const [offset, id] of known) {
      if (!order.includes(id) || (offsets.get(id) ?? offset) !== offset) return false;
      offsets.set(id, offset);
    }
    const placed = order.filter((id) => offsets.has(id));
    const lasting = order.filter((id) => offsets.has(id) || calls[id]?.outcome === 'ok');
    if (
      placed.some((id, i) => i > 0 && (offsets.get(id) as number) <= (offsets.get(placed[i - 1]) as number))
    )
      return false;
    const all = new Set(polls.flatMap(({ polled }) => polled.map(([, value]) => value)));
    const lastSeen = lasting.findLastIndex((id) => all.has(id));
    return (
      (isPollMissing || lasting.slice(0, Math.max(0, lastSeen)).every((id) => all.has(id))) &&
      chains.every((chain) => {
        const first = placed.indexOf(chain[0]?.[1]);
        return chain.every(([, value], i) => placed[first + i] === value);
      })
    );
  };
  const orders = (rest: readonly number[], order: readonly number[]): boolean =>
    (rest.every((id) => calls[id]?.outcome === 'info') && explains(order)) ||
    rest.some((id) =>
      orders(
        rest.filter((other) => other !== id),
        [...order, id],
      ),
    );
  return orders(ids, []);
}

test('logs are judged as by trying all orders', async () => {
  const answers = new Set<unknown>();
  await fc.assert(
    fc.property(loads, async (load) => {
      const { valid, anomalies } = await log().check(tabulate(eventsOf(load)).history, unlimited());
      answers.add(valid);
      const polled = chainsOf(load).flatMap((chain) => chain.map(([, value]) => value));
      const isAllPolled = load.calls.every(
        (call, id) => call.polled || call.outcome !== 'ok' || polled.includes(id),
      );
      expect(valid).toBe(isLog(load) && (isAllPolled || 'unknown'));
      expect(anomalies.length > 0).toBe(valid === false);
    }),
    { numRuns: runs(200) },
  );
  onFixedSeed(() => {
    expect([...answers].toSorted()).toEqual([false, true, 'unknown']);
  });
});

test('an explanation says that a client polled a value, or that none did, only if that is true', async () => {
  await fc.assert(
    fc.property(loads, async (load) => {
      const { anomalies } = await log().check(tabulate(eventsOf(load)).history, unlimited());
      const pollsOf = (value: string): readonly Call[] =>
        load.calls.filter(
          ({ outcome, polled }) => outcome === 'ok' && polled?.some(([, one]) => one === Number(value)),
        );
      const untrue = anomalies.filter(({ explanation, impossible }) => {
        const [, early] = /polled (\d+) from log x before/.exec(explanation) ?? [];
        const [, lost] = /no client polled (\d+),/.exec(explanation) ?? [];
        return early
          ? !pollsOf(early).includes(load.calls[impossible as number])
          : lost && pollsOf(lost).length > 0;
      });
      expect(untrue).toEqual([]);
    }),
    { numRuns: runs(1000) },
  );
});

test('replicas that have diverged are not accused of a read from the future', async () => {
  const { history } = readHistory(`
[0 :invoke :append 1] [0 :ok :append 1] [0 :invoke :append 2] [0 :ok :append 2]
[1 :invoke :read nil] [2 :invoke :read nil] [2 :ok :read [1 2]]
[0 :invoke :append 3] [0 :ok :append 3] [1 :ok :read [2 3]]`);
  const { anomalies } = await log().check(history, unlimited());
  expect(anomalies.map(({ kind }) => kind)).toEqual(['inconsistent offset']);
});

/** Builds a history in which client 0 sends 5, 6 and 7, leaving offset 2 unused, and then client 1 polls. */
const edn = (polled: string, sent = '[1 6]'): string => `
{:process 0 :type :invoke :f :send :value [[:send 1 5]]}
{:process 0 :type :ok :f :send :value [[:send 1 [0 5]]]}
{:process 0 :type :invoke :f :txn :value [[:send 1 6] [:poll]]}
{:process 0 :type :ok :f :txn :value [[:send 1 ${sent}] [:poll {}]]}
{:process 0 :type :invoke :f :send :value [[:send 1 7]]}
{:process 0 :type :ok :f :send :value [[:send 1 [3 7]]]}
{:process 1 :type :invoke :f :poll :value [[:poll]]}
{:process 1 :type :ok :f :poll :value [[:poll {1 [${polled}]}]]}`;

test.each([
  ['[0 5] [1 6] [3 7]', undefined, undefined],
  ['[0 5]', undefined, undefined],
  ['[0 5] [3 7]', undefined, 'Client 1 polled offsets 0 and 3 of log 1, but not 6 at offset 1 between them.'],
  [
    '[0 5] [3 7]',
    '6',
    'Client 1 polled a later entry of log 1, but no client polled 6, which client 0 had sent.',
  ],
  ['[0 5] [1 7] [3 6]', '6', 'Client 1 saw 6 at offset 3 of log 1, but client 0 saw 7 there.'],
  ['[0 5] [1 6] [2 5]', undefined, '5 is at offsets 0 and 2 of log 1, but was not sent that many times.'],
  ['[0 5] [1 6] [2 9]', undefined, 'Client 1 polled 9 from log 1, which was never sent successfully.'],
  ['[1 6] [0 5]', undefined, 'Client 1 polled offset 0 of log 1 after offset 1.'],
])('Jepsen’s transactions on logs are checked: a poll of %s', async (polled, sent, explanation) => {
  const { history } = readHistory(edn(polled, sent));
  expect(suggestChecker(history)).toBe('log');
  const { anomalies } = await log().check(history, unlimited());
  expect(anomalies[0]?.explanation).toBe(explanation);
});

/** Builds a history in which client 0 sends 5, 6 and 7, and then client 1 polls twice. */
const polledTwice = (between: string, second: string): string => `
${[5, 6, 7].map((value, offset) => `[0 :invoke :send [[:send 1 ${value}]]] [0 :ok :send [[:send 1 [${offset} ${value}]]]]`).join('\n')}
[1 :invoke :poll [[:poll]]] [1 :ok :poll [[:poll {1 [[0 5]]}]]]
${between}
[1 :invoke :poll [[:poll]]] [1 :ok :poll [[:poll {1 [${second}]}]]]
[2 :invoke :poll [[:poll]]] [2 :ok :poll [[:poll {1 [[0 5] [1 6] [2 7]]}]]]`;

test.each([
  ['', '[1 6]', undefined],
  ['', '[0 5] [1 6]', 'Client 1 polled offset 0 of log 1, although it had already polled up to offset 0.'],
  ['', '[2 7]', 'Client 1 continued at offset 2 of log 1 after offset 0, skipping 6 at offset 1.'],
  ['[1 :invoke :assign [1]] [1 :ok :assign [1]]', '[0 5]', undefined],
  ['[1 :invoke :poll [[:poll]]] [1 :fail :poll [[:poll]]]', '[2 7]', undefined],
])('a client polls a log in order, until it may have moved: %s %s', async (between, second, explanation) => {
  const { history } = readHistory(polledTwice(between, second));
  const { anomalies } = await log().check(history, unlimited());
  expect(anomalies[0]?.explanation).toBe(explanation);
});

test('offsets may be times in nanoseconds, which exceed 2⁵³', async () => {
  const text = polledTwice('', '[2 7]').replaceAll(/\[(\d \d)\]/g, '[179000000000000000$1]');
  const { anomalies } = await log().check(readHistory(text).history, unlimited());
  expect(anomalies[0]).toMatchObject({ kind: 'skipped entry', operations: [3, 4, 5] });
  expect(anomalies[0]?.explanation).toMatch(
    /Client 1 .* 1790000000000000002 .*log 1 .* 1790000000000000000\b.* 6 .* 1790000000000000001\b/,
  );
});

test('the extent counts every lost, repeated and reordered entry once', async () => {
  const sends = Array.from(
    { length: 10 },
    (_, i) => `[0 :invoke :send [[:send 1 ${i}]]] [0 :ok :send [[:send 1 [${i} ${i}]]]]`,
  );
  const poll = (client: number, entries: string): string =>
    `[${client} :invoke :poll [[:poll]]] [${client} :ok :poll [[:poll {1 [${entries}]}]]]`;
  const polls = [
    poll(1, '[0 0] [1 1]'),
    poll(1, '[0 0] [1 1]'),
    poll(2, '[1 1] [5 5] [9 9]'),
    poll(3, '[9 9] [10 1]'),
  ];
  const { history } = readHistory([...sends, ...polls].join('\n'));
  const { extents = [] } = await log().check(history, unlimited());
  expect(extents.map(describeExtent)).toEqual([
    '6 of 10 acknowledged entries were lost',
    '1 of 11 log entries duplicated an earlier entry',
    '1 of 4 polls omitted entries',
    '1 of 4 polls returned entries that the client had already polled',
  ]);
});

test('a result for another log, or of another form, is malformed', () => {
  for (const text of [
    edn('[0 5]', '[1 8]'),
    edn('[0 5] 6'),
    edn('[0 5]').replace(':send 1 [0', ':send 2 [0'),
  ])
    expect([...malformedOperations(readHistory(text).history, descriptionNamed('log'))]).toMatchObject([
      { at: 'return' },
    ]);
});

test.each([
  ['', '', 'lost entry'],
  ['[2 :invoke :poll [[:poll]]] [2 :info :poll [[:poll]]]', '', undefined],
  ['[2 :invoke :poll [[:poll]]] [2 :info :poll [[:poll]]]', ':seek-to-beginning? true', 'lost entry'],
  [
    '[2 :invoke :assign [9]] [2 :ok :assign [9]] [2 :invoke :poll [[:poll]]] [2 :info :poll [[:poll]]]',
    '',
    'lost entry',
  ],
])(
  'a poll of unknown outcome never makes a log with a missing entry pass: %s %s',
  async (other, seek, kind) => {
    const { history } = readHistory(`
    [0 :invoke :send [[:send 1 5]]] [0 :ok :send [[:send 1 [0 5]]]]
    [0 :invoke :send [[:send 1 6]]] [0 :ok :send [[:send 1 [1 6]]]]
    ${other}
    {:process 1 :type :invoke :f :assign :value [1] ${seek}} [1 :ok :assign [1]]
    [1 :invoke :poll [[:poll]]] [1 :ok :poll [[:poll {1 [[1 6]]}]]]`);
    const { valid, anomalies, reason } = await log().check(history, unlimited());
    expect([valid, anomalies[0]?.kind]).toEqual([kind ? false : 'unknown', kind]);
    if (!kind) expect(reason).toContain('no poll returned 1 acknowledged send, such as 5 to log 1');
  },
);

test('concurrent transactions are valid if they can commit in some order, each after those that it polled', async () => {
  const canCommit = (rest: readonly number[], polled: readonly (readonly number[])[]): boolean =>
    rest.length === 0 ||
    rest.some(
      (id) =>
        polled[id].every((source) => !rest.includes(source)) &&
        canCommit(
          rest.filter((other) => other !== id),
          polled,
        ),
    );
  const ids = [0, 1, 2, 3];
  await fc.assert(
    fc.property(
      fc.array(fc.subarray(ids, { maxLength: 2 }), { minLength: 4, maxLength: 4 }),
      async (polled) => {
        const entries = (logs: readonly number[]): string =>
          `{${logs.map((id) => `${id} [[0 7]]`).join(' ')}}`;
        const lines = [
          ...ids.map((id) => `[${id} :invoke :txn [[:send ${id} 7] [:poll]]]`),
          ...ids.map((id) => `[${id} :ok :txn [[:send ${id} [0 7]] [:poll ${entries(polled[id])}]]]`),
          `[9 :invoke :poll [[:poll]]] [9 :ok :poll [[:poll ${entries(ids)}]]]`,
        ];
        const { valid, anomalies } = await log().check(readHistory(lines.join('\n')).history, unlimited());
        expect(valid).toBe(canCommit(ids, polled));
        for (const { operations } of anomalies) expect(canCommit(operations, polled)).toBe(false);
      },
    ),
    { numRuns: runs(200) },
  );
});

test.each([
  [':ok', '[:send 1 [0 10]] [:send 1 [1 11]]', '[0 10] [1 11]', true],
  [':ok', '[:send 1 [1 10]] [:send 1 [0 11]]', '[0 11] [1 10]', false],
  [':ok', '[:send 1 [1 10]] [:send 1 [0 11]]', '', false],
  [':ok', '[:send 1 10] [:send 1 11]', '[0 10] [1 11]', true],
  [':ok', '[:send 1 10] [:send 1 11]', '[0 11] [1 10]', false],
  [':info', '[:send 1 10] [:send 1 11]', '[0 10] [1 11]', true],
  [':info', '[:send 1 10] [:send 1 11]', '[0 11] [1 10]', false],
])('the sends of a transaction keep their order: %s %s, polled as %s', async (type, sent, polled, valid) => {
  const { history } = readHistory(`
    [0 :invoke :txn [[:send 1 10] [:send 1 11]]] [0 ${type} :txn [${sent}]]
    [1 :invoke :poll [[:poll]]] [1 :ok :poll [[:poll {1 [${polled}]}]]]`);
  const verdict = await log().check(history, unlimited());
  expect([verdict.valid, verdict.anomalies[0]?.kind]).toEqual([
    valid,
    valid ? undefined : 'reordered entries',
  ]);
});

test.each([
  ['[:send 1 10] [:poll]', '[:send 1 [0 10]] [:poll {1 [[1 11]]}]', undefined],
  [
    '[:poll] [:send 1 10]',
    '[:poll {1 [[1 11]]}] [:send 1 [0 10]]',
    'Client 0 sent 10 to log 1 after it had polled 11 in the same transaction, but 10 has the earlier offset.',
  ],
])('a send follows the entries that its transaction has polled: %s', async (input, output, explanation) => {
  const { history } = readHistory(`
    [0 :invoke :txn [${input}]] [1 :invoke :send [[:send 1 11]]]
    [1 :ok :send [[:send 1 [1 11]]]] [0 :ok :txn [${output}]]
    [2 :invoke :poll [[:poll]]] [2 :ok :poll [[:poll {1 [[0 10] [1 11]]}]]]`);
  const { valid, anomalies } = await log().check(history, unlimited());
  expect([valid, anomalies[0]?.explanation]).toEqual([explanation === undefined, explanation]);
});
