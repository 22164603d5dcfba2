import { expect, test } from 'vitest';
import { accusedKeys } from './accused-keys.ts';

const anomaly = { kind: 'G2-item', operations: [0, 1], explanation: '' };
/** Builds a transaction from steps such as `r a` (read the key a) and `w b` (write the key b). */
const transaction = (...steps: string[]) => ({ input: steps.map((step) => [...step.split(' '), null]) });

test('the keys of a cycle are those on which its transactions conflict, unless it names one', () => {
  const both = [transaction('r a', 'w b', 'r b', 'r x', 'w y'), transaction('r a', 'r y', 'w x')];
  expect(accusedKeys(anomaly, both)).toEqual(['x', 'y']);
  expect(accusedKeys({ ...anomaly, key: 'y' }, both)).toEqual(['y']);
});
