import { join } from 'node:path';
import { expect, test } from 'vitest';
import { prepare } from '../../harness/plan/prepare.ts';
import { parseOptions } from '../../harness/plan/test-options.ts';
import { runTest, type Run } from '../../harness/run/run-test.ts';
import { signaturesOf } from '../../harness/record/signature.ts';
import { VARIANTS } from './store/mistakes.ts';
import { WEAK_VARIANTS, keysOf } from './cells.ts';

const LOAD_MS = 20_000;

/** Tests the reference store with the workload `set` and `--stop-on-violation`. */
async function stoppable(options: Record<string, string>, nemesis: string): Promise<Run> {
  const given = parseOptions({
    workload: 'set',
    with: { read: 0.3 },
    options: { ...options, loadMs: LOAD_MS },
    runtime: 'sim',
    time: `${LOAD_MS}ms`,
    rate: 20,
    clients: 6,
    seed: 1,
    nemesis,
    stopOnViolation: true,
  });
  return await runTest(await prepare(join(import.meta.dirname, 'store/system.ts'), given), {
    needsMap: false,
  });
}

test.for([
  ['lose', 'lost'],
  ['stale', 'stale'],
])(
  'a test of a set stops early at the mistake %s, and reports only %s elements',
  async ([mistakes, kind]) => {
    const { plan, result, annotations } = await stoppable({ mistakes: mistakes as string }, 'pause');
    expect(result.metrics.seconds).toBeLessThan(LOAD_MS / 2000);
    expect(annotations).toContainEqual(expect.objectContaining({ name: 'phase', what: 'final' }));
    expect(signaturesOf(plan, result).map((signature) => signature.split('/').at(-1))).toEqual([kind]);
  },
);

test.for(keysOf(VARIANTS).filter((variant) => !WEAK_VARIANTS.includes(variant)))(
  'no check during a test of a set stops the correct variant %s',
  async (variant) => {
    const { result } = await stoppable({ variant }, 'kill,partition,pause');
    expect(result.verdict, result.sentence).toBe('pass');
  },
);
