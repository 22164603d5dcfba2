import { execFile } from 'node:child_process';
import { mkdtempDisposable, readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { chromium, type Page } from 'playwright-core';
import { executablePath } from '../../harness/report/testing/chromium.ts';

/**
 * `npm run docs:pictures` takes the screenshots in the documentation again. They show a simulated run, so
 * they are reproducible. It needs Chromium and the fonts Inter and JetBrains Mono.
 */
const pictures: Readonly<Record<string, (page: Page) => Promise<unknown>>> = {
  // The verdict with the counterexample.
  report: () => Promise.resolve(),
  // The same operations in the complete history, with the nodes' messages.
  history: async (page) => {
    await page.getByText('See it in the history').click();
    await page.getByRole('button', { name: 'messages', exact: true }).click();
    await page.getByRole('button', { name: 'hide empty lanes' }).click();
    await page.mouse.move(0, 0);
  },
};

const run = 'test raft --bug stale-read --nemesis partition:leader --runtime sim --time 10s --seed 1 --quiet';

async function take(): Promise<void> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'labrys-pictures-'));
  const labrys = fileURLToPath(import.meta.resolve('../../harness/cli/bin.js'));
  // The run finds a violation, so it exits with 1.
  await promisify(execFile)(process.execPath, [labrys, ...run.split(' ')], { cwd: temporary.path }).catch(
    (error: { readonly code?: number }) => {
      if (error.code !== 1) throw error;
    },
  );
  const results = join(temporary.path, 'results');
  const [folder] = (await readdir(results)).filter((name) => name.includes('raft'));
  const browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-gpu'] });
  try {
    for (const [name, go] of Object.entries(pictures)) {
      const page = await browser.newPage({ viewport: { width: 1280, height: 920 }, reducedMotion: 'reduce' });
      await page.goto(`file://${join(results, folder ?? '', 'index.html')}`);
      await page.waitForSelector('run-explorer[data-ready]');
      await go(page);
      await page.waitForTimeout(500);
      await page.screenshot({
        path: fileURLToPath(new URL(`../../docs/images/${name}.png`, import.meta.url)),
      });
    }
  } finally {
    await browser.close();
  }
}

await take();
