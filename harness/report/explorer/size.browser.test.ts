import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import { executablePath, noChromium, unlessChromium } from '../testing/chromium.ts';
import { expect, test } from 'vitest';
import { generateLoad } from '../testing/load.ts';
import { pass, staleRead, writeRun } from '../testing/runs.ts';
import { reportPage } from '../page.ts';
import { readRun } from '../run-files.ts';
import { renderRun } from '../report.ts';

const faults = [
  { name: 'partition', what: 'n1 | n2 n3 n4 n5', nodes: ['n1'], from: 10, to: 16 },
  { name: 'kill', what: 'n2', nodes: ['n2'], from: 33, to: 37 },
];
const load = { seed: 1, nodes: 5, clients: 48, keys: 256, seconds: 60, faults };

test.skipIf(noChromium)(
  `the page of a run with 300 faults has fewer than 1,500 DOM nodes${unlessChromium}`,
  async () => {
    const many = Array.from({ length: 300 }, (_, i) => {
      const node = `n${(i % 5) + 1}`;
      const from = 0.1 + i * 0.19;
      const elects = { node: `n${((i + 1) % 5) + 1}`, term: i + 4, deposes: { node, at: from + 0.1 } };
      return {
        name: ['pause', 'kill'][i % 2] as string,
        what: node,
        nodes: [node],
        from,
        to: from + 0.1,
        elects,
      };
    });
    const { events } = generateLoad({ ...load, faults: many, perSecond: 200 });
    await using run = await writeRun({ ...pass(), events });
    const path = await renderRun(run.path);
    const browser = await chromium.launch({
      executablePath,
      args: ['--no-sandbox', '--disable-gpu', '--disable-sync'],
    });
    try {
      const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
      await page.goto(`file://${path}`);
      await page.waitForSelector('run-explorer[data-ready]');
      const nodes = await page.evaluate<number>(
        `(() => { const walk = document.createTreeWalker(document); let n = 1; while (walk.nextNode()) n++; return n; })()`,
      );
      expect(nodes).toBeLessThan(1500);
    } finally {
      await browser.close();
    }
  },
);

test.skipIf(noChromium)(
  `the page of a run with 200,000 operations stays small${unlessChromium}`,
  { tags: 'exhaustive' },
  async () => {
    const { events, operations } = generateLoad({ ...load, perSecond: 5_800 });
    expect(operations.length).toBeGreaterThan(200_000);
    await using run = await writeRun({ ...pass(), plan: { ...pass().plan, clients: load.clients }, events });
    const path = await renderRun(run.path);

    const browser = await chromium.launch({
      executablePath,
      args: ['--no-sandbox', '--disable-gpu', '--disable-sync'],
    });
    try {
      const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
      const devtools = await page.context().newCDPSession(page);
      await devtools.send('Performance.enable');
      await page.goto(`file://${path}`);
      await page.waitForSelector('run-explorer[data-ready]');
      await page.locator('run-explorer canvas').focus();
      for (let i = 0; i < 60; i++) await page.keyboard.press(['+', 'ArrowRight', '-'][i % 3] as string);
      const { metrics } = await devtools.send('Performance.getMetrics');
      const metric = (name: string) => metrics.find((each) => each.name === name)?.value;
      expect(statSync(path).size).toBeLessThan(13 * operations.length);
      expect(metric('Nodes')).toBeLessThan(1500);
      expect(metric('JSHeapUsedSize')).toBeLessThan(60e6);
    } finally {
      await browser.close();
    }
  },
);

test.skipIf(noChromium)(
  `a timeline that is too large has the operations around violations and faults, and the totals of all${unlessChromium}`,
  async () => {
    await using folder = await writeRun(staleRead());
    const run = await readRun(folder.path);
    const whole = reportPage(run);
    const timelineBytes = /<template name="manifest">.*<\/template/s.exec(whole)?.[0].length ?? 0;
    expect(timelineBytes).toBeGreaterThan(160_000);
    const pageBytes = Buffer.byteLength(whole) - timelineBytes + 82_000;
    const text = reportPage({ ...run, pageBytes });
    expect(Buffer.byteLength(text)).toBeLessThanOrEqual(pageBytes);
    const path = join(folder.path, 'index.html');
    writeFileSync(path, text);
    await using browser = await chromium.launch({
      executablePath,
      args: ['--no-sandbox', '--disable-gpu', '--disable-sync'],
    });
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, reducedMotion: 'reduce' });
    const errors: unknown[] = [];
    page.on('pageerror', (error) => errors.push(error));
    await page.goto(`file://${path}#explore?anomaly=1`);
    const impossible = run.result.counterexample?.operations.at(-1)?.id;
    await page.getByRole('heading', { name: `operation ${impossible} · ok` }).waitFor();
    expect(await page.locator('run-explorer .detail').innerText()).toContain('read x246 → 14');
    const calls = run.history?.callTime ?? [];
    // We check the time around the violation, and the time around the start of a fault.
    for (const [from, to] of [
      [12.2, 12.5],
      [10.15, 10.25],
    ] as const) {
      await page.goto(`file://${path}#explore?t=${from}..${to}&table=1`);
      const expected = [...calls].filter(
        (call, id) => call <= to * 1e9 && (run.history?.returnTime[id] ?? 0) >= from * 1e9,
      );
      await page.getByText(`Visible operations as a table: ${expected.length}`).waitFor();
    }
    expect(await page.locator('#explore > .so').innerText()).toMatch(
      /The lanes and the filter include only [\d,]+ operations/,
    );
    expect(errors).toEqual([]);
  },
);
