import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { RT, RW, SO, WR, WW } from '../checkers/src/transactions/graph/graph.ts';
import { nameCycle } from '../checkers/src/transactions/graph/cycles.ts';
import { kindsInSources } from './anomaly-kinds.ts';
import { folderOf, describePicture, picturesOf, type DescribedAnomaly } from './anomaly-pictures.ts';

const root = join(import.meta.dirname, '..');
const page = readFileSync(join(root, 'docs/reference/anomalies.md'), 'utf8');
const pictures = picturesOf(page);

test.each(pictures)('$checker reports what the page on anomalies shows: $caption', async (picture) => {
  const { anomaly, sentence } = await describePicture(picture);
  expect(`*${anomaly.kind}:* ${sentence}`).toBe(picture.caption);
});

test.each(pictures)(
  '$checker: all numbers and names in "$caption" come from the operations',
  async (picture) => {
    expect(unexplained(await describePicture(picture))).toEqual([]);
  },
);

test('a wrong number in a sentence is detected', async () => {
  for (const described of await Promise.all(pictures.map(describePicture)))
    for (const { 0: digits, index } of described.sentence.matchAll(/\d+/g)) {
      const sentence = `${described.sentence.slice(0, index)}${Number(digits) + 7013}${described.sentence.slice(index + digits.length)}`;
      expect(unexplained({ ...described, sentence }), sentence).not.toEqual([]);
    }
});

test('verdicts say how much each kind of anomaly affects', async () => {
  const without = new Set<string>();
  for (const picture of pictures) {
    const { anomaly, extents, isViolation } = await describePicture(picture);
    if (isViolation && extents.length === 0) without.add(`${picture.checker}: ${anomaly.kind}`);
    for (const { affected, total, kinds } of extents) {
      expect(affected).toBeLessThanOrEqual(total);
      if (kinds)
        expect(shownKinds.some((shown) => kinds.some((kind) => shown.endsWith(`: ${kind}`)))).toBe(true);
    }
  }
  expect([...without]).toEqual([]);
});

const shownKinds = pictures.map(({ checker, caption: said }) => {
  const kind = /^\*(.*?):\*/.exec(said)?.[1] ?? '';
  return `${folderOf(checker, kind)}: ${kind}`;
});

test('the page shows every kind of anomaly that the checkers report', () => {
  const { kinds } = kindsInSources(root);
  expect(kinds.length).toBeGreaterThan(60);
  const missing = kinds.filter((kind) => !shownKinds.some((one) => matches(kind, one)));
  expect(missing).toEqual([]);
});

test('the functions that create anomalies are found, and the kinds that cannot be traced are known', () => {
  const { makers, unresolved: elsewhere } = kindsInSources(root);
  expect(makers).toEqual(expect.arrayContaining(['anomaly 0', 'invalidBalance 0']));
  expect(elsewhere).toEqual([
    // In this file, the kind of anomaly is not a string literal, because it is copied from another finding.
    'checkers/src/transactions/findings.ts: kind',
    // These kinds are the names of cycles, which the next test covers.
    'checkers/src/transactions/lists/list-append.ts: anomaly.name',
    'checkers/src/transactions/registers/register-cycles.ts: cycle.name',
  ]);
});

test('every name of a circle of transactions is on the page', () => {
  const labels = [WW, WR, RW, SO, RT];
  const cycles = [2, 3, 4].flatMap((length) =>
    Array.from({ length: labels.length ** length }, (_, n) =>
      Array.from(
        { length },
        (_step, i) => labels[Math.floor(n / labels.length ** i) % labels.length] as number,
      ),
    ),
  );
  const names = new Set(
    cycles.map(
      (cycle) => nameCycle(cycle.map((label, i) => ({ from: i, to: (i + 1) % cycle.length, label }))).name,
    ),
  );
  expect(names.size).toBe(15);
  // The name of a cycle, such as `G2-item-realtime`, consists of its shape and the strongest order that it relies on.
  // docs/reference/anomalies.md must show each shape and each order at least once.
  const parts = (name: string) => /^(.*?)(?:-item)?(?:-(process|realtime))?$/.exec(name)?.slice(1) ?? [];
  const shown = new Set(shownKinds.flatMap((kind) => parts(kind.replace(/^.*?: /, ''))));
  expect([...names].flatMap(parts).filter((part) => part !== undefined && !shown.has(part))).toEqual([]);
});

/**
 * Returns whether the kind of anomaly `shown` matches the pattern `kind`. For example, `not 2-atomic` matches
 * `not *-atomic`.
 */
function matches(kind: string, shown: string): boolean {
  const [before, after] = kind.split('*');
  return after === undefined ? shown === kind : shown.startsWith(before as string) && shown.endsWith(after);
}

/**
 * Returns the numbers in an anomaly's description that do not match the anomaly's operations. The function verifies and
 * removes each mention of a client, time, duration, transaction, value or count, after which no digit should remain.
 */
function unexplained({ sentence, operations, history }: DescribedAnomaly): string[] {
  const seconds = operations.flatMap(({ call, return: end }) => (end === undefined ? [call] : [call, end]));
  const apart = seconds.flatMap((a) => seconds.map((b) => Math.abs(a - b)));
  const clients = new Set([...history].map(({ process }) => String(process)));
  const drawnClients = new Set(operations.map(({ process }) => String(process)));
  const values = new Set(
    operations.flatMap(({ key, input, output, node }) =>
      numbersIn(JSON.stringify([key, input, output, node])),
    ),
  );
  const lists = new Set(operations.flatMap(({ output }) => lengthsIn(output)));
  const sums = sumsOf(
    operations.flatMap(({ f, input }) => (f === 'add' && typeof input === 'number' ? [input] : [])),
  );
  for (const { output } of operations)
    if (typeof output === 'object' && output !== null && !Array.isArray(output))
      sums.add(Object.values(output).reduce((sum: number, of) => sum + Number(of), 0));
  const rounded = (text: string, unit: number) =>
    apart.some(
      (gap) => Math.abs(gap / unit - Number(text)) <= 0.5 * 10 ** -(text.split('.')[1]?.length ?? 0) + 1e-6,
    );
  const facts: readonly (readonly [pattern: RegExp, holds: (...groups: string[]) => boolean])[] = [
    [/\b(?:[Cc]lient|[Ss]ession) (\d+)/g, (client) => drawnClients.has(client)],
    [/\bclients ([\d, and]+)/g, (all) => numbersIn(all).every((client) => clients.has(client))],
    [
      /\bT(\d+) \((?:client (\d+), )?([\d.]+) s\)/g,
      (id, client, at) => {
        const operation = operations.find((one) => one.id === Number(id));
        return (
          operation?.call.toFixed(3) === at && (client === undefined || operation.process === Number(client))
        );
      },
    ],
    [/\bT(\d+)\b/g, (id) => operations.some((operation) => operation.id === Number(id))],
    [/\b(\d+\.\d{3}) s\b/g, (at) => seconds.some((time) => time.toFixed(3) === at)],
    [
      // For a lost job, the reported waiting time ends when the last job is added to the queue.
      /\bin the (\d+) ms after it was due/g,
      (ms) => {
        const adds = [...history].filter(({ f }) => f === 'add');
        return Number(ms) * 1e6 === (adds.at(-1)?.callTime ?? NaN) - (adds[0]?.returnTime ?? NaN);
      },
    ],
    [/\b([\d.]+) ms\b/g, (ms) => rounded(ms, 1e-3) || values.has(ms)],
    [
      /\b(\d+) of the (\d+) keys that (\d+) members share/g,
      (...sizes) => sizes.every((size) => lists.has(Number(size))),
    ],
    [/\b(\d+\.\d{1,2}) s\b/g, (s) => rounded(s, 1)],
    [/\bnone of the (\d+) later reads/g, (n) => Number(n) <= history.length],
    [
      /\b(\d+) (?:operations|writes|reads|newer values|elements|dequeues|copies)\b|\bother (\d+)\b|\bof all (\d+)\b/g,
      (n, m, all) => Number(n ?? m ?? all) <= operations.length,
    ],
    [/\b(\d+)(?:nd|st|rd|th) node/g, (n) => values.has(n)],
    [
      /\bthere (\d+) times|\b(?:place|position)s? (\d+)(?: and (\d+))?|\blast (\d+) values|\bsum to at (?:least|most) (\d+)|a total of (\d+)|\) found (\d+)/g,
      (...groups) =>
        groups
          .filter((group) => group !== undefined)
          .every((group) => Number(group) <= operations.length || sums.has(Number(group))),
    ],
    [/-?\d+/g, (value) => values.has(value)],
  ];
  let rest = sentence;
  const wrong: string[] = [];
  for (const [pattern, holds] of facts)
    rest = rest.replace(pattern, (...match: unknown[]) => {
      const groups = match.slice(
        1,
        match.findIndex((part) => typeof part === 'number'),
      ) as string[];
      const all = groups.length > 0 ? groups : [match[0] as string];
      if (!holds(...all)) wrong.push(match[0] as string);
      return ' ';
    });
  return wrong;
}

function numbersIn(text: string): string[] {
  return text.match(/-?\d+/g) ?? [];
}

function lengthsIn(of: unknown): number[] {
  return Array.isArray(of) ? [of.length, ...of.flatMap(lengthsIn)] : [];
}

function sumsOf(numbers: readonly number[]): Set<number> {
  return numbers.reduce(
    (sums, each) => new Set([...sums, ...[...sums].map((sum) => sum + each)]),
    new Set([0]),
  );
}
