import { expect, test } from 'vitest';
import type { ShownOperation } from '../../../record/result.ts';
import { compareLists } from '../compared-lists.ts';
import { render } from '../../markup/html.ts';
import { proofOf, replyOf, type Proof } from '../proof.ts';
import { cycleFigure } from './cycle.ts';
import { layOut, rowText } from './frame.ts';

const operation = (id: number, rest: Partial<ShownOperation>): ShownOperation => ({
  id,
  process: id,
  f: 'read',
  outcome: 'ok',
  call: id,
  return: id + 0.5,
  ...rest,
});

test('on a phone, a cycle of any length is a column of the same width, with an arrow for each step', () => {
  for (const length of [2, 3, 7]) {
    const operations = Array.from({ length }, (_, id) =>
      operation(id, { f: 'txn', input: [['append', 'x', id]] }),
    );
    const cycle = operations.map(({ id }) => ({ from: id, to: (id + 1) % length, kind: 'ww', reason: '' }));
    const svg = render(cycleFigure(cycle, { operations, formatList: compareLists(operations) }, 'narrow'));
    expect(/viewBox="0 0 (\d+) /.exec(svg)?.[1]).toBe('328');
    expect(svg.match(/<circle/g)).toHaveLength(length);
  }
});

test('on a phone, any number of operations fits, with their whole text', () => {
  const balances = { alice: 100, bob: 200, charlie: 300, dora: 400 };
  const operations = Array.from({ length: 16 }, (_, id) =>
    operation(id, { process: id % 2, node: 'n1', output: balances }),
  );
  const anomaly = { kind: '', operations: operations.map(({ id }) => id), explanation: '' };
  const proof = proofOf({ checker: 'bank', anomaly, operations, faults: [] }) as Proof;
  expect(layOut(proof, 'narrow')).toMatchObject({ right: 350 });
  for (const each of operations)
    expect(rowText(each, proof, 'narrow').join(' ')).toBe(`read → ${replyOf(proof, each)}`);
});
