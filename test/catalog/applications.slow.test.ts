import { expect, test } from 'vitest';
import { prepare } from '../../harness/plan/prepare.ts';
import { parseOptions } from '../../harness/plan/test-options.ts';
import { verdictBlock } from '../../harness/report/terminal.ts';
import { runTest } from '../../harness/run/run-test.ts';
import { withReusedThreads } from '../../harness/run/thread-policy.ts';
import { APPLICATION_ROWS, RESTARTS, SHOP } from './applications.ts';

const seed = Number(process.env['LABRYS_CATALOG_SEED'] ?? 1);

async function resultOf(row: (typeof APPLICATION_ROWS)[number], words = 'usual') {
  const { behavior, workload = 'orders', availability, restarts, crashes } = row;
  const load = { runtime: 'sim', time: restarts ? '6s' : '4s', rate: 15, clients: 4, seed } as const;
  const options = parseOptions({
    ...load,
    workload,
    availability,
    options: { behavior, words, ...(crashes && { crash: 'once' }) },
    allowCrashes: crashes,
    ...(restarts && RESTARTS),
    ...row.faults,
  });
  const prepared = await prepare(SHOP, options);
  const { result } = await runTest(prepared, { needsMap: false, environment: withReusedThreads(prepared) });
  return result;
}

test.for(APPLICATION_ROWS)('$behavior is $verdict: $about', async (row) => {
  const { verdict, sentence } = await resultOf(row);
  expect(verdict, sentence).toBe(row.verdict);
  expect(sentence).toMatch(row.says ?? /./);
});

// Only its words reveal an error about damaged data, which is what a shop that rots reports.
test.for(
  APPLICATION_ROWS.filter(({ verdict, behavior }) => verdict !== 'pass' && !behavior.startsWith('rots')),
)('$behavior does not pass if all messages are random letters: $about', { tags: 'exhaustive' }, async (row) =>
  expect((await resultOf(row, 'random')).verdict).not.toBe('pass'),
);

test('a pass shows the errors that the faults excuse', async () => {
  const given = { runtime: 'sim', time: '6s', rate: 15, clients: 4, seed, ...RESTARTS } as const;
  const prepared = await prepare(SHOP, parseOptions(given));
  const { result } = await runTest(prepared, { needsMap: false, environment: withReusedThreads(prepared) });
  expect(verdictBlock(prepared.plan, result, { colour: false, width: 100 })).toMatch(
    /passed all checks.*the faults excuse:.*\d+ × order: POST \S+ returned 503 the database cannot be reached/s,
  );
});
