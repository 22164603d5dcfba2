import { join } from 'node:path';
import { expect, test } from 'vitest';
import { prepare } from '../plan/prepare.ts';
import { runTest } from './run-test.ts';

test.each([
  ['a node of the kit', '../kit/testing/counting-system.ts'],
  ['a client of simulated Node programs', '../simulation/programs/testing/counting-system.ts'],
])('if %s drops the token and sets a new one, that call begins a session which keeps it', async (_, file) => {
  const options = {
    runtime: 'sim',
    model: ['monotonic-reads'],
    time: 1000,
    clients: 2,
    rate: 100,
    seed: 1,
  } as const;
  const prepared = await prepare(join(import.meta.dirname, file), { ...options, with: { within: '0' } });
  const { history } = await runTest(prepared, { needsMap: false });
  const answered = [...history].filter(({ outcome }) => outcome === 'ok');
  const reads = [...Map.groupBy(answered, ({ session }) => session).values()].flatMap((session) =>
    session.flatMap(({ f, output }, i) => (f === 'read' ? [{ output, position: i + 1 }] : [])),
  );
  expect(reads.filter(({ position }) => position === 3).length).toBeGreaterThan(5);
  expect(reads.filter(({ output, position }) => output !== position)).toEqual([]);
});
