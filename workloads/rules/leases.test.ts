import { check } from 'knossos-js';
import { expect, test } from 'vitest';
import { historyFromPicture } from '../../checkers/src/testing/history-from-picture.ts';
import { leases } from './leases.ts';

test.each([
  ['|─ list → ["x"] ─|', ['lease without a grant']],
  ['|─ list → ["x"] ─| |─ x: grant 5 → 5 ─|', ['lease without a grant']],
  ['|─ x: grant 5 → 5 ─| |─ list → ["x","y"] ─|', ['lease without a grant']],
  ['|─ x: grant 5 ─✗ |─ list → ["x"] ─|', ['lease of a failed grant']],
  ['|─ x: grant 5 ─? |─ list → ["x"] ─|', []],
  ['|─ list → ["x"] ─| |─ x: renew → 5 ─|', []],
  ['|─ x: grant 5 → 5 ─| |─ list → [] ─| |─ list → ["x"] ─|', []],
])('a lease that is listed needs a request: %s', async (line, kinds) => {
  const { anomalies } = await check(historyFromPicture(`A ${line}`), leases());
  expect(anomalies.map(({ kind }) => kind)).toEqual(kinds);
});
