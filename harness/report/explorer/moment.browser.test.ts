import { readFileSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { renderRun } from '../report.ts';
import { executablePath, noChromium, ReusedPages, unlessChromium } from '../testing/chromium.ts';
import { pass, staleRead, writeRun, type TemporaryRun } from '../testing/runs.ts';

const axe = readFileSync(new URL(import.meta.resolve('axe-core/axe.min.js')), 'utf8');
const markup = '</template><img src=x>\u202e';
const escaped = /<\/template><img src=x>\\u/;
const ms = (time: number): number => Math.round(time * 1e6);

/** In this trace, client 5 reads x246 on n1 from 12,343 to 12,345 ms. Only n1 and n2 report their state. */
const trace = [
  {
    node: 'n1',
    events: [
      ['role', '', 'leader', ms(1000)],
      ['term', '', '3', ms(1000)],
      ['log', '', `40 ${markup}`, ms(9000)],
      ['value', 'x246', '14', ms(9300)],
      ['requested', 1, '5', 'request', null, ms(12_343.2)],
      ['sent', 2, 'n2', markup, 3, ms(12_343.3)],
      ['responded', 1, '5', 'answer', null, ms(12_344)],
      ['requested', 3, '6', 'request', null, ms(12_344.2)],
      ['sent', 4, 'n2', 'unrelated', 3, ms(12_344.3)],
      ['value', 'x246', '15', ms(12_344.5)],
    ],
  },
  { node: 'n2', events: [['value', 'x246', '15', ms(12_140)]] },
].map((round) => ({ ...round, asked: ms(13_000), answered: ms(13_000), at: ms(13_000), shared: 0 }));

describe.skipIf(noChromium)(`one moment in the explorer${unlessChromium}`, () => {
  let browser: Browser;
  let pages: ReusedPages;
  let folder: TemporaryRun;
  let path: string;
  let page: Page;

  beforeAll(async () => {
    browser = await chromium.launch({
      executablePath,
      args: ['--no-sandbox', '--disable-gpu', '--disable-sync'],
    });
    pages = new ReusedPages(browser);
    folder = await writeRun(staleRead());
    const write = (file: string, lines: readonly string[]) =>
      writeFile(join(folder.path, file), lines.map((line) => `${line}\n`).join(''));
    await write(
      'messages.jsonl',
      trace.map((round) => JSON.stringify(round)),
    );
    await mkdir(join(folder.path, 'nodes', 'n1'), { recursive: true });
    await write('nodes/n1/stdout.log', ['<i>long before', 'afterwards']);
    await write('nodes/n1/times.jsonl', [
      '{"time":1e9,"stdout":15,"stderr":0}',
      '{"time":12.4e9,"stdout":26,"stderr":0}',
    ]);
    path = await renderRun(folder.path);
  });
  afterAll(async () => {
    await browser.close();
    await folder[Symbol.asyncDispose]();
  });

  async function open(view: string, width = 1440): Promise<void> {
    // We bypass the page's content security policy, which would block axe, the accessibility checker.
    page = await pages.open({ reducedMotion: 'reduce', bypassCSP: true, viewport: { width, height: 900 } });
    await page.goto(`file://${path}#explore?${view}`);
    await page.waitForSelector('run-explorer[data-ready]');
  }

  async function text(selector: string): Promise<string> {
    await page.evaluate('new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))');
    return (await page.locator(selector).innerText()).replace(/\s+/g, ' ');
  }
  const node = (number: number) => text(`.replicas > li:nth-child(${number})`);

  test('an operation shows each node at the time of the response, with its last log lines', async () => {
    await open('anomaly=1');
    expect(await node(1)).toMatch(
      /^n1 role leader since 1\.000 s.* term 3 .* log 40 .* value of x246 14 since 9\.300 s 1\.000 s <i>long before$/,
    );
    expect(await node(1)).toMatch(escaped);
    expect(await node(2)).toContain('log unknown value of x246 15 since 12.140 s');
    expect(await text('run-explorer .summary')).toMatch(
      /^The nodes at 12\.344000 s .* n1 leader 3 40 .* 14 n2/,
    );
    expect(await page.locator('img').count()).toBe(0);
  });

  test('what a node did not report is unknown or marked as inferred', async () => {
    await open('anomaly=1');
    expect(await node(5)).toContain(
      'value of x246 unknown its clients’ last operation: write x246 15 at 12.147 s',
    );
    expect(await text('.replicas')).toMatch(/role leader inferred as of the last poll term 4 inferred/);
    await open('anomaly=1&at=14');
    expect(await node(1)).toContain('value of x246 unknown last known: 15, at 13.000 s');
  });

  test('the messages are those of the one request, and each time among them shows that moment', async () => {
    await open('anomaly=1');
    const list = await text('.path');
    expect(list).toMatch(
      /Inferred from the order.* client 5 → n1 request .* n1 → n2 .* no arrival recorded n1 → client 5 answer/,
    );
    expect(list).toMatch(escaped);
    expect(list).not.toMatch(/unrelated|client 6/);
    await page.locator('.path button').last().press('Enter');
    expect(await node(1)).toContain('value of x246 15');
    expect(await page.evaluate('document.activeElement.ariaPressed')).toBe('true');
  });

  test('any moment is chosen by a click, by keys or by its time', async () => {
    await open('t=12..13');
    const canvas = page.locator('run-explorer canvas');
    const width = (await canvas.boundingBox())?.width ?? 0;
    await canvas.click({ position: { x: 122 + (width - 122) * 0.75, y: 10 } });
    expect(await node(1)).toMatch(/value of x246 15 .* afterwards$/);
    const seconds = page.getByLabel('seconds', { exact: true });
    expect(Number(await seconds.inputValue())).toBeCloseTo(12.75, 2);
    await seconds.fill('12.34');
    await seconds.press('Enter');
    expect(await node(1)).toContain('value of x246 14');
    await canvas.press('.');
    expect(await node(1)).toContain('value of x246 15');
    await page.getByLabel('keys', { exact: true }).fill('other');
    expect(await node(1)).toContain('value of other unknown');
    await canvas.press('Escape');
    expect(await text('.moment')).not.toContain('role');
  });

  test('a report of a node leads to its moment, also if the operations show no anomaly', async () => {
    const run = pass();
    const details = { check: 'reports of the nodes', kind: 'broken rule', since: ms(1500) };
    const index = run.events.length;
    const annotation = {
      index,
      time: run.events.at(-1)?.time ?? 0,
      type: 'mark',
      name: 'violation',
      what: markup,
      details,
    } as const;
    await using reported = await writeRun({ ...run, events: [...run.events, annotation] });
    page = await pages.open();
    await page.goto(`file://${await renderRun(reported.path)}`);
    const line = page.locator('.detail button');
    expect(await line.innerText()).toMatch(escaped);
    await line.press('Enter');
    await expect.poll(() => page.getByLabel('seconds', { exact: true }).inputValue()).toBe('1.500000');
  });

  test.each([1440, 390])('it fits into %i px and is accessible, light and dark', async (width) => {
    await open('anomaly=1', width);
    await node(1);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width);
    await page.addScriptTag({ content: axe });
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme });
      const found = await page.evaluate<string[]>(
        `axe.run('run-explorer').then(({ violations }) => violations.map(({ id, nodes }) => id + ': ' + nodes[0].html))`,
      );
      expect(found, colorScheme).toEqual([]);
    }
  });
});
