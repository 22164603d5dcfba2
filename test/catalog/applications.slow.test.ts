import { expect, test } from 'vitest';
import { prepare } from '../../harness/plan/prepare.ts';
import { parseOptions } from '../../harness/plan/test-options.ts';
import { verdictBlock } from '../../harness/report/terminal.ts';
import { runTest } from '../../harness/run/run-test.ts';
import { withReusedThreads } from '../../harness/run/thread-policy.ts';
import { APPLICATION_ROWS, RESTARTS, SHOP } from './applications.ts';

const seed = Number(process.env['LABRYS_CATALOG_SEED'] ?? 1);

test.for(APPLICATION_ROWS)('$behavior is $verdict: $about', async (row) => {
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

test('a pass shows the errors that were attributed to faults', async () => {
  const given = { runtime: 'sim', time: '6s', rate: 15, clients: 4, seed, ...RESTARTS } as const;
  const prepared = await prepare(SHOP, parseOptions(given));
  const { result } = await runTest(prepared, { needsMap: false, environment: withReusedThreads(prepared) });
  expect(verdictBlock(prepared.plan, result, { colour: false, width: 100 })).toMatch(
    /passed all checks.*nearby fault:.*\d+ × order: POST \S+ returned 503 the database cannot be reached/s,
  );
});
