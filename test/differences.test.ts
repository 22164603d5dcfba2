import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkFile, parseOptions } from 'knossos-js/cli';
import { MalformedHistory } from 'knossos-js';
import { afterAll, expect, test } from 'vitest';

const page = readFileSync(join(import.meta.dirname, '../docs/results/differences-from-elle.md'), 'utf8');
/**
 * The histories in differences-from-elle.md. The opening line of each code block gives the isolation level to check and
 * the verdict that Labrys should reach.
 */
const histories = [...page.matchAll(/^```edn (.*)\n([\s\S]*?)^```$/gm)].map(([, line = '', text = '']) => ({
  level: /level=(\S+)/.exec(line)?.[1],
  answer: /labrys=(\S+)/.exec(line)?.[1],
  text,
}));

const folder = mkdtempSync(join(tmpdir(), 'labrys-differences-'));
afterAll(() => rmSync(folder, { recursive: true }));

test.each(histories)(
  'Labrys answers $answer, as the page on differences from Elle says: %#',
  async ({ level, answer, text }) => {
    const file = join(folder, 'history.edn');
    writeFileSync(file, text);
    const found = await checkFile(file, parseOptions({ model: level })).then(
      ({ report }) => report.verdict,
      (error: unknown) => (error instanceof MalformedHistory ? 'rejected' : String(error)),
    );
    expect(found).toBe(answer);
  },
);
