import { setTimeout } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { NotApplied, seeded, type Random } from '../../../harness/index.ts';
import { invocation, type RealTestCluster } from '../../../harness/provision/testing/test-cluster.ts';
import { formChooser } from '../../../harness/support/choose-form.ts';
import { formsOf } from '../../../harness/system.ts';
import bank, { INITIAL_BALANCE } from '../../../workloads/bank.ts';
import counter from '../../../workloads/counter.ts';
import listAppend from '../../../workloads/list-append.ts';
import predicates from '../../../workloads/predicates.ts';
import register from '../../../workloads/register.ts';
import set from '../../../workloads/set.ts';

/** An operation, the output that it must have, and what it does to the model if it takes effect. */
type Step = readonly [f: string, input: unknown, output: unknown, apply?: () => unknown];

/** Returns a function that generates the next operation on one key. `number` is unique. */
type Model = (key: string) => (random: Random, number: number) => Step;

const MODELS: readonly (readonly [{ readonly name: string }, Model])[] = [
  [
    register,
    () => {
      let value: number | null = null;
      return (random, number) =>
        random.pick<Step>([
          ['read', undefined, value],
          ['write', number, undefined, () => (value = number)],
          ['cas', [value ?? 0, number], value !== null, () => (value &&= number)],
          ['cas', [number, 0], false],
          ['delete', undefined, undefined, () => (value = null)],
        ]);
    },
  ],
  [
    set,
    () => {
      const elements: number[] = [];
      return (random, number) =>
        random.pick<Step>([
          ['read', undefined, [...elements]],
          ['add', number, undefined, () => elements.push(number)],
        ]);
    },
  ],
  [
    counter,
    () => {
      let sum = 0;
      return (random, number) =>
        random.pick<Step>([
          ['read', undefined, sum],
          ['add', number, undefined, () => (sum += number)],
        ]);
    },
  ],
  [
    listAppend,
    (key) => {
      const list: number[] = [];
      return (random, number) => {
        const [read, append] = [
          ['r', key, null],
          ['append', key, number],
        ];
        return random.pick<Step>([
          ['txn', [read], [['r', key, [...list]]]],
          ['txn', [append, read], [append, ['r', key, [...list, number]]], () => list.push(number)],
        ]);
      };
    },
  ],
  [
    bank,
    () => {
      let moved = 0;
      return (random) =>
        random.pick<Step>([
          ['read', 2, [INITIAL_BALANCE - moved, INITIAL_BALANCE + moved]],
          ['transfer', [0, 1, 1], true, () => moved++],
        ]);
    },
  ],
  [
    predicates,
    () => {
      const rows: Record<string, number> = {};
      return (random, number) => {
        const [row] = random.shuffle(Object.keys(rows));
        const even = Object.fromEntries(Object.entries(rows).filter(([, value]) => value % 2 === 0));
        const write = (step: readonly unknown[], apply: () => unknown): Step => [
          'txn',
          [step],
          [step],
          apply,
        ];
        return random.pick<Step>([
          ['txn', [['rp', ['mod', 2, 0], null]], [['rp', ['mod', 2, 0], even]]],
          write(['insert', `r${number}`, number], () => (rows[`r${number}`] = number)),
          ...(row === undefined
            ? []
            : [
                write(['w', row, number], () => (rows[row] = number)),
                write(['delete', row], () => delete rows[row]),
              ]),
        ]);
      };
    },
  ],
];

const OPERATIONS_PER_KEY = 10;

/**
 * Defines tests that send operations in random forms, one at a time, and compare their results with a model. The forms
 * whose names begin with `by-` need an index, so they are used only in the workload for which the cluster was set up.
 */
export function testForms(
  product: RealTestCluster,
  keys = Number(process.env['LABRYS_FORM_KEYS'] ?? 4),
): void {
  const { system } = product;
  for (const [workload, model] of MODELS) {
    const forms = formsOf(system, product.context().settings.options, workload.name).filter(
      (name) => workload.name === product.workload || !name.startsWith('by-'),
    );
    if (forms.length === 0 || !system.clients.some((client) => client.workload === workload.name)) continue;
    test(`the forms of ${workload.name} are equivalent`, { timeout: 300_000 }, async () => {
      const client = (await product.openClient(workload as never, 'n1')) as Record<
        string,
        (call: object) => Promise<unknown>
      >;
      const random = seeded(1).fork(workload.name);
      const used = new Set<string>();
      for (let number = 1, key = '', next = model(key); number <= keys * OPERATIONS_PER_KEY; number++) {
        if (number % OPERATIONS_PER_KEY === 1) next = model((key = `form${number}`));
        const [f, input, expected, apply] = next(random, number);
        const chosen: string[] = [];
        const enabled = forms.filter(
          (name) => !name.startsWith('bulk-c') || workload.name === product.workload,
        );
        const seed = random.below(2 ** 30);
        const attempt = async (left: number): Promise<object | undefined> => {
          const form = formChooser(enabled, seed, (name) => chosen.push(name));
          try {
            const output = await client[f]?.({ ...invocation(key, input, 60_000), form });
            return {
              output:
                f === 'read' && workload === set ? (output as number[]).toSorted((a, b) => a - b) : output,
            };
          } catch (error) {
            const { message } = error as Error;
            if (message.includes('on purpose')) return undefined;
            // On a busy machine, a cluster may briefly lack a leader.
            if (!(error instanceof NotApplied) || error.unexpected || left === 0) return { error: message };
            return await setTimeout(1000).then(() => attempt(left - 1));
          }
        };
        const outcome = client[f] && (await attempt(20));
        if (outcome === undefined) continue;
        expect(outcome, `${f} ${JSON.stringify(input)} with ${chosen.join()}`).toEqual({ output: expected });
        apply?.();
        for (const name of chosen) used.add(name);
      }
      expect(used.size).toBeGreaterThan(1);
    });
  }
}
