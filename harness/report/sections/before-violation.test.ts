import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Annotation } from '../../record/annotations.ts';
import { statusLogIn, statusRecords, type StatusRecord } from '../../record/status-log.ts';
import { proofOf } from '../counterexample/proof.ts';
import { render } from '../markup/html.ts';
import { readRun, type RunFiles } from '../run-files.ts';
import { textOf } from '../testing/parse.ts';
import { staleRead, writeRun } from '../testing/runs.ts';
import { beforeViolation } from './before-violation.ts';

/** In this run, n1 is cut off at 10.2 s, n3 is elected in term 4, and n1 returns a stale value at 12.345 s. */
const sample = staleRead();
const recorded = { ...sample, events: sample.events.filter(({ type }) => type === 'mark') };

/** Reads the sample with these logs, each of which is a list of lines and the times at which they were seen. */
async function runWith(
  logs: Readonly<Record<string, readonly (readonly [seen: number, text: string])[]>>,
  status: readonly StatusRecord[] = [],
): Promise<RunFiles> {
  await using folder = await writeRun(recorded);
  for (const [node, lines] of Object.entries(logs)) {
    const path = join(folder.path, 'nodes', node);
    mkdirSync(path, { recursive: true });
    writeFileSync(join(path, 'stdout.log'), lines.map(([, text]) => `${text}\n`).join(''));
    let stdout = 0;
    const times = lines.map(([seen, text]) => ({
      time: seen * 1e9,
      stdout: (stdout += text.length + 1),
      stderr: 0,
    }));
    writeFileSync(join(path, 'times.jsonl'), times.map((one) => `${JSON.stringify(one)}\n`).join(''));
  }
  statusLogIn(folder.path)(status);
  return await readRun(folder.path);
}

const markupOf = (run: RunFiles): string =>
  render(beforeViolation(run, run.result.counterexample && proofOf(run.result.counterexample)));
const sectionOf = (run: RunFiles): string => textOf(markupOf(run));

const annotation = (at: number, fields: object): Annotation =>
  ({ index: 0, time: at * 1e9, type: 'mark', what: '', ...fields }) as Annotation;

test('the logs, the operations and the election are on one timeline, in the order in which they happened', async () => {
  const run = await runWith({
    n1: [
      [10, '08:00:10.000 <b>heartbeat'],
      [12.39, '08:00:12.344 served a read'],
      [20, '08:00:20.000 long afterward'],
    ],
    n2: [[11.01, '08:00:11.002 granted a vote']],
    n3: [[11.05, '08:00:11.001 asked for votes']],
  });
  expect(sectionOf(run)).toMatch(
    /Logs of all nodes.*heartbeat.*partition n1 \| n2 n3 n4 n5 begins.*11\.0010 n3 .*asked for.*11\.0020 n2 .*granted.*n3 becomes the leader in term 4.*Client 5 calls read.*12\.3440 n1 .*served a read.*Client 5: read → 14 $/,
  );
  expect(markupOf(run)).toContain('&lt;b&gt;heartbeat');
});

test('the table has what the nodes printed and what polls found, and no column without a value', async () => {
  expect(sectionOf(await runWith({}))).toMatch(
    /Node Role Term n1 leader as polled \d as polled n2 not the leader/,
  );
  const printed = statusRecords([
    { node: 'n3', time: 10.9e9, report: { leaderOf: 4 } },
    { node: 'n3', time: 11e9, report: { reached: 'commit', value: 9 } },
    { node: 'n3', time: 12e9, report: { applied: 'set x 1', position: 8 } },
    { node: 'n3', time: 13e9, report: { applied: 'set x 2', position: 9 } },
    { node: 'n4', time: 1e9, report: { leaderOf: 1 } },
    { node: 'n4', time: 2e9, report: { reached: 'term', value: 2 } },
  ]);
  const polled = { node: 'n2', time: 12e9, isPolled: true, role: 'follower', term: 4, log: { last: 7 } };
  const text = sectionOf(await runWith({}, [...printed, polled]));
  expect(text).toContain('n2 follower since 12.000 4 since 12.000 last 7 since 12.000');
  expect(text).toContain('n3 leader since 10.900 4 since 10.900 commit 9, applied 8 since 12.000');
  expect(text).toContain('n4 not the leader since 2.000 2 since 2.000 not reported');
  expect(text.match(/\S+ n3 becomes the leader in term 4/g)).toEqual([
    '10.9000 n3 becomes the leader in term 4',
  ]);
});

test('a restart is listed, and a late poll does not hide an election', async () => {
  const run = await runWith({}, []);
  const leads = (at: number, since: number, term: number) =>
    annotation(at, { name: 'role', nodes: ['n5'], details: { role: 'leader', term, since: since * 1e9 } });
  const start = annotation(12.1, { name: 'start', nodes: ['n2'], details: { since: 12e9 } });
  const text = sectionOf({ ...run, annotations: [start, leads(12.4, 12.2, 5), leads(12.8, 12.6, 6)] });
  expect(text).toMatch(
    /12\.0000 n2 is restarted ≈12\.4000 n5 becomes the leader in term 5\. Polls cannot tell/,
  );
  expect(text).not.toContain('term 6');
});

test('a burst of output displaces neither the lines at the election nor those at the violation', async () => {
  const burst = Array.from({ length: 5000 }, (_, i) => ({ node: 'n4', at: 12 + i / 1e5, text: 'noise' }));
  const logs = [
    { node: 'n3', at: 10.5, text: 'campaigning' },
    ...burst,
    { node: 'n1', at: 12.344, text: 'served' },
  ];
  const text = sectionOf({ ...(await runWith({})), logs });
  expect(text).toMatch(/campaigning.* lines omitted.*served/);
  const omitted = [...text.matchAll(/([\d,]+) lines omitted/g)].map(([, count = '']) =>
    Number(count.replace(',', '')),
  );
  const shown = text.match(/noise/g)?.length ?? 0;
  expect([shown <= 400, omitted.reduce((sum, count) => sum + count, shown)]).toEqual([true, 5000]);
});

test('a node that has been restarted but is not ready yet is starting', async () => {
  const evidence = { outcome: 'confirmed', how: 'seen' };
  const kill = annotation(11, {
    name: 'fault',
    nodes: ['n1', 'n2'],
    details: { fault: 'kill', leaves: 'dead', evidence },
  });
  const start = annotation(12.1, { name: 'start', nodes: ['n1'], details: { since: 12e9 } });
  expect(sectionOf({ ...(await runWith({})), annotations: [kill, start] })).toContain('n1 starting n2 down');
});
