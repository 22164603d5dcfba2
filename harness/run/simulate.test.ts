import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { localLeftovers, runsInProgress } from '../provision/run-registry.ts';
import { prepare } from '../plan/prepare.ts';
import { simulateTest } from './simulate.ts';

test('`labrys clean` knows the logs that a specification needs, which are gone when the test ends', async () => {
  const prepared = await prepare('two-phase-commit', {
    runtime: 'sim',
    option: ['trace=yes'],
    time: '1s',
    seed: '1',
  });
  const { environment, plan } = prepared;

  let folder = '';
  const run: typeof environment.run = async (act) => {
    expect(await runsInProgress()).toContain(plan.run);
    const [found] = (await localLeftovers()).filter((leftover) => leftover.run === plan.run);
    folder = /\S+$/.exec(found?.what ?? '')?.[0] ?? '';
    expect(existsSync(folder)).toBe(true);
    return environment.run(act);
  };
  await simulateTest({ ...prepared, environment: { ...environment, run } });
  expect(existsSync(folder)).toBe(false);
});

test('a seed has the same history after other seeds, and whether or not its messages are recorded', async () => {
  const textOf = async (seed: string, folder?: string): Promise<string> =>
    (
      await simulateTest(
        await prepare('raft', { runtime: 'sim', nemesis: 'swarm', time: '5s', seed }),
        folder,
      )
    ).text;
  const folder = mkdtempSync(join(tmpdir(), 'labrys-simulate-'));
  const recorded = await textOf('2', folder).finally(() => rmSync(folder, { recursive: true }));
  expect(await textOf('3')).not.toBe(recorded);
  expect(await textOf('2')).toBe(recorded);
}, 60_000);
