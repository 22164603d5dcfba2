import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Result } from '../../harness/record/result.ts';
import { labrys, scratch } from './labrys.ts';

const SWARM = [
  `${import.meta.dirname}/two-bugs.ts`,
  ...'--runtime sim --nemesis swarm --time 210s --seed 1'.split(' '),
];

test('a simulated swarm goes on after a frequent violation, and lists a rare crash too', async () => {
  using results = scratch();
  const command = ['test', ...SWARM, '--results', results.path];
  const stopped = await labrys(...command, '--stop-on-violation');
  expect(stopped.code).toBe(1);
  expect(stopped.stdout).not.toContain('no slot');
  const { code, stdout } = await labrys(...command);
  expect(code).toBe(1);
  expect(stdout).toMatch(/✗ 1\. Crash: TypeError: the fourth node has no slot/);
  expect(stdout).toMatch(/✗ \d\. Stale reads/);
  const reports = [...stdout.matchAll(/report +(\S+\.html)/g)].map(([, file = '']) => file);
  expect(reports.length).toBeGreaterThan(1);
  expect(reports.filter((file) => !existsSync(file))).toEqual([]);
}, 120_000);

test('the output of --json has the list of bugs', async () => {
  using results = scratch();
  const { code, stdout } = await labrys('test', ...SWARM, '--json', '--results', results.path);
  const { bugs = [] } = JSON.parse(stdout) as Result;
  expect([code, bugs[0]?.title]).toEqual([1, expect.stringContaining('the fourth node has no slot')]);
  expect(bugs.map(({ title }) => title)).toContain('Stale reads');
  expect(bugs.filter(({ run }) => !existsSync(join(results.path, run)))).toEqual([]);
}, 120_000);

test('a nightly run records the rare crash too', async () => {
  using results = scratch();
  const { code } = await labrys('nightly', SWARM.join(' '), '--shrink', '0', '--results', results.path);
  const trend = readFileSync(join(results.path, 'trend.jsonl'), 'utf8');
  expect([code, /stale read/.test(trend), /crash\/TypeError: the fourth node/.test(trend)]).toEqual([
    1,
    true,
    true,
  ]);
}, 120_000);
