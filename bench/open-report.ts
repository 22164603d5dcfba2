/**
 * The wall time in which Chromium opens the report of a million operations, 250,000 messages and 150,000 states of nodes, until its
 * timeline is drawn, and then shows the nodes at one operation. Each of five times in a new browser context.
 */
import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { chromium } from 'playwright-core';
import { seeded } from '../harness/random.ts';
import { renderRun } from '../harness/report/report.ts';
import { executablePath } from '../harness/report/testing/chromium.ts';
import { generateLoad } from '../harness/report/testing/load.ts';
import { pass, writeRun } from '../harness/report/testing/runs.ts';

const [clients, keys, end] = [200, 256, 60e9];
const faults = [{ name: 'kill', what: 'n2', nodes: ['n2'], from: 33, to: 37 }];
const load = generateLoad({ seed: 1, nodes: 5, clients, keys, seconds: 60, faults, perSecond: 31_000 });
await using run = await writeRun({ ...pass(), plan: { ...pass().plan, clients }, events: load.events });
const random = seeded(1);
const node = (i: number): string => `n${1 + (i % 5)}`;
const messages = Array.from({ length: 250_000 }, (_, id) => {
  const sent = id * 240_000 + random.below(200_000);
  const [arrived, cause] = [sent + random.below(5e6), id - 1 - random.below(30)];
  return { from: node(id), to: node(id + 1), name: 'append', term: 3, sent, arrived, id, cause };
});
const states = Array.from({ length: 5 }, (_, n) => {
  const events = Array.from({ length: 30_000 }, (__, i) => {
    const what = i % 2 === 0 ? ['log', ''] : ['value', `x${random.below(keys)}`];
    return [...what, String(i), i * 2e6 + random.below(1e6)];
  });
  return { node: node(n), asked: end, answered: end, at: end, shared: 0, events };
});
writeFileSync(
  join(run.path, 'messages.jsonl'),
  [...messages, ...states].map((line) => JSON.stringify(line)).join('\n'),
);
const path = await renderRun(run.path);
console.log(`${load.operations.length} operations, ${(statSync(path).size / 1e6).toFixed(1)} MB`);

await using browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-gpu'] });
for (let i = 0; i < 5; i++) {
  await using page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  const secondsUntil = async (url: string, selector: string): Promise<string> => {
    const start = performance.now();
    await page.goto(url);
    await page.waitForSelector(selector);
    return ((performance.now() - start) / 1000).toFixed(2);
  };
  const { href } = pathToFileURL(path);
  const open = await secondsUntil(href, 'run-explorer[data-ready]');
  console.log(
    `open ${open} s  one moment ${await secondsUntil(`${href}#explore?op=560000`, '.replicas li')} s`,
  );
}
