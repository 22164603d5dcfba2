import { expect, test } from 'vitest';
import { prepare } from '../../harness/plan/prepare.ts';
import { parseOptions } from '../../harness/plan/test-options.ts';
import { runTest } from '../../harness/run/run-test.ts';
import { withReusedThreads } from '../../harness/run/thread-policy.ts';
import { APPLICATION_ROWS, RESTARTS, SHOP } from './applications.ts';

const seed = Number(process.env['LABRYS_CATALOG_SEED'] ?? 1);

test.for(APPLICATION_ROWS)('$behavior: $verdict', async (row) => {
  const { behavior, workload = 'orders', availability, restarts, crashes, verdict, says = /./ } = row;
  const load = { runtime: 'sim', time: restarts ? '6s' : '4s', rate: 15, clients: 4, seed } as const;
  const options = parseOptions({
    ...load,
    workload,
    availability,
    options: { behavior, ...(crashes && { crash: 'once' }) },
    allowCrashes: crashes,
    ...(restarts && RESTARTS),
    ...row.faults,
  });
  const prepared = await prepare(SHOP, options);
  const { result } = await runTest(prepared, { needsMap: false, environment: withReusedThreads(prepared) });
  expect(result.verdict, result.sentence).toBe(verdict);
  expect(result.sentence).toMatch(says);
});
