import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import { expect, test } from 'vitest';
import { addToTrend } from '../../report/trend/trend.ts';
import { renderResults } from './overview.ts';
import { executablePath, noChromium, unlessChromium } from '../../report/testing/chromium.ts';
import { madeNights } from '../testing/nights.ts';

test.skipIf(noChromium)(
  `sixty nightly runs can be filtered, and opened by keyboard${unlessChromium}`,
  async () => {
    await using results = await mkdtempDisposable(join(tmpdir(), 'labrys-results-'));
    addToTrend(results.path, ...madeNights(60, 6));
    await using browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-gpu'] });
    const page = await browser.newPage();
    await page.goto(`file://${await renderResults(results.path)}`);
    const shown = (): Promise<number> => page.locator('#runs tbody tr:not([hidden])').count();
    expect(await shown()).toBe(100);
    await page.getByRole('button', { name: 'Show all' }).click();
    expect(await shown()).toBe(360);
    for (const [kind, value, count] of [
      ['system', 'redis', 60],
      ['workload', 'lock', 60],
      ['verdict', 'violation', 16],
      ['signature', 'etcd/set/linearizable/stale read', 15],
      ['night', '2026-10-22 02:00 UTC', 6],
    ] as const) {
      const list = page.getByLabel(`Filter runs by ${kind}`);
      await list.selectOption(value);
      expect(await shown(), kind).toBe(count);
      await list.selectOption('');
    }
    await page.getByLabel('Search runs').fill('REDIS stale');
    expect(await shown()).toBe(1);

    // Tab moves the focus from the search field to the table, then to the row of result squares for redis, and then to
    // the row for etcd.
    await page.getByLabel('Search tests').focus();
    for (const key of ['Tab', 'Tab', 'Tab', 'Home', ...Array<string>(15).fill('ArrowRight'), 'Enter'])
      await page.keyboard.press(key);
    expect(await page.locator('tr:focus').innerText()).toMatch(
      /violation[^]*npx labrys test etcd -w set .* --seed \d+[^]*2026-12-08 02:01 UTC/,
    );
    expect(await shown()).toBe(6);
  },
);
