import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { existsSync } from 'node:fs';

/** The path of the Chromium executable. The default is its location on Debian, and LABRYS_CHROMIUM overrides it. */
export const executablePath: string = process.env['LABRYS_CHROMIUM'] ?? '/usr/bin/chromium';
export const noChromium = !existsSync(executablePath);
/** A suffix for a suite's title that says why the suite is skipped. It is empty if Chromium is available. */
export const unlessChromium: string = noChromium
  ? ' (skipped: Chromium not found; LABRYS_CHROMIUM sets its path)'
  : '';

/**
 * A cache of browser pages, with one page for each set of context options. Loading a file into an existing page takes a
 * quarter of the CPU time that a new context needs.
 */
export class ReusedPages {
  readonly #browser: Browser;
  readonly #pages = new Map<string, Page>();

  constructor(browser: Browser) {
    this.#browser = browser;
  }

  /** Returns a blank page with no event listeners. The page can be used until the next call. */
  async open({
    viewport = { width: 1440, height: 900 },
    ...options
  }: BrowserContextOptions = {}): Promise<Page> {
    const key = JSON.stringify(options);
    const page =
      this.#pages.get(key) ?? (await (await this.#browser.newContext({ viewport, ...options })).newPage());
    this.#pages.set(key, page);
    for (const event of ['console', 'dialog', 'pageerror', 'request'] as const)
      page.removeAllListeners(event);
    await page.goto('about:blank');
    if (viewport) await page.setViewportSize(viewport);
    await page.emulateMedia({ media: null, colorScheme: options.colorScheme ?? 'light' });
    return page;
  }
}
