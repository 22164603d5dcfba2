import { existsSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parseTest } from '../../harness/plan/command-line.ts';
import { divideRealSwarm } from '../../harness/plan/swarm/divide.ts';
import { problemsOfConfig } from '../../harness/plan/load-config.ts';
import { TIME_MS } from '../../harness/plan/test-options.ts';
import * as samples from '../../harness/report/testing/runs.ts';
import { covers, entriesOf } from '../../harness/known-problem.ts';
import { signaturesOf } from '../../harness/record/signature.ts';
import { argumentsOf } from '../../harness/support/shell-words.ts';
import {
  knownViolationsOf,
  publishedBugs,
  type Run,
  runOf,
  signatureOf,
  testOf,
} from './published-bugs-data.ts';
import { publishedBugsPage } from './published-bugs-page.ts';
import config from './published-bugs.config.ts';

test('the page of published bugs is up to date; `npm run docs` writes it', () => {
  const file = new URL('../../docs/results/published-bugs.md', import.meta.url);
  expect(readFileSync(file, 'utf8')).toBe(publishedBugsPage(publishedBugs()));
});

test('the nightly configuration is valid', () => {
  expect(problemsOfConfig(config)).toEqual([]);
});

test('each line of the nightly configuration is a swarm of as many tests as in `labrys test`', () => {
  const sizes = config.nightly?.map((line) => divideRealSwarm(parseTest(argumentsOf(line)).options).length);
  expect(new Set(sizes)).toEqual(new Set([TIME_MS.realSwarm / TIME_MS.test]));
});

test.each(publishedBugs())('a violation is expected only in the affected version of $id', async (bug) => {
  const known = { signature: await signatureOf(bug) };
  const name = known.signature.split('/')[1] ?? '';
  expect(existsSync(new URL(`../../workloads/${name}.ts`, import.meta.url))).toBe(true);
  const { plan, result } = samples.staleRead();
  const isExpectedIn = (version: string): boolean => {
    const reproduce = `npx labrys test ${testOf(bug, version)}`;
    const workload = { ...plan.workload, name };
    const [signature = ''] = signaturesOf({ ...plan, name: bug.system, workload, reproduce }, result);
    return covers(known, signature);
  };
  expect([bug.affected, bug.fixed ?? `${bug.affected}0`].map(isExpectedIn)).toEqual([true, false]);
});

test('the nightly configuration requires the anomaly that identified a bug in its recorded runs', async () => {
  const [first] = publishedBugs();
  const { plan, result } = samples.staleRead();
  const bug = { ...first!, arguments: `-w ${plan.workload.name}`, shows: ['stale read'] };
  const run = runOf(bug, result, { version: bug.affected, seed: 1, seconds: 1 });
  const required = (await knownViolationsOf({ ...bug, runs: [run] })).filter((entry) => entry.required);
  const reproduce = `npx labrys test ${testOf(bug, bug.affected)}`;
  const [signature = ''] = signaturesOf({ ...plan, name: bug.system, reproduce }, result);
  expect(required.map((entry) => covers(entry, signature))).toEqual([true]);
  expect(required.map((entry) => covers(entry, signature.replace('stale read', 'lost')))).toEqual([false]);
});

test.each(publishedBugs())(
  'every run that found $id would satisfy the nightly configuration',
  async (bug) => {
    const prefix = await signatureOf(bug);
    const required = (await knownViolationsOf(bug)).find((entry) => entry.required)!;
    const found = bug.runs.filter(({ version, outcome }) => version === bug.affected && outcome === 'found');
    const isMissed = ({ anomalies = [] }: Run) =>
      !anomalies.some((one) => covers(required, `${prefix}/${one}`));
    expect(found.filter(isMissed)).toEqual([]);
  },
);

test('no fixed version is allowed to fail because another bug affects it', async () => {
  for (const bug of publishedBugs()) {
    if (bug.fixed === undefined || bug.missed !== undefined) continue;
    const signature = await signatureOf({ ...bug, affected: bug.fixed });
    expect(entriesOf(config.known).filter((entry) => covers(entry, signature))).toEqual([]);
    const identifying = bug.runs.flatMap(({ anomalies = [] }) =>
      anomalies.map((one) => `${signature}/${one}`),
    );
    expect(entriesOf(config.known).filter((entry) => identifying.some((one) => covers(entry, one)))).toEqual(
      [],
    );
  }
});
