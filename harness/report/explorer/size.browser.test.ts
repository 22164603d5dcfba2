import { statSync } from 'node:fs';
import { chromium } from 'playwright-core';
import { executablePath, noChromium, unlessChromium } from '../testing/chromium.ts';
import { expect, test } from 'vitest';
import { generateLoad } from '../testing/load.ts';
import { pass, writeRun } from '../testing/runs.ts';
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
