/**
 * These tests copy the source file of a built-in fault and change only the fault's name. The copy must be treated
 * exactly like the original.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, parse, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { isScenario, type Fault } from '../../harness/fault.ts';
import { divideSwarm } from '../../harness/plan/swarm/divide.ts';
import { allFaults } from '../../harness/plan/fault-support.ts';
import { loadFault, pluginFiles, root } from '../../harness/plan/plugins.ts';
import { prepare } from '../../harness/plan/prepare.ts';
import { kit, programs, realCluster } from '../../harness/plan/swarm/kinds.ts';
import { roleOf } from '../../harness/plan/swarm/role.ts';
import type { TestOptions } from '../../harness/plan/test-options.ts';
import { injectedFaults, recordedFaults } from '../../harness/record/recorded-faults.ts';
import { runTest, type Run } from '../../harness/run/run-test.ts';
import type { Capability } from '../../harness/runtime.ts';
import { variantsOf } from '../../nemesis/testing/every-fault.ts';
import { faultContexts } from '../../nemesis/testing/fault-context.ts';
import { memoryTestbed } from '../../nemesis/testing/memory-testbed.ts';
import { scratch } from './labrys.ts';

/**
 * The name of the copied fault. It does not resemble the name of any built-in fault, except for the suffix `-restart`,
 * which had a special meaning in earlier versions of Labrys.
 */
const NEW_NAME = 'zz-my-own-restart';
const PROGRAMS = join(root, 'examples/replicas/system.ts');

const folder = scratch();
afterAll(() => folder[Symbol.dispose]());
const included = await allFaults();

/** Writes a copy of the fault's file in which the fault is called {@link NEW_NAME}, and returns the copy's path. */
function renamedCopy(name: string): string {
  const file = pluginFiles('fault').find((path) => parse(path).name === name) as string;
  const source = readFileSync(file, 'utf8');
  expect(source).toContain(`name: '${name}'`);
  const copy = join(folder.path, `${name}.mts`);
  writeFileSync(
    copy,
    source
      .replace(`name: '${name}'`, `name: '${NEW_NAME}'`)
      .replaceAll(
        /from '(\.[^']+)'/g,
        (_, path: string) => `from '${pathToFileURL(resolve(dirname(file), path)).href}'`,
      ),
  );
  return copy;
}

const simulate = async (system: string, options: TestOptions): Promise<Run> =>
  runTest(await prepare(system, { runtime: 'sim', rate: 20, outages: true, ...options }), {
    needsMap: false,
  });

/** Returns the history and the verdict of a run, with the fault's new name replaced by its original name. */
function outcomeOf({ source, result: { verdict, sentence, evidence } }: Run, name: string) {
  const history = Buffer.from(source).toString().replaceAll(NEW_NAME, name).split('\n');
  return { history, result: JSON.stringify({ verdict, sentence, evidence }).replaceAll(NEW_NAME, name) };
}

/**
 * Returns a system on which the fault can be simulated, if there is one. We prefer `raft`, because simulated Node
 * programs are much slower than the protocol kit. Node programs are needed only for faults that ask a node to stop, and
 * for `power-failure`, which is aimed at their system calls.
 */
function simulatedSystemFor({ name, needs, needsFeatures }: Fault): string | undefined {
  const simulated: readonly Capability[] = ['kill', 'pause', 'cut', 'shape', 'clock', 'disk', 'stop'];
  if (
    needsFeatures?.some((one) => ['admin', 'databases', 'rarePaths'].includes(one)) ||
    !needs.every((need) => simulated.includes(need))
  )
    return undefined;
  return needs.includes('stop') || name === 'power-failure' ? PROGRAMS : 'raft';
}

test.each(included.filter(simulatedSystemFor))(
  '$name gives the same simulated history and verdict under another name',
  async (fault) => {
    const { name } = fault;
    const system = simulatedSystemFor(fault) as string;
    // We try several seeds, because some faults are occasionally skipped, and a run without a fault would prove little.
    for (let seed = 1; seed <= 10; seed++) {
      const options = {
        seed,
        time: isScenario(fault) ? 6000 : 4000,
        quorum: 'always',
        ...(system === PROGRAMS && { nodes: 1, clients: 3, outages: false }),
      } as const;
      const original = await simulate(system, { ...options, nemesis: name });
      if (!injectedFaults(recordedFaults(original.annotations)).some((one) => one.name === name)) continue;
      const renamed = await simulate(system, { ...options, nemesis: renamedCopy(name) });
      expect(recordedFaults(renamed.annotations)[0]?.name).toBe(NEW_NAME);
      return expect(outcomeOf(renamed, name)).toEqual(outcomeOf(original, name));
    }
    expect.unreachable(`${name} was never injected`);
  },
  120_000,
);

test.each(included.filter((fault) => !simulatedSystemFor(fault)))(
  '$name, which cannot be simulated, does the same to nodes in memory under another name',
  async (fault) => {
    const inject = async (one: Fault, variant: string) => {
      const { heal: _, ...injection } = await one.inject(faultContexts(memoryTestbed(3)).context(1), variant);
      return injection;
    };
    const renamed = await loadFault(renamedCopy(fault.name));
    for (const variant of variantsOf(fault))
      expect(await inject(renamed, variant)).toEqual(await inject(fault, variant));
  },
);

test('a swarm chooses the same faults if all of them have other names', () => {
  const renamed = included.map((fault, i) => ({ ...fault, name: `fault-${included.length - i}` }));
  for (const kind of [kit, programs, realCluster])
    for (let seed = 0; seed < 500; seed++) {
      const drawn = { seed, role: roleOf(kind, seed), nodes: 3 + (seed % 3), isSimulated: kind.isSimulated };
      const drawnFrom = (faults: readonly Fault[]) =>
        kind.drawFaults(faults, drawn).map((fault) => faults.indexOf(fault));
      expect(drawnFrom(renamed)).toEqual(drawnFrom(included));
    }
});

test('a swarm chooses the files that --nemesis adds about as often as their originals, and the command that repeats a test names them', async () => {
  for (const name of ['kill', 'shifting-majorities']) {
    const copy = renamedCopy(name);
    const tests = divideSwarm({ runtime: 'sim', nemesis: `swarm,${copy}`, seed: 1, time: 200 * 15_000 });
    const drawn: string[] = [];
    for (const options of tests)
      drawn.push(...((await prepare('raft', options)).options.nemesis?.split(',') ?? []));
    const [ofCopy = 0, ofOriginal = 0] = [copy, name].map(
      (one) => drawn.filter((other) => other === one).length,
    );
    expect(ofCopy).toBeGreaterThan(ofOriginal / 2);
    expect(ofCopy).toBeLessThan(ofOriginal * 2);
  }
}, 120_000);

test('a node that stays deaf after its restart is found by a copy of kill, as it is by kill', async () => {
  const system = join(import.meta.dirname, 'deaf-after-restart.ts');
  const kindsIn = ({ result }: Run) =>
    result.checks.flatMap(({ anomalies }) => anomalies.map(({ kind }) => kind));
  // We try many seeds, because the bug shows up only if another node is killed before n2 is.
  for (let seed = 1; seed <= 50; seed++) {
    const options = { seed, time: 10_000, quorum: 'never' } as const;
    if (!kindsIn(await simulate(system, { ...options, nemesis: 'kill:one' })).includes('lasting damage'))
      continue;
    const renamed = await simulate(system, { ...options, nemesis: `${renamedCopy('kill')}:one` });
    return expect([renamed.result.verdict, kindsIn(renamed)]).toEqual(['violation', ['lasting damage']]);
  }
  expect.unreachable('no seed has shown the bug');
}, 120_000);
