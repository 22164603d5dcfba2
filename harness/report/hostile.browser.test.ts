import { readFileSync } from 'node:fs';
import { cp, mkdtempDisposable, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { executablePath, noChromium, ReusedPages, unlessChromium } from './testing/chromium.ts';
import { sampleRuns, staleRead, writeRun, type SampleRun } from './testing/runs.ts';
import { renderRun } from './report.ts';
import { serveResults } from '../nightly/serve/server.ts';

const axe = readFileSync(new URL(import.meta.resolve('axe-core/axe.min.js')), 'utf8');

/** A value of 1 MiB with markup, control characters and right-to-left text. */
const heavy = '</script><img src=x onerror=alert(1)>\u202e\u0007 שלום '.padEnd(2 ** 20, 'א<b>');

/** Returns the sample run with a stale read, with the numbers 14 and 15 replaced by huge hostile values. */
function heavyRun(): SampleRun {
  const run = staleRead();
  const swapped = (content: unknown) => (content === 14 || content === 15 ? `${content}${heavy}` : content);
  const { counterexample } = run.result;
  const events = run.events.map((event) =>
    'value' in event && 'key' in event && event.key === 'x246'
      ? { ...event, value: swapped(event.value) }
      : event,
  );
  const operations = (counterexample?.operations ?? []).map((operation) => ({
    ...operation,
    input: swapped(operation.input),
    output: swapped(operation.output),
  }));
  return {
    ...run,
    events,
    result: { ...run.result, ...(counterexample && { counterexample: { ...counterexample, operations } }) },
  };
}

/** Every kind of page, with the buttons to click before it is checked. */
const views: readonly (readonly [path: string, press: readonly string[]])[] = [
  ['/', []],
  ['/hostile/index.html', []],
  ['/heavy/index.html', []],
  ['/heavy/index.html', ['anomaly 1', 'hide empty lanes']],
  ['/heavy/index.html', ['by key', 'anomaly 2']],
  ['/in-progress/index.html', []],
];

describe.skipIf(noChromium)(`hostile and very long values${unlessChromium}`, () => {
  let browser: Browser;
  let pages: ReusedPages;
  let url: string;
  let results: string;
  const stack = new AsyncDisposableStack();

  beforeAll(async () => {
    results = stack.use(await mkdtempDisposable(join(tmpdir(), 'labrys-hostile-'))).path;
    for (const [name, sample] of [
      ['hostile', sampleRuns.hostile()],
      ['heavy', heavyRun()],
      ['in-progress', sampleRuns.hostile()],
    ] as const) {
      await using run = await writeRun(sample);
      await renderRun(run.path);
      await cp(run.path, join(results, name), { recursive: true });
    }
    await rm(join(results, 'in-progress', 'result.json'));
    ({ url } = stack.use(await serveResults(results, 0)));
    browser = await chromium.launch({
      executablePath,
      args: ['--no-sandbox', '--disable-gpu', '--disable-sync'],
    });
    pages = new ReusedPages(browser);
  });
  afterAll(async () => {
    await browser.close();
    await stack.disposeAsync();
  });

  test('long values do not make the page large', async () => {
    expect((await stat(join(results, 'heavy', 'index.html'))).size).toBeLessThan(2e6);
  });

  test.each<(typeof views)[number]>(views)(
    '%s %j: adds no elements or errors, is accessible, and fits on a phone',
    async (path, press) => {
      const consoleOutput: string[] = [];
      const opened = await open(path, press, consoleOutput, false);
      await opened.setViewportSize({ width: 390, height: 844 });
      expect(await opened.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
      expect(await opened.locator('img, b > b').count()).toBe(0);
      // We bypass the page's content security policy, which would block axe, the accessibility checker.
      const checked = await open(path, press, consoleOutput, true);
      await checked.addScriptTag({ content: axe });
      for (const colorScheme of ['light', 'dark'] as const) {
        await checked.emulateMedia({ colorScheme });
        const found = await checked.evaluate<string[]>(
          `axe.run({ runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa'] })
          .then(({ violations }) => violations.map(({ id, nodes }) => id + ': ' + nodes[0].html.slice(0, 200)))`,
        );
        expect(found, colorScheme).toEqual([]);
      }
      expect(consoleOutput).toEqual([]);
    },
  );

  async function open(
    path: string,
    press: readonly string[],
    consoleOutput: string[],
    bypassCSP: boolean,
  ): Promise<Page> {
    const page = await pages.open({ reducedMotion: 'reduce', bypassCSP });
    page.on('console', (message) => consoleOutput.push(message.text()));
    page.on('pageerror', (error) => consoleOutput.push(String(error)));
    page.on('dialog', (dialog) => consoleOutput.push(`a dialog: ${dialog.message()}`));
    // We uncheck the box that makes the page follow a run in progress, because the page would otherwise reload in the
    // middle of a test.
    await page.addInitScript(
      `addEventListener('DOMContentLoaded', () => document.querySelector('.follow :checked')?.click())`,
    );
    await page.goto(new URL(path, url).href);
    if ((await page.locator('run-explorer').count()) > 0)
      await page.waitForSelector('run-explorer[data-ready]');
    for (const name of press) await page.getByRole('button', { name, exact: true }).click();
    return page;
  }
});
