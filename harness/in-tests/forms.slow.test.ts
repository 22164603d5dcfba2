import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { scratch } from '../../test/integration/labrys.ts';
import { loadSystem } from '../plan/plugins.ts';
import { prepare } from '../plan/prepare.ts';
import { divideRealSwarm } from '../plan/swarm/divide.ts';
import { drawTest } from '../plan/swarm/draw-test.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { verdictBlock } from '../report/terminal.ts';
import { runTest } from '../run/run-test.ts';
import { shrinkRun } from '../run/shrink/shrink-run.ts';

const system = fileURLToPath(new URL('testing/with-forms.ts', import.meta.url));
const prepared = (options: TestOptions) =>
  prepare(system, { runtime: 'sim', time: 4000, seed: 1, evidence: 'basic', ...options });
const resultOf = async (options: TestOptions) =>
  (await runTest(await prepared(options), { needsMap: false })).result;

test('the history records the enabled forms, and a flaw in another form goes unnoticed', async () => {
  using results = scratch();
  const test = await prepared({ forms: ['twice', 'copied'], options: { flaw: 'form' } });
  const { folder = '', result } = await runTest(test, { results: results.path });
  expect(result.verdict, result.sentence).toBe('pass');
  expect(result.checks).toContainEqual(expect.objectContaining({ checker: 'stored data', valid: true }));
  const recorded = readFileSync(join(folder, 'history.jsonl'), 'utf8').match(/"forms":\[.*?\]/g);
  expect(new Set(recorded)).toEqual(new Set(['"forms":["twice"]', '"forms":["copied"]']));
});

test('the report names the flawed form, and shrinking removes the others', async () => {
  using results = scratch();
  const test = await prepared({ forms: ['all'], options: { flaw: 'form' }, with: { keys: 30 } });
  const { folder = '', result } = await runTest(test, { results: results.path });
  expect(result.counterexample?.forms?.suspects.map(({ name }) => name)).toEqual(['lazy']);
  expect(verdictBlock(test.plan, result, { colour: false, width: 100 }).replaceAll(/\s+/g, ' ')).toMatch(
    /anomalies involve the form lazy, which only \d+ % of the operations used/,
  );
  const { plan } = await shrinkRun({ folder, results: results.path }, () => {});
  expect(plan.forms).toEqual(['lazy']);
});

test('an unknown form is rejected', async () => {
  await expect(prepared({ forms: ['lazzy'] })).rejects.toThrow('has no form "lazzy"');
  await expect(prepared({ forms: ['lazzy'], nemesis: 'swarm' })).rejects.toThrow('has no form "lazzy"');
});

test('two successive tests of a swarm on real nodes enable every form once', async () => {
  const definition = await loadSystem(system);
  const tests = divideRealSwarm({ nemesis: 'swarm', workload: 'register', time: 60_000, seed: 5 });
  const drawn = await Promise.all(tests.map((one) => drawTest(definition, one, one.seed ?? 0)));
  expect(drawn.flatMap(({ options }) => options.forms ?? []).toSorted()).toEqual(['copied', 'lazy', 'twice']);
});

test('a test stops as soon as a maintenance command has found wrong data', async () => {
  const options = { options: { flaw: 'data' }, nemesis: 'admin', time: 60_000, stopOnViolation: true };
  const { verdict, metrics } = await resultOf(options);
  expect(verdict).toBe('violation');
  expect(metrics.seconds).toBeLessThan(30);
});

test.each([
  ['stored data/wrong data during rebuild', false],
  ['stored data/wrong data during vacuum', true],
])('whether it stops there if “%s” is known: %s', async (known, stops) => {
  const test = await prepared({
    options: { flaw: 'data' },
    nemesis: 'admin',
    time: 20_000,
    stopOnViolation: true,
  });
  const { result } = await runTest({ ...test, knownViolations: [known] });
  expect([result.verdict, result.metrics.seconds < 20]).toEqual(['violation', stops]);
});

test('wrong stored data is a violation, and a check without a result prevents a pass', async () => {
  const { verdict, checks } = await resultOf({ options: { flaw: 'data' }, nemesis: 'admin' });
  expect(verdict).toBe('violation');
  const found = checks
    .find(({ checker }) => checker === 'stored data')
    ?.anomalies.map((one) => one.explanation);
  expect(found).toContainEqual(expect.stringMatching(/during rebuild at n\d.*the new index lacks a row/));
  expect(found).toContainEqual(expect.stringMatching(/after the final reads.*an index lacks a row/));
  expect(new Set(checks.flatMap(({ anomalies }) => anomalies.map(({ kind }) => kind)))).toEqual(
    new Set(['wrong data during rebuild', 'wrong stored data']),
  );
  expect((await resultOf({ options: { flaw: 'check' } })).verdict).toBe('undecided');
});

test('a check of the stored data can name its own kind of violation', async () => {
  const { checks } = await resultOf({ options: { flaw: 'copy' } });
  expect(checks.flatMap(({ anomalies }) => anomalies.map(({ kind }) => kind))).toEqual(['copies differ']);
});
