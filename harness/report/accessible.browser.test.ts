import { readFileSync } from 'node:fs';
import { cp, mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chromium, type Browser } from 'playwright-core';
import { executablePath, noChromium, ReusedPages, unlessChromium } from './testing/chromium.ts';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { sampleNames, sampleRuns, writeRun } from './testing/runs.ts';
import { addToTrend } from './trend/trend.ts';
import { madeNights } from '../nightly/testing/nights.ts';
import { renderRun } from './report.ts';
import { renderResults } from '../nightly/overview/overview.ts';

const axe = readFileSync(new URL(import.meta.resolve('axe-core/axe.min.js')), 'utf8');

interface Finding {
  readonly id: string;
  readonly nodes: readonly { readonly html: string }[];
}

describe.skipIf(noChromium)(`WCAG A and AA, by axe${unlessChromium}`, () => {
  let browser: Browser;
  let pages: ReusedPages;
  let results: AsyncDisposable & { readonly path: string };
  beforeAll(async () => {
    results = await mkdtempDisposable(join(tmpdir(), 'labrys-results-'));
    browser = await chromium.launch({
      executablePath,
      args: ['--no-sandbox', '--disable-gpu', '--disable-sync'],
    });
    pages = new ReusedPages(browser);
  });
  afterAll(async () => {
    await browser.close();
    await results[Symbol.asyncDispose]();
  });

  for (const name of sampleNames)
    test(
      `${name}, light and dark`,
      { tags: ['staleRead', 'pass'].includes(name) ? [] : ['exhaustive'] },
      async () => {
        await using folder = await writeRun(sampleRuns[name]());
        await cp(folder.path, join(results.path, name), { recursive: true });
        const phone = ['staleRead', 'longFork', 'pass'].includes(name);
        expect(await findings(await renderRun(folder.path), phone ? [1440, 390] : [1440])).toEqual([]);
      },
    );

  test('the results page', async () => {
    addToTrend(results.path, ...madeNights(10, 4));
    expect(await findings(await renderResults(results.path), [1440, 390])).toEqual([]);
  });

  /**
   * Returns the accessibility violations that axe finds on a page, at each of the given widths in pixels, in both the
   * light and the dark theme.
   */
  async function findings(path: string, widths = [1440]): Promise<string[]> {
    // We bypass the page's content security policy, which would block axe, the accessibility checker.
    const page = await pages.open({ bypassCSP: true });
    const found: string[] = [];
    for (const width of widths) {
      await page.setViewportSize({ width, height: 900 });
      await page.goto(`file://${path}`);
      if ((await page.locator('run-explorer').count()) > 0)
        await page.waitForSelector('run-explorer[data-ready]');
      await page.addScriptTag({ content: axe });
      for (const [colorScheme, runOnly] of [
        ['light', ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa']],
        // The themes differ only in their colors, so we run only the color rules for the dark theme.
        ['dark', ['color-contrast', 'link-in-text-block']],
      ] as const) {
        await page.emulateMedia({ colorScheme });
        const findings = await page.evaluate<Finding[]>(
          `axe.run({ runOnly: ${JSON.stringify(runOnly)} }).then(({ violations }) => violations)`,
        );
        found.push(...findings.map(({ id, nodes }) => `${width}, ${colorScheme}: ${id}: ${nodes[0]?.html}`));
      }
    }
    return found;
  }
});
