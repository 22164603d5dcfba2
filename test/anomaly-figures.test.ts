import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { shownOf, withRejectedWrite } from '../harness/judge/counterexample.ts';
import { comparisonOf } from '../harness/report/counterexample/comparison.ts';
import { figure } from '../harness/report/counterexample/figure/figure.ts';
import { barText, layOut } from '../harness/report/counterexample/figure/frame.ts';
import { render } from '../harness/report/markup/html.ts';
import { proofOf, type Proof } from '../harness/report/counterexample/proof.ts';
import { describePicture, picturesOf, type Picture } from './anomaly-pictures.ts';

const pictures = picturesOf(
  readFileSync(join(import.meta.dirname, '../docs/reference/anomalies.md'), 'utf8'),
);

/**
 * Returns the figure and the table that a report shows for a history diagram. In the table, highlighted cells are
 * followed by `*`.
 */
async function shown(picture: Picture) {
  const { anomaly: found, history } = await describePicture(picture);
  const proof = proofOf({
    checker: picture.checker,
    ...shownOf(withRejectedWrite(found, history), history),
    faults: [],
  }) as Proof;
  const table = comparisonOf(proof, history);
  return {
    proof,
    bars: proof.operations.map((each) => `${barText(each, proof)}${each === proof.impossible ? ' ✗' : ''}`),
    table: table && [
      table.headings.join(' | '),
      ...table.rows.map(({ heading, cells }) =>
        [heading, ...cells.map(({ text, isMarked }) => (isMarked ? `${text}*` : text))].join(' | '),
      ),
    ],
  };
}

const documented = (checker: string, kind: string) =>
  shown(
    pictures.find((each) => each.checker === checker && each.caption.startsWith(`*${kind}:*`)) as Picture,
  );

/** Builds a history diagram in which the given clients perform the given operations one after another. */
function drawn(checker: string, ...operations: readonly (readonly [client: string, text: string])[]) {
  const lines = new Map<string, string>();
  let column = 0;
  for (const [client, text] of operations) {
    const line = `${(lines.get(client) ?? '').padEnd(column)}|─ ${text} ─|`;
    lines.set(client, line);
    column = line.length + 1;
  }
  const drawing = [...lines].map(([client, line]) => `${client.padEnd(3)}${line}\n`).join('');
  return shown({ checker, options: {}, drawing, caption: '' });
}

test('every documented anomaly has a figure that fits on a wide screen', async () => {
  for (const picture of pictures) {
    const { proof } = await shown(picture);
    expect(layOut(proof, 'wide').right, picture.caption).toBeLessThanOrEqual(1184);
    expect(render(figure(proof, 'wide')), picture.caption).not.toMatch(/NaN|Infinity|undefined/);
  }
});

test.each([
  ['register', 'aborted read', ['write 1 failed', 'read → 1 ✗']],
  ['queue', 'rejected, and taken', ['enqueue 1 failed', 'dequeue → 1 ✗']],
  ['queue', 'not empty', ['enqueue 1 ok', 'dequeue → null ✗', 'dequeue → 1']],
  ['stack', 'out of order', ['push 1 ok', 'push 2 ok', 'pop → 1 ✗', 'pop → 2']],
  ['sessions', 'monotonic writes', ['x: write 1', 'y: write 2', 'y: read → 2', 'x: read → null ✗']],
  [
    'atomic-commit',
    'effect of an aborted transaction',
    ['transact 5 → abort', 'outcome → abort with its value 5 ✗'],
  ],
  ['orders', 'charged twice', ['order 5 × item 1 ok', 'status → confirmed, 10 paid, 5 shipped ✗']],
  ['mutual-exclusion', 'valid token rejected', ['acquire → token 1', 'use → refused ✗']],
  ['predicates', 'wrong row', ['select value % 2 = 0 → {"r1":1} ✗']],
  ['membership', 'missing member', ['silence 5 ok', 'settled → [n1 n2] ✗']],
])('%s, %s: the figure has the operations that the sentence is about', async (checker, kind, bars) => {
  expect((await documented(checker, kind)).bars).toEqual(bars);
});

test('of a causal anomaly, the read of the initial value is marked, not the last one', async () => {
  const { bars } = await shown(pictures.find(({ options }) => options['level'] === 'CM') as Picture);
  expect(bars.filter((bar) => bar.endsWith('✗'))).toEqual(['z: read → null ✗']);
});

test('a long poll shows the log and the entries that the sentence names', async () => {
  const entries = Array.from({ length: 30 }, (_, offset) => [offset, 100 + offset]);
  const polled = JSON.stringify({ a: entries, b: entries, c: entries, x: entries.with(17, [17, 777]) });
  const sends = ['a', 'b', 'c', 'x'].flatMap((key) =>
    entries.map(
      ([offset, value]) =>
        ['A', `send [["send","${key}",${value}]] → [["send","${key}",[${offset},${value}]]]`] as const,
    ),
  );
  const { bars } = await drawn('log', ...sends, ['B', `poll [["poll"]] → [["poll",${polled}]]`]);
  expect(bars.at(-1)).toBe('poll → …, x = [0:100 … 17:777 … 29:129] ✗');
});

test('two holders of a lock have bars that are marked where they overlap', async () => {
  expect((await documented('mutual-exclusion', 'two holders')).proof.holds).toEqual([
    { label: 'client 0 holds l', from: 0.021, to: 0.046, broken: [0.042, 0.046] },
    { label: 'client 1 holds l', from: 0.042, to: 0.046, broken: [0.042, 0.046] },
  ]);
});

test('a lease has a bar until its promised end, and a long list of leases says which one it lacks', async () => {
  const others = JSON.stringify(Array.from({ length: 30 }, (_, i) => `lease${i}`));
  const { proof, bars } = await drawn('leases', ['A', 'x: grant 9000 → 9000'], ['B', `list → ${others}`]);
  expect(proof.holds).toMatchObject([{ label: 'the lease on x must last until 9.003 s' }]);
  expect(bars).toEqual(['x: grant 9000 ms → 9000 ms', 'list → 30 elements, without x ✗']);
});

test('two long lists are side by side around their difference, and an entry that came twice is marked', async () => {
  const entries = Array.from({ length: 12 }, (_, i) => i + 100);
  const read = (list: readonly number[]) => `txn [["r","x",null]] → [["r","x",${JSON.stringify(list)}]]`;
  const appends = entries.map((entry) => ['A', `txn [["append","x",${entry}]]`] as const);
  const swapped = [...entries.slice(0, 9), 110, 109];
  expect((await drawn('list-append', ...appends, ['B', read(entries)], ['C', read(swapped)])).table).toEqual([
    'position | client 1 | client 2',
    '… |  | ',
    '7 | 107 | 107',
    '8 | 108 | 108',
    '9 | 109* | 110*',
    '10 | 110 | 109',
    '11 | 111 | end of list',
    'in all | 12 | 11',
  ]);
  const { table } = await drawn('list-append', ...appends, ['B', read([...entries, 101])]);
  expect(table?.filter((row) => row.endsWith('*'))).toEqual(['1 | 101*', '12 | 101*']);
});

test('diverged replicas are a table of all nodes and of the elements that some lack', async () => {
  const adds = [1, 2, 3, 4].map((element) => ['n1', `add ${element}`] as const);
  const { table } = await drawn(
    'convergence',
    ...adds,
    ['n1', 'read → [1,2,3,4]'],
    ['n2', 'read → [1,4]'],
    ['n3', 'read → [2,3,4]'],
  );
  expect(table?.[0]).toBe('has element | n1 | n2 | n3');
  expect(table?.slice(1).toSorted()).toEqual([
    '1 | yes | yes | no*',
    '2 and 1 more | yes | no* | yes',
    'in all | 4 | 2 | 3',
  ]);
});
