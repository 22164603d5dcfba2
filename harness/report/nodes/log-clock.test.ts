import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { inWrittenOrder, timestampIn, type SeenLine } from './log-clock.ts';

/** 05:16:49 is 109 s after a quarter of an hour, and so is the epoch time 1799039809. */
test.each([
  ['ISO 8601', '2027-01-04T05:16:49.25Z INFO raft: became leader', 109.25],
  ['a time zone', '[2027-01-04T10:46:49.25+05:30 INFO  raft] elected', 109.25],
  ['glog', 'I0104 05:16:49.250000   17 node.cpp:12] elected', 109.25],
  ['Go', '2027/01/04 05:16:49 elected', 109],
  ['Go with a prefix', 'raft2027/01/04 05:16:49.250000 INFO: elected', 109.25],
  ['NATS', '[17] 2027/01/04 05:16:49.250000 [INF] elected', 109.25],
  ['Redis', '17:M 04 Jan 2027 05:16:49.250 * <raft> elected', 109.25],
  ['an older Redis', '17:M 04 Jan 05:16:49.250 * elected', 109.25],
  ['syslog', 'Jan  4 05:16:49 n1 raft[17]: elected', 109],
  ['log4j', 'INFO  [main] 2027-01-04 05:16:49,250 Node.java:12 - elected', 109.25],
  ['logback', '05:16:49.250 [main] INFO Node - elected', 109.25],
  ['colors', '\u001b[2m2027-01-04T05:16:49.250000Z\u001b[0m elected', 109.25],
  ['JSON', '{"level":"info","until":"2027-01-04T06:00:00Z","ts":"2027-01-04T05:16:49.250Z"}', 109.25],
  ['MongoDB', '{"t":{"$date":"2027-01-04T05:16:49.250+00:00"},"s":"I"}', 109.25],
  ['JSON with seconds', '{"level":"info","ts":1799039809.25,"msg":"elected"}', 109.25],
  ['JSON with milliseconds', '{"level":30,"time":1799039809250}', 109.25],
  ['logfmt', 'level=info time="2027-01-04T05:16:49.25Z" msg=elected', 109.25],
  ['nanoseconds', '1799039809250000000 elected', 109.25],
  ['a time in a message', 'the lease ends at 2027-01-04T05:16:49Z', undefined],
  ['another field', 'deadline=2027-01-04T05:16:49Z', undefined],
  ['a duration', 'the snapshot took 00:00:05', undefined],
  ['a hardware address', '00:11:22:33:44:55 is up', undefined],
  ['an ID', '17990398092 is up', undefined],
])('the timestamp of a line is recognized: %s', (_, line, seconds) => {
  expect(timestampIn(line)?.seconds).toBe(seconds);
});

/** The run begins ten seconds before midnight, which is also the end of a year. */
const BEGIN_MS = Date.UTC(2026, 11, 31, 23, 59, 50);
const stamp = (ms: number): string => new Date(BEGIN_MS + ms).toISOString().slice(0, -1);
const line = (node: string, at: number, text: string): SeenLine => ({ node, stream: 'stdout', at, text });
const SHARED = { areShared: true, skews: [] };

test('lines are in their true order, whatever the time zones and the delays, and none is later than its sighting', async () => {
  const written = fc.record({ ms: fc.nat(30_000), node: fc.nat(2) });
  const node = fc.record({
    zone: fc.integer({ min: -48, max: 56 }),
    pollMs: fc.integer({ min: 1, max: 90 }),
  });
  await fc.assert(
    fc.property(
      fc.uniqueArray(written, { selector: ({ ms }) => ms }),
      fc.tuple(node, node, node),
      (all, nodes) => {
        const truth = all.toSorted((a, b) => a.ms - b.ms);
        const lines = truth.map(({ ms, node: i }) => {
          const { zone, pollMs } = nodes[i] as (typeof nodes)[0];
          const seen = (pollMs * Math.ceil(ms / pollMs)) / 1000;
          return { ...line(`n${i}`, seen, `${stamp(ms + zone * 900_000)} text`), ms, seen };
        });
        const ordered = inWrittenOrder(
          lines.toSorted((a, b) => a.at - b.at),
          SHARED,
        );
        for (const { at, ms, seen } of ordered)
          expect([at >= ms / 1000 - 1e-6, at <= seen + 1e-6]).toEqual([true, true]);
        expect(ordered.map(({ ms }) => ms)).toEqual(truth.map(({ ms }) => ms));
      },
    ),
  );
});

test('a skewed clock moves neither its own lines by more than a poll nor those of other nodes', async () => {
  const skews = [{ nodes: ['n2'], from: 0, to: 10 }];
  await fc.assert(
    fc.property(
      fc.uniqueArray(fc.nat(9000), { minLength: 1 }),
      fc.integer({ min: -300_000, max: 300_000 }),
      fc.constantFrom(0.1, 1, 10),
      (times, jumpMs, speed) => {
        const truth = times.toSorted((a, b) => a - b);
        const lines = truth.flatMap((ms) => [
          { ...line('n1', ms / 1000, stamp(ms)), ms },
          { ...line('n2', Math.ceil(ms / 50) / 20, stamp(speed * ms + jumpMs)), ms },
        ]);
        const ordered = inWrittenOrder(
          lines.toSorted((a, b) => a.at - b.at),
          { areShared: true, skews },
        );
        for (const { node, at, ms, isRough } of ordered) {
          expect(Math.abs(at - ms / 1000)).toBeLessThan(node === 'n1' ? 1e-6 : 0.0501);
          expect(isRough).toBe(node === 'n2');
        }
        expect(ordered.filter(({ node }) => node === 'n2').map(({ ms }) => ms)).toEqual(truth);
      },
    ),
  );
});

const timesOf = (lines: readonly SeenLine[], clocks = SHARED): readonly string[] =>
  inWrittenOrder(lines, clocks).map(({ at, text }) => `${at.toFixed(3)} ${text.split(' ').at(-1)}`);

test('buffered lines go back to their own times, and take the lines that continue them along', () => {
  const lines = [
    line('n1', 1, `${stamp(1000)} a`),
    line('n1', 3, `${stamp(3000)} c`),
    line('n2', 9, `${stamp(2000)} b`),
    line('n2', 9, 'stack'),
    line('n2', 9, `${stamp(4000).slice(0, -4)} coarse`),
    line('n2', 9.5, 'alone'),
  ];
  expect(timesOf(lines)).toEqual([
    '1.000 a',
    '2.000 b',
    '2.000 stack',
    '3.000 c',
    '5.000 coarse',
    '9.500 alone',
  ]);
});

test('a timestamp from the future moves no other line', () => {
  const lines = [
    line('n1', 1, `${stamp(60_000)} future`),
    ...[2, 3].map((at) => line('n1', at, `${stamp(1000 * at)} b`)),
  ];
  expect(timesOf(lines)).toEqual(['1.000 future', '2.000 b', '3.000 b']);
});

test('the clocks of different machines are compared with the run’s clock separately', () => {
  const lines = [1, 2, 3, 4].map((at) =>
    line(`n${at % 2}`, at, `${stamp(1000 * at + 7000 * (at % 2))} ${at}`),
  );
  expect(timesOf(lines, { areShared: false, skews: [] })).toEqual([
    '1.000 1',
    '2.000 2',
    '3.000 3',
    '4.000 4',
  ]);
});
