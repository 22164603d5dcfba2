import { expect, test } from 'vitest';
import { elementsOf, textOf } from '../testing/parse.ts';
import { sampleRuns, writeRun, type SampleName } from '../testing/runs.ts';
import { readRun } from '../run-files.ts';
import { comparePage } from './compare.ts';

async function compared(a: SampleName, b: SampleName): Promise<string> {
  await using first = await writeRun(sampleRuns[a]());
  await using second = await writeRun(sampleRuns[b]());
  return comparePage(await readRun(first.path), await readRun(second.path));
}

test('the page shows both verdicts, different settings, and all metrics', async () => {
  const text = textOf(await compared('pass', 'lostElement'));
  expect(text).toContain('A · Linearizable');
  expect(text).toContain('B · Violation: no lost elements');
  expect(text).toContain('seed 4711 9');
  expect(text).toContain('workload.name register set');
  expect(text).toMatch(/operations ([\d,]+) \1 1\.00×/);
  expect(text).toContain('no lost elements – ✗ violated');
  expect(text).not.toContain('npx labrys test');
});

test('two runs with the same plan have no different settings', async () => {
  expect(textOf(await compared('pass', 'pass'))).toContain('Both runs have the same settings and seed');
});

test('a run without a history can be compared', async () => {
  const text = textOf(await compared('couldNotRun', 'pass'));
  expect(text).toContain('n3 never became ready');
  expect(text).toContain('ok 0');
});

test('hostile text adds no element', async () => {
  const page = await compared('hostile', 'staleRead');
  const known = new Set(elementsOf(await compared('staleRead', 'pass')));
  expect([...elementsOf(page)].filter((name) => !known.has(name))).toEqual([]);
  expect(page.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
});

test('the page says whether the code changed, and in the simulation which event differs first', async () => {
  await using folder = await writeRun(sampleRuns.pass());
  const run = await readRun(folder.path);
  const message = { from: 'n1', to: 'n2', name: 'vote', term: 2, sent: 1.5e9, arrived: 1.6e9 };
  const simulated = (commit: string | undefined, messages = [message], seed = 1) => ({
    ...run,
    plan: {
      ...run.plan,
      seed,
      runtime: 'sim' as const,
      versions: { ...(commit !== undefined && { commit }) },
    },
    messages,
  });
  const text = (...runs: Parameters<typeof comparePage>) => textOf(comparePage(...runs));
  const other = [message, { ...message, to: 'n3', sent: 1.6e9, arrived: 1.7e9 }];
  expect(text(simulated('aaa'), simulated('aaa'))).toContain('Both runs tested commit aaa. All events');
  expect(text(simulated('aaa'), simulated('bbb', other))).toContain(
    'The code changed: commit aaa in A, bbb in B. The first event that differs is at 1.600 s, only in B: n1 sends vote of term 2 to n3.',
  );
  expect(text(simulated(undefined), simulated(undefined, other))).toContain('The code changed, or');
  const withOtherSeed = text(simulated(undefined), simulated(undefined, other, 2));
  expect(withOtherSeed).toContain('The code may have changed');
  expect(withOtherSeed).not.toContain('first event');
});
