import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { inflateRawSync } from 'node:zlib';
import {
  check,
  linearizable,
  listAppend,
  register,
  setFull,
  staleness,
  tabulate,
  type Checker,
  type HistoryEvent,
  type Mark,
} from 'knossos-js';
import { expect, test } from 'vitest';
import type { Plan } from '../record/plan.ts';
import type { Counterexample, ShownOperation } from '../record/result.ts';
import { generateLoad } from './testing/load.ts';
import { operationsInFigure, elementsOf, textOf } from './testing/parse.ts';
import {
  sampleNames as names,
  sampleRuns as runs,
  writeRun,
  type SampleName,
  type SampleRun,
} from './testing/runs.ts';
import { reportPage } from './page.ts';
import { verdictBlock } from './terminal.ts';
import { renderRun } from './report.ts';
import { readRun } from './run-files.ts';
import { knownAnnotation } from '../record/annotations.ts';
import { NO_PROOF } from '../record/statement.ts';

const pages = new Map<SampleName, Promise<string>>();

function pageOf(name: SampleName): Promise<string> {
  const page = pages.get(name) ?? rendered(runs[name]());
  pages.set(name, page);
  return page;
}

async function rendered(run: SampleRun): Promise<string> {
  await using folder = await writeRun(run);
  return await readFile(await renderRun(folder.path), 'utf8');
}

const withoutSpace = (text: string) => text.replace(/\s+/g, '');

const byId = (a: ShownOperation, b: ShownOperation) => a.id - b.id;

test.each(['staleRead', 'lostElement', 'staleness', 'hostile'] as const)(
  '%s: the figure shows the counterexample of result.json',
  async (name) => {
    const shown = operationsInFigure(await pageOf(name));
    expect(shown.toSorted(byId)).toEqual(runs[name]().result.counterexample?.operations.toSorted(byId));
    expect(names.filter((one) => runs[one]().result.counterexample !== undefined)).toHaveLength(6);
  },
);

test.each([
  ['staleRead', linearizable(register)],
  ['lostElement', setFull()],
  ['staleness', staleness({ k: 3 })],
  ['longFork', listAppend({ level: 'serializable' })],
] as const)('%s: the operations in the figure are a violation by themselves', async (name, checker) => {
  const shown = operationsInFigure(await pageOf(name));
  const events = shown.flatMap(({ process, f, input, output, call, return: end }) => [
    { time: call, process, type: 'invoke' as const, f, value: input },
    { time: end as number, process, type: 'ok' as const, f, value: output },
  ]);
  const { history } = tabulate(
    events.toSorted((a, b) => a.time - b.time).map((event, index) => ({ index, ...event })),
  );
  expect((await check(history, checker as Checker)).valid).toBe(false);
});

test('a cycle of transactions is shown with a reason for each edge', async () => {
  const page = await pageOf('longFork');
  const { counterexample } = runs.longFork().result;
  const shown = operationsInFigure(page);
  expect(shown.toSorted(byId)).toEqual(counterexample?.operations.toSorted(byId));
  const text = textOf(page);
  for (const { from, to, reason } of counterexample?.anomaly.cycle ?? []) {
    expect(text).toContain(`T${from} → T${to}`);
    expect(text.toLowerCase()).toContain(reason.toLowerCase());
  }
  expect(text).toContain('would have to come before itself');
  expect(text).toContain('✗ snapshot isolation each transaction reads one snapshot');
  expect(text).toContain(
    'Strongest models satisfied: strong session parallel snapshot isolation and strong read committed.',
  );
  expect(text).toContain('violates snapshot isolation');
});

test.each(names.slice(0, -1))(
  '%s: the page contains the sentence, all checks and all evidence',
  async (name) => {
    const text = textOf(await pageOf(name));
    const { result } = runs[name]();
    const { extent = '', sentence } = result;
    expect(withoutSpace(text)).toContain(withoutSpace(extent.slice(1)));
    expect(withoutSpace(text)).toContain(
      withoutSpace(sentence.replace(NO_PROOF, '').slice(extent === '' ? 0 : extent.length + 1)),
    );
    for (const { checker } of result.checks) expect(text).toContain(checker);
    for (const { what, seen, required } of result.evidence)
      for (const cell of [what, seen, required]) expect(text).toContain(cell);
    expect(text).toContain(result.reproduce);
  },
);

test('a violation has times, the active fault and the command to check it again', async () => {
  const text = textOf(await pageOf('staleRead'));
  for (const fact of [
    'Not linearizable',
    '196 ms later',
    'The response came from n1. Active faults, which may be unrelated: partition n1 | n2 n3 n4 n5.',
    'Client 5 reads x246 from n1 and gets 14 , the value of client 33’s write that completed at 9.395.',
    'only 15',
    'Observed: n3 is the leader in term 4.',
    '14 or 15',
    '✗ 2 of 14,801 reads',
    'npx labrys check results/2026-11-21T02-14-07-toykv-register-4711',
  ])
    expect(text).toContain(fact);
});

test('a pass does not claim that no violation exists', async () => {
  const text = textOf(await pageOf('pass'));
  expect(text.split('It does not prove that none exists.')).toHaveLength(2);
  expect(text).not.toContain('Minimal counterexample');
});

test('missing evidence is marked', async () => {
  const text = textOf(await pageOf('undecided'));
  expect(text).toContain('a compare-and-set was rejected never at least once ✗ no');
  expect(text).toContain('? linearizable');
});

test('hostile text adds no element, no attribute and no control character', async () => {
  const page = await pageOf('hostile');
  const known = new Set([...elementsOf(await pageOf('staleRead')), 'br', 'pre']);
  expect([...elementsOf(page)].filter((name) => !known.has(name))).toEqual([]);
  expect(page).not.toMatch(/<[^>"]*(?:"[^"]*"[^>"]*)*\son\w+=/);
  expect(page.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  expect(page).not.toContain('href="javascript:');
  expect(textOf(page)).toContain('<img src=x onerror="alert(1)">\\u202eevil\\x07\\x1b[31m');
});

test.each(names)('%s: the page loads nothing, and its size is limited', async (name) => {
  const page = await pageOf(name);
  expect(page).toContain(`content="default-src &#39;none&#39;;`);
  expect(page).not.toMatch(/<(link[^>]*rel="stylesheet|iframe|object|embed|base|form)/);
  for (const [, url] of page.matchAll(/(?:src|href)="([^"]*)"/g))
    expect(url).toMatch(/^(#|\.\/[\w./-]+$|data:image\/svg\+xml,)/);
  const data = [...page.matchAll(/<template\s[\s\S]*?<\/template\s*>/g)].join('').length;
  expect(Buffer.byteLength(page) - data).toBeLessThan(200_000);
  expect(data).toBeLessThan(20_000 + 13 * runs[name]().result.metrics.operations);
});

test('thousands of faults and crashes, and logs that do not compress, leave the page within its size', async () => {
  const faults = Array.from({ length: 6000 }, (_, i) => ({
    name: 'kill',
    what: 'n1',
    nodes: ['n1'],
    from: i / 100,
    to: (i + 0.5) / 100,
  }));
  const { events } = generateLoad({
    seed: 1,
    nodes: 3,
    clients: 5,
    keys: 4,
    seconds: 60,
    perSecond: 50,
    faults,
  });
  await using folder = await writeRun({ ...runs.pass(), events });
  const run = await readRun(folder.path);
  const noise = (i: number): string => hash('sha512', String(i));
  const crashes = faults.map(({ from }, i) => annotation(i, from, 'crash', { what: noise(i) }));
  const logs = faults.map(({ from }, i) => ({ node: 'n1', at: from, text: noise(i) }));
  const page = reportPage({
    ...run,
    annotations: [...run.annotations, ...crashes.map(knownAnnotation)],
    logs,
    pageBytes: 900_000,
  });
  const data = [...page.matchAll(/<template\s[\s\S]*?<\/template\s*>/g)].join('').length;
  expect(Buffer.byteLength(page)).toBeLessThanOrEqual(900_000);
  expect(Buffer.byteLength(page) - data).toBeLessThan(600_000);
  expect(textOf(page)).toContain('and 3,000 later faults, in history.jsonl');
  expect(textOf(page)).toContain('and 5,970 later incidents, in history.jsonl');
});

test('every colour in a figure has a fallback value, because some CI servers block styles', async () => {
  for (const [, colour] of (await pageOf('staleRead')).matchAll(/(?:fill|stroke)="([^"]*)"/g))
    expect(colour).toMatch(/^(none|url\(#[a-z-]+\)|#[0-9a-f]{6}|var\(--[a-z0-9-]+,#[0-9a-f]{6}\))$/);
});

const annotation = (index: number, seconds: number, name: string, rest: Partial<Mark>): Mark => ({
  index,
  time: seconds * 1e9,
  type: 'mark',
  name,
  what: name,
  ...rest,
});

const read = (index: number, type: 'invoke' | 'ok', node: string, process = 0): HistoryEvent => ({
  index,
  time: index * 1e6,
  process,
  node,
  type,
  f: 'read',
  key: 'x',
});

test('the first faults are shown in a table, the others in a collapsed list', async () => {
  const faults = Array.from({ length: 40 }, (_, i) =>
    annotation(i + 2, i + 1, 'fault', {
      what: `kill n${i + 1}`,
      details: { fault: 'kill', effect: `n${i + 1}`, evidence: { outcome: 'confirmed', how: 'it is dead' } },
      nodes: ['n1'],
    }),
  );
  const page = await pageWith([read(0, 'invoke', 'n1'), read(1, 'ok', 'n1'), ...faults]);
  const [before, after] = page.slice(page.indexOf('id="faults"')).split('<details class="more">');
  expect(before?.match(/<b>kill n\d+<\/b>/g)).toHaveLength(12);
  expect(textOf(after ?? '').match(/✓ confirmed/g)).toHaveLength(28);
  expect(textOf(page)).toContain('28 more faults');
});

test('histograms show every bar', async () => {
  const text = textOf(await pageOf('staleness'));
  const [versions] = runs.staleness().result.checks[0]?.histograms ?? [];
  expect(versions?.bars.length).toBeGreaterThan(2);
  const bars = (versions?.bars ?? []).map(({ upTo, count }) => `${upTo === 0 ? '0' : `≤ ${upTo}`} ${count}`);
  expect(withoutSpace(text)).toContain(
    withoutSpace(`reads by versions behind versions; 3-atomic ${bars.join(' ')}`),
  );
});

test('incidents are listed: a crashed node with its last log lines, and a slow harness', async () => {
  const lastLines = ['panic: <index> out of range'];
  const page = await pageWith([
    read(0, 'invoke', 'n1'),
    read(1, 'ok', 'n1'),
    annotation(2, 1, 'crash', {
      what: 'n2 crashed unexpectedly',
      nodes: ['n2'],
      details: { lastLines },
    }),
    annotation(3, 2, 'coarse', { what: 'the event loop was up to 312 ms late' }),
  ]);
  const text = textOf(page);
  expect(text).toContain('1.000 s ! n2 crashed unexpectedly panic: <index> out of range');
  expect(text).toContain('the event loop was up to 312 ms late');
});

test('a skipped fault is listed as skipped, and is not shown in the timeline', async () => {
  const evidence = { outcome: 'skipped', reason: 'nobody leads' };
  const details = { fault: 'kill', variant: 'leader', evidence };
  const page = await pageWith([
    read(0, 'invoke', 'n1'),
    read(1, 'ok', 'n1'),
    annotation(2, 0.5, 'skipped', { what: 'kill leader: nobody leads', details }),
  ]);
  expect(textOf(page)).toContain('kill leader 0.500 s – ? skipped: nobody leads');
  const manifest = Buffer.from(/<template name="manifest">([^<]*)/.exec(page)?.[1] ?? '', 'base64');
  expect(JSON.parse(inflateRawSync(manifest).toString())).toMatchObject({ faults: [] });
});

test('the conditions, the delays, the steps of faults and the repairs are listed', async () => {
  const conditions = { delayMs: 1, jitterMs: 2, lossFraction: 0.1, duplicateFraction: 0, syncMs: 1 };
  const page = await pageWith([
    read(0, 'invoke', 'n1'),
    read(1, 'ok', 'n1'),
    annotation(2, 0.5, 'conditions', { what: '10 % of datagrams are lost', details: conditions }),
    annotation(3, 0.6, 'delay', { what: 'vote arrives late', details: { of: 'message', until: 1e9 } }),
    annotation(4, 0.7, 'step', { what: 'kill n1', details: { fault: 'failover' } }),
    annotation(5, 0.8, 'step', { what: 'start n2, which is dead' }),
  ]);
  for (const text of [
    'Throughout the simulation, 10 % of datagrams are lost.',
    '0.600 s vote arrives late',
    '0.700 s failover: kill n1',
    '0.800 s start n2, which is dead',
  ])
    expect(textOf(page)).toContain(text);
});

test('a run with a single operation that never returned has a page', async () => {
  expect(textOf(await pageWith([read(0, 'invoke', 'n1')]))).toContain(
    '1 operation: 0 ok, 0 failed, 1 unknown',
  );
});

async function pageWith(events: readonly (HistoryEvent | Mark)[], plan: Partial<Plan> = {}): Promise<string> {
  const base = runs.pass();
  const run = { ...base, events, plan: { ...base.plan, ...plan } };
  return rendered(run);
}

test('what the nodes reported is below the verdict, in the terminal, and among the steps at its time', async () => {
  const base = runs.staleRead();
  const snapshot = JSON.stringify(Array.from({ length: 200 }, (_, i) => i));
  const reports = [
    ['broken rule', 'n2 answered <write> before entry 7 was durable', 1],
    ['broken rule', 'n2 answered <write> before entry 8 was durable', 2],
    ['different entries', `n1 applied ${snapshot} at position 3, and later nothing`, 12.2],
  ] as const;
  const check = 'reports of the nodes';
  const anomalies = reports.map(([kind, explanation]) => ({ kind, explanation, operations: [] }));
  const result = {
    ...base.result,
    checks: [...base.result.checks, { checker: check, valid: false, anomalies, facts: {} }],
  };
  const annotations = reports.map(([kind, what, at], i) =>
    annotation(i, at, 'violation', { what, details: { check, kind } }),
  );
  const page = reportPage({ plan: base.plan, result, annotations: annotations.map(knownAnnotation) });
  const [verdict = '', steps = ''] = page.split('id="why"').map(textOf);
  for (const [, sentence] of reports) expect(verdict).toContain(sentence);
  expect(steps).toMatch(
    /1\.000 Reported: n2 answered <write> before entry 7 .*write 15.* 12\.200 Reported: n1 applied \S{70}… at position 3, and later nothing\. 12\.345/,
  );
  expect(steps).not.toContain('entry 8');
  expect(verdictBlock(base.plan, result, { colour: false, width: 100 })).toContain(
    '  - n2 answered <write> before entry 7 was durable\n',
  );
});

test('every fault between the operations is among the steps, and the verdict does not deny them', () => {
  const { plan, result } = runs.staleRead();
  const otherFaults = Array.from({ length: 20 }, (_, i) => ({
    name: 'outage',
    what: 'n1',
    nodes: ['n1'],
    from: 10 + i / 10,
    to: 10.05 + i / 10,
  }));
  const counterexample = { ...(result.counterexample as Counterexample), faults: [], otherFaults };
  const text = textOf(reportPage({ plan, result: { ...result, counterexample }, annotations: [] }));
  expect(text).toContain('The response came from n1. Earlier faults: 20 × outage n1.');
  expect(text.match(/Fault: outage n1 , until/g)).toHaveLength(20);
  expect(text).toContain('14 more faults and events');
});
