import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readJsonl, tabulate, type History } from 'knossos-js';
import { chromium, type Browser, type Page } from 'playwright-core';
import { executablePath, noChromium, ReusedPages, unlessChromium } from '../testing/chromium.ts';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { INFO } from 'knossos-js/results';
import { generateLoad } from '../testing/load.ts';
import { pass, sampleRuns, staleRead, writeRun, type SampleRun, type TemporaryRun } from '../testing/runs.ts';
import { renderRun } from '../report.ts';

describe.skipIf(noChromium)(`the explorer${unlessChromium}`, () => {
  let browser: Browser;
  let pages: ReusedPages;
  let folder: TemporaryRun;
  let path: string;
  let history: History;
  let page: Page;
  const requests: string[] = [];
  const consoleOutput: string[] = [];

  beforeAll(async () => {
    browser = await chromium.launch({
      executablePath,
      args: ['--no-sandbox', '--disable-gpu', '--disable-sync'],
    });
    pages = new ReusedPages(browser);
    folder = await writeRun(staleRead());
    await writeNodeLogsAndMessages(folder.path);
    path = await renderRun(folder.path);
    history = readJsonl(await readFile(join(folder.path, 'history.jsonl'))).history;
  });
  afterAll(async () => {
    await browser.close();
    await folder[Symbol.asyncDispose]();
  });
  beforeEach(async () => {
    requests.length = consoleOutput.length = 0;
    page = await pages.open({ reducedMotion: 'reduce' });
    page.on('request', (request) => requests.push(request.url()));
    page.on('console', (message) => consoleOutput.push(message.text()));
    page.on('pageerror', (error) => consoleOutput.push(String(error)));
    await open('');
  });

  async function open(hash: string, report = path): Promise<void> {
    await page.goto(`about:blank`);
    await page.goto(`file://${report}${hash}`);
    await page.waitForSelector('run-explorer[data-ready]');
    await rendered();
  }

  /** Waits for two animation frames, after which all changes have been drawn. */
  async function rendered(): Promise<void> {
    await page.evaluate('new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))');
  }

  const detail = async () => (await page.locator('run-explorer .detail').innerText()).replace(/\s+/g, ' ');
  const view = async () => page.locator('run-explorer .bar .mono').innerText();
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click();

  test('it starts without requests or errors, under the page’s content security policy', async () => {
    expect(requests.filter((url) => url.startsWith('file:'))).toHaveLength(1);
    expect(requests.filter((url) => !/^(file|data|about):/.test(url))).toEqual([]);
    expect(consoleOutput).toEqual([]);
    expect(await view()).toMatch(/^0\.000 s – 50\.\d+ s · 50\.0 s$/);
  });

  test('recorded sessions have lanes, and an operation names the node from which its session came', async () => {
    await using run = await writeRun(sampleRuns.missedCause());
    await open('#explore?anomaly=1', await renderRun(run.path));
    expect(await page.getByRole('button', { name: 'by session' }).getAttribute('aria-pressed')).toBe('true');
    expect(await detail()).toMatch(/read x → null missed write: .* session 2, moved here from n2 /);
    expect(consoleOutput).toEqual([]);
  });

  test('a button shows an anomaly and selects its impossible operation', async () => {
    await press('anomaly 1');
    await rendered();
    expect(await detail()).toMatch(
      /read x246 → 14 stale read: .* called 12\.343000 s returned 12\.345000 s took 2\.0 ms during partition n1/,
    );
    const [, from, to] = /([\d.]+) s – ([\d.]+) s/.exec(await view()) ?? [];
    expect(Number(from)).toBeLessThan(12.138);
    expect(Number(to)).toBeGreaterThan(12.345);
  });

  test('the filter matches the same operations as the history has', async () => {
    await page.fill('run-explorer .bar input', 'is:info f:write');
    const write = history.names.indexOf('write');
    const kept = history.outcome.filter(
      (outcome, row) => outcome === INFO && history.f[row] === write,
    ).length;
    expect(kept).toBeGreaterThan(0);
    await expect(page.locator('run-explorer output').innerText()).resolves.toBe(`${kept} match`);
    await page.fill('run-explorer .bar input', 'colour:red');
    await expect(page.locator('run-explorer output').innerText()).resolves.toBe('invalid filter: colour:red');
  });

  test('it can be used by keyboard', async () => {
    await page.locator('run-explorer canvas').focus();
    await page.keyboard.press('n');
    await page.keyboard.press('n');
    await rendered();
    expect(await detail()).toContain('read x249 → 14');
    const near = await view();
    await page.keyboard.press('-');
    await rendered();
    expect(await view()).not.toBe(near);
    await page.keyboard.press('0');
    await rendered();
    expect(await view()).toMatch(/^0\.000 s/);
    await page.keyboard.press('/');
    expect(await page.evaluate<string>('document.activeElement.ariaLabel')).toBe('Filter');
  });

  test('a link restores the view that it was made from', async () => {
    const row = history.key.findIndex((key) => history.keys[key] === 'x246');
    await open(`#explore?t=9.2..9.6&by=key&op=${row}&filter=${encodeURIComponent('f:write')}`);
    expect(await view()).toBe('9.200 s – 9.600 s · 400 ms');
    expect(await detail()).toContain('write x246 14');
    await expect(page.locator('run-explorer .bar input').inputValue()).resolves.toBe('f:write');
    expect(await page.locator('run-explorer .bar [aria-pressed=true]').innerText()).toBe('by key');
    await press('Copy link');
    expect(page.url()).toMatch(
      new RegExp(
        `#explore\\?t=9\\.200000\\.\\.9\\.600000&by=key&op=${row}&at=${((history.returnTime[row] as number) / 1e9).toFixed(6)}&filter=f%3Awrite$`,
      ),
    );
  });

  test('the counterexample’s link shows it in the timeline, also the second time', async () => {
    const link = page.getByText('See it in the history');
    const top = async () => page.evaluate<number>('scrollY');
    for (const _ of [1, 2]) {
      await page.evaluate('scrollTo(0, 0)');
      await link.click();
      await rendered();
      expect(await top()).toBeGreaterThan(200);
      expect(await detail()).toContain('read x246 → 14');
      await press('Whole run');
    }
  });

  test('hovering shows a hint, clicking shows details, and the details link to other operations', async () => {
    await open('#explore?t=12.13..12.16&filter=key:x246');
    const canvas = page.locator('run-explorer canvas');
    await canvas.scrollIntoViewIfNeeded();
    const box = await canvas.boundingBox();
    if (box === null) throw new Error('the canvas has no box');
    const x = box.x + 122 + ((12.1425 - 12.13) / 0.03) * (box.width - 122);
    let hit = '';
    for (let y = 0; y < box.height && hit === ''; y += 3) {
      await page.mouse.move(x, box.y + y);
      const hint = page.locator('run-explorer .hint');
      if (!(await hint.isVisible()) || !(await hint.innerText()).includes('write x246 15')) continue;
      hit = await hint.innerText();
      await page.mouse.down();
      await page.mouse.up();
    }
    expect(hit).toMatch(/client 24 n5 · ok · 9\.0 ms/);
    await rendered();
    expect(await detail()).toContain('client 24 → n5');
    await page.locator('run-explorer .near button').last().click();
    await rendered();
    expect(await detail()).toContain('read x246 → 14');
  });

  test('the wheel scrolls the page, and zooms only if the canvas has the focus', async () => {
    const canvas = page.locator('run-explorer canvas');
    await canvas.hover({ position: { x: 600, y: 300 } });
    const before = await view();
    await page.mouse.wheel(0, 200);
    await rendered();
    expect(await view()).toBe(before);
    await canvas.focus();
    await canvas.hover({ position: { x: 600, y: 300 } });
    await page.mouse.wheel(0, -200);
    await rendered();
    expect(await view()).not.toBe(before);
  });

  test('the details contain the nodes’ log lines around the operation, its own node in bold', async () => {
    await press('anomaly 1');
    await rendered();
    const details = await detail();
    expect(details).toContain('Node logs');
    expect(details).toContain('12.330 s n1 <b>still</b> leading');
    expect(details).not.toContain('long before');
    expect(await page.locator('run-explorer .logs b').allInnerTexts()).toEqual(['n1']);
    expect(await page.locator('run-explorer .logs .close').allInnerTexts()).toEqual([
      '12.330 s n1 <b>still</b> leading',
    ]);
  });

  test('messages between nodes are shown by a button, a key and a link', async () => {
    const canvas = page.locator('run-explorer canvas');
    const height = async () => (await canvas.boundingBox())?.height ?? 0;
    const before = await height();
    await press('messages');
    await rendered();
    expect(await height()).toBeGreaterThan(before);
    await press('Copy link');
    expect(page.url()).toContain('messages=1');
    await canvas.focus();
    await page.keyboard.press('m');
    await rendered();
    expect(await height()).toBe(before);
    await open('#explore?t=12.1..12.5&messages=1');
    expect(await page.getByRole('button', { name: 'messages' }).getAttribute('aria-pressed')).toBe('true');
    expect(consoleOutput).toEqual([]);
  });

  test('empty lanes are hidden by a button, a key and a link, and shown again to reveal an operation', async () => {
    const canvas = page.locator('run-explorer canvas');
    const height = async () => (await canvas.boundingBox())?.height ?? 0;
    await press('anomaly 1');
    await rendered();
    const all = await height();
    await press('hide empty lanes');
    await rendered();
    const few = await height();
    expect(few).toBeLessThan(all);
    await press('Copy link');
    expect(page.url()).toContain('anomaly=1&fold=1');
    const link = page.url().slice(page.url().indexOf('#'));
    await open('');
    await open(link);
    expect(await height()).toBe(few);
    expect(await page.getByRole('button', { name: 'hide empty lanes' }).getAttribute('aria-pressed')).toBe(
      'true',
    );
    // Select an operation that is in a hidden lane.
    await page.evaluate(`location.hash = '#explore?op=0'`);
    await rendered();
    expect(await height()).toBe(all);
    await canvas.focus();
    await page.keyboard.press('l');
    await page.keyboard.press('l');
    await rendered();
    expect(await height()).toBe(all);
    expect(consoleOutput).toEqual([]);
  });

  test('the visible operations are available as a table, which renders only some of its rows', async () => {
    await page.getByText('Visible operations as a table').click();
    const summary = page.locator('run-explorer summary');
    await summary.filter({ hasText: history.length.toLocaleString('en-US') }).waitFor();
    expect(await page.locator('run-explorer .rows table').getAttribute('aria-rowcount')).toBe(
      String(history.length + 1),
    );
    expect(await page.locator('run-explorer .rows tbody tr').count()).toBeLessThan(60);
    await page.fill('run-explorer .bar input', 'key:x246');
    const kept = history.key.filter((key) => history.keys[key] === 'x246').length;
    await summary.filter({ hasText: `: ${kept}` }).waitFor();
    await page.locator('run-explorer .rows').getByRole('button', { name: 'read x246 → 14' }).click();
    await rendered();
    expect(await detail()).toContain('called 12.343000 s');
    await press('Copy link');
    expect(page.url()).toContain('table=1');
    expect(consoleOutput).toEqual([]);
  });

  test('a duration is measured by shift and drag, or between two operations, and is part of the link', async () => {
    await open('#explore?t=12..13');
    const canvas = page.locator('run-explorer canvas');
    await canvas.scrollIntoViewIfNeeded();
    const box = await canvas.boundingBox();
    if (box === null) throw new Error('the canvas has no box');
    const at = (time: number) => box.x + 122 + (time - 12) * (box.width - 122);
    await page.keyboard.down('Shift');
    await page.mouse.move(at(12.2), box.y + 300);
    await page.mouse.down();
    await page.mouse.move(at(12.5), box.y + 320);
    await page.mouse.up();
    await page.keyboard.up('Shift');
    await press('Copy link');
    const [, from, to] = /dt=([\d.]+)\.\.([\d.]+)/.exec(page.url()) ?? [];
    expect(Number(from)).toBeCloseTo(12.2, 2);
    expect(Number(to)).toBeCloseTo(12.5, 2);
    const write = history.callTime.findIndex((time) => time === 12.138e9);
    const read = history.callTime.findIndex((time) => time === 12.343e9);
    await open(`#explore?op=${write}`);
    await canvas.focus();
    await page.keyboard.press('r');
    await page.evaluate(`location.hash = '#explore?op=${read}'`);
    await rendered();
    await canvas.focus();
    await page.keyboard.press('r');
    await press('Copy link');
    expect(page.url()).toContain('dt=12.147000..12.343000');
    await canvas.focus();
    await page.keyboard.press('Escape');
    await press('Copy link');
    expect(page.url()).not.toContain('dt=');
  });

  test('lanes are hidden if those of an anomaly do not fit into the view', async () => {
    await using run = await writeRun(farApart());
    await open('', await renderRun(run.path));
    const height = async () => (await page.locator('run-explorer canvas').boundingBox())?.height ?? 0;
    const all = await height();
    await press('anomaly 1');
    await rendered();
    expect(await page.getByRole('button', { name: 'hide empty lanes' }).getAttribute('aria-pressed')).toBe(
      'true',
    );
    expect(await height()).toBeLessThan(all);
    expect(await detail()).toContain('read q → 1');
  });

  test('it fits on a phone', async () => {
    await page.setViewportSize({ width: 390, height: 844 });
    await rendered();
    expect(await page.evaluate<number>('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
  });
});

/** Builds a run with a stale read that involves the first and the last of 200 clients. */
function farApart(): SampleRun {
  const planted = [
    { process: 0, f: 'write', input: 1, call: 0.5, end: 0.51 },
    { process: 0, f: 'write', input: 2, call: 0.6, end: 0.61 },
    { process: 199, f: 'read', output: 1, call: 0.7, end: 0.71 },
  ] as const;
  const load = { seed: 1, nodes: 1, clients: 200, keys: 20, seconds: 2, perSecond: 2000, faults: [] };
  const { events } = generateLoad(
    load,
    planted.map((done) => ({ node: 'n1', key: 'q', type: 'ok', ...done })),
  );
  const { history } = tabulate(events);
  const operations = [...history].filter(({ key }) => key === 'q').map(({ id }) => id);
  const anomaly = { kind: 'stale read', key: 'q', operations, explanation: 'It missed the second write.' };
  const { plan, result } = pass();
  return {
    plan: { ...plan, clients: 200 },
    events,
    result: {
      ...result,
      checks: [{ checker: 'linearizable', valid: false, anomalies: [anomaly], facts: {} }],
    },
  };
}

async function writeNodeLogsAndMessages(folder: string): Promise<void> {
  const lines = ['long before', '<b>still</b> leading'];
  const times = [1, 12.33].map((at, i) => ({
    time: at * 1e9,
    stdout: lines.slice(0, i + 1).reduce((sum, line) => sum + line.length + 1, 0),
    stderr: 0,
  }));
  await mkdir(join(folder, 'nodes', 'n1'), { recursive: true });
  await writeFile(join(folder, 'nodes', 'n1', 'stdout.log'), lines.map((line) => `${line}\n`).join(''));
  await writeFile(
    join(folder, 'nodes', 'n1', 'times.jsonl'),
    times.map((line) => `${JSON.stringify(line)}\n`).join(''),
  );
  const messages = Array.from({ length: 40 }, (_, i) => ({
    from: 'n1',
    to: 'n2',
    name: 'append',
    term: 4,
    sent: 12.2e9 + i * 5e6,
    ...(i % 4 > 0 && { arrived: 12.2e9 + i * 5e6 + 2e6 }),
  }));
  await writeFile(
    join(folder, 'messages.jsonl'),
    messages.map((line) => `${JSON.stringify(line)}\n`).join(''),
  );
}
