import type { ModelName } from 'knossos-js';
import { expect, test } from 'vitest';
import listAppend from '../../workloads/list-append.ts';
import register from '../../workloads/register.ts';
import type { UsageError } from '../errors.ts';
import { modelsOf } from '../record/plan-models.ts';
import { argumentsOf } from '../support/shell-words.ts';
import type { AnyWorkload } from '../workload.ts';
import { parseTest } from './command-line.ts';
import { drawTest } from './swarm/draw-test.ts';
import { loadSystem } from './plugins.ts';
import { prepare } from './prepare.ts';
import { usualModels } from './select-models.ts';

async function planOf(line: string) {
  const { system, options } = parseTest(argumentsOf(`${line} --runtime sim --time 2s`));
  return (await prepare(system, options)).plan;
}

test.each([
  ['zab', 'register', ['linearizable'], true],
  ['zab --model CCv,pram --model causal', 'register', ['causal', 'pram'], true],
  ['zab --model PL-SI', 'list-append', ['snapshot-isolation'], true],
  ['zab --model causal,serializable', 'list-append', ['causal', 'serializable'], true],
  ['zab --option reads=local', 'register', ['sequential'], undefined],
  ['zab --option reads=local -w list-append', 'list-append', ['strong-session-serializable'], undefined],
  ['zab --option reads=local --model linearizable', 'register', ['linearizable'], undefined],
  ['nwr --model monotonic-reads', 'sessions', ['monotonic-reads'], undefined],
  ['nwr --model regular', 'register', ['regular'], true],
])(
  '%s runs %s and checks %j, and so does the command that repeats it',
  async (line, workload, models, promised) => {
    const plan = await planOf(line);
    expect([plan.workload.name, plan.models, plan.promisesLinearizability]).toEqual([
      workload,
      models,
      promised,
    ]);
    const { system, options } = parseTest(argumentsOf(plan.reproduce).slice(3));
    expect((await prepare(system, options)).plan.models).toEqual(models);
  },
);

test.each([
  [
    'zab --model causel',
    /--model causel: there is no such.*Did you mean causal\?.*-w register --model linearizable, /s,
  ],
  [
    'zab -w register --model serializable',
    /register cannot find violations of serializable.*-w list-append --model .*serializable/s,
  ],
  ['zab -w queue --model causal', /queue checks only its own invariants.*-w register --model/s],
  ['zab --model regular,serializable', /no workload of zab can find violations of all of these/],
  ['nwr --model serializable --nemesis swarm', /no workload of nwr can find violations of serializable/],
])('%s is refused, with what works', async (line, expected) => {
  const text = await planOf(line).then(String, ({ message, hint }: UsageError) => `${message}\n${hint}`);
  expect(text).toMatch(expected);
});

test('transactions are held to a promised level, and to other promises only without one', () => {
  const usual = (workload: unknown, ...promises: ModelName[]) =>
    usualModels(workload as AnyWorkload, promises);
  expect(usual(listAppend, 'linearizable', 'snapshot-isolation')).toEqual(['snapshot-isolation']);
  expect(usual(listAppend, 'causal')).toEqual(['causal']);
  expect(usual(register, 'causal', 'snapshot-isolation')).toEqual(['causal']);
  expect(usual(register, 'snapshot-isolation')).toEqual(['linearizable']);
});

test('a swarm draws only workloads that can refute the model, and options with which the system promises it', async () => {
  const zab = await loadSystem('zab');
  const drawn = async (model: ModelName): Promise<readonly string[]> => {
    const seeds = Array.from({ length: 40 }, (_, seed) => seed);
    const tests = await Promise.all(
      seeds.map(async (seed) => (await drawTest(zab, { runtime: 'sim' }, seed, [model])).options),
    );
    return [...new Set(tests.map(({ workload, options }) => `${workload} ${options?.['reads']}`))].toSorted();
  };
  expect(await drawn('regular')).toEqual(['register sync']);
  expect(await drawn('snapshot-isolation')).toEqual(['list-append local', 'list-append sync']);
  expect(await drawn('linearizable')).toEqual(['list-append sync', 'register sync']);
});

test('a plan is checked against the models that it names, or refused', () => {
  expect(modelsOf({ models: ['sequential'] }, register)).toEqual(['sequential']);
  expect(modelsOf({ models: ['snapshot isolation'] }, listAppend)).toEqual(['snapshot-isolation']);
  for (const model of ['serializable', 'none'])
    expect(() => modelsOf({ models: [model] }, register)).toThrow('which the workload register cannot check');
});
