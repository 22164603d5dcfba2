import { expect, test } from 'vitest';
import type { FaultInterval, ShownOperation } from '../../record/result.ts';
import { textOf } from '../testing/parse.ts';
import { render } from '../html.ts';
import { proofOf, type Proof } from './proof.ts';
import { proofSteps } from './proof-steps.ts';

let id = 0;
const operation = (
  process: number,
  f: string,
  [call, end]: readonly [number, number?],
  { input, output }: { input?: unknown; output?: unknown },
): ShownOperation => ({
  id: id++,
  process,
  node: `n${process}`,
  f,
  key: 'x',
  ...(input !== undefined && { input }),
  ...(output !== undefined && { output }),
  outcome: end === undefined ? 'info' : 'ok',
  call,
  ...(end !== undefined && { return: end }),
});

function proof(operations: readonly ShownOperation[], faults: readonly FaultInterval[] = []): Proof {
  const anomaly = { kind: 'stale read', operations: operations.map((one) => one.id), explanation: '' };
  return proofOf({ checker: 'linearizable', anomaly, operations, faults }) as Proof;
}

const describe = (shown: Proof) =>
  proofSteps(shown, []).map(({ text }) =>
    textOf(render(text))
      .replace(/\s+([.,])/g, '$1')
      .trim(),
  );

test('a value from the future contradicts the write that had not begun', () => {
  const read = operation(1, 'read', [4.1, 4.104], { output: 9 });
  const write = operation(2, 'write', [4.116, 4.12], { input: 9 });
  const shown = proof([read, write]);
  expect(shown.impossible).toBe(read);
  expect(shown.contradicted).toEqual({ operation: write, relation: 'before', from: 4.104, to: 4.116 });
  expect(describe(shown)[0]).toBe(
    'Client 1 reads x from n1 and gets 9, 12 ms before client 2 began write 9 to x.',
  );
});

test('a compare-and-set counts as the origin of the value that it wrote', () => {
  const first = operation(4, 'write', [0, 0.5], { input: 1 });
  const cas = operation(1, 'cas', [1, 2], { input: [1, 9], output: true });
  const write = operation(2, 'write', [3, 4], { input: 5 });
  const read = operation(3, 'read', [5, 6], { output: 9 });
  expect(describe(proof([first, cas, write, read])).at(-1)).toContain('gets 9, the value of client 1’s cas');
});

test.each([
  ['write', 5, 4, 'Change: an older value → 5. From now on x can be only 5.'],
  ['add', 5, 4, 'Change: 0 → 5. From now on x can be only 5.'],
  ['add', 5, [], 'Change: absent → present. From now on element 5 can be only present.'],
])('the steps say what %s %j changed before a read of %j', (f, input, output, expected) => {
  const shown = proof([operation(1, f, [1, 2], { input }), operation(2, 'read', [3, 4], { output })]);
  expect(describe(shown)[0]).toContain(expected);
});

test('a value that no operation wrote is reported as such', () => {
  expect(describe(proof([operation(1, 'read', [1, 2], { output: 9 })]))).toEqual([
    'Client 1 reads x from n1 and gets 9, which none of these operations wrote.',
  ]);
});

test('of several reads without their writes, the last is impossible', () => {
  const reads = [1, 2, 1].map((output, i) => operation(2, 'read', [i, i + 0.5], { output }));
  const shown = proof(reads);
  expect(shown.impossible).toBe(reads[2]);
  expect(shown.object).toBeUndefined();
  expect(describe(shown).at(-1)).not.toContain('wrote');
});

test('a write without an answer may take effect at any later time, until a read returns its value', () => {
  const operations = [
    operation(1, 'write', [1, 1.01], { input: 1 }),
    operation(2, 'write', [1.2], { input: 2 }),
    operation(3, 'read', [3, 3.1], { output: 2 }),
    operation(4, 'read', [3.2, 3.3], { output: 1 }),
  ];
  const shown = proof(operations);
  expect(shown.impossible).toBe(operations[3]);
  expect(shown.contradicted?.operation).toBe(operations[2]);
  expect(describe(shown).slice(1, 3)).toEqual([
    'Client 2 invokes write 2 to x on n2 and gets no answer. It may take effect at any later time. From now on x can be 1 or 2.',
    'Client 3 reads x from n3 and gets 2. From now on x can be only 2.',
  ]);
});

test('only faults that were active when the impossible operation was invoked are listed', () => {
  const read = operation(1, 'read', [4, 5], { output: 9 });
  const shown = proof(
    [read],
    [fault('kill', 1, 2), fault('pause', 3, 4.5), fault('partition', 4.2), fault('kill', 0)],
  );
  expect(shown.activeFaults.map(({ name, from }) => `${name} ${from}`)).toEqual(['pause 3', 'kill 0']);
});

test('times have enough digits to be distinct', () => {
  const write = operation(1, 'write', [1.000_01, 1.000_02], { input: 1 });
  const read = operation(2, 'read', [1.000_04, 1.000_05], { output: 2 });
  expect(proof([write, read]).decimals).toBe(5);
});

function fault(name: string, from: number, to?: number): FaultInterval {
  return { name, what: 'n1', nodes: ['n1'], from, ...(to !== undefined && { to }) };
}
