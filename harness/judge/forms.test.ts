import { expect, test } from 'vitest';
import { seeded } from '../random.ts';
import { suspectForms } from './forms.ts';

const LENGTH = 400;
const history = { length: LENGTH, f: new Uint16Array(LENGTH) } as unknown as Parameters<
  typeof suspectForms
>[0];
const NAMES = Array.from({ length: 10 }, (_, i) => `form-${i}`);

function randomRun(seed: number) {
  const random = seeded(seed);
  const forms = new Map(
    Array.from({ length: LENGTH }, (_, id) => [id, NAMES.filter(() => random.below(4) === 0)]),
  );
  const anomalies = Array.from({ length: 1 + random.below(12) }, () => [
    random.below(LENGTH),
    random.below(LENGTH),
  ]);
  return { random, forms, anomalies };
}

test('a form is rarely suspected if the anomalies have nothing to do with forms', () => {
  const suspected = Array.from({ length: 100 }, (_, seed) => randomRun(seed)).filter(
    ({ forms, anomalies }) => suspectForms(history, forms, anomalies).length > 0,
  );
  expect(suspected.length).toBeLessThanOrEqual(2);
});

test('a form that causes many anomalies is suspected, unless they all share one operation', () => {
  const { random, forms } = randomRun(1);
  const users = [...forms].flatMap(([id, names]) => (names.includes('form-3') ? id : []));
  const suspectsOf = (ids: readonly number[]) =>
    suspectForms(
      history,
      forms,
      ids.map((id) => [id, random.below(LENGTH)]),
    ).map(({ name }) => name);
  expect(suspectsOf(users.slice(0, 20))).toEqual(['form-3']);
  expect(suspectsOf(Array.from({ length: 20 }, () => users[0] as number))).toEqual([]);
});
