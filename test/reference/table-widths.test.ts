import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const directory = join(import.meta.dirname, '../../docs');

/** About the number of characters that fit across a rendered page on GitHub. */
const PAGE_WIDTH = 110;
/** The padding and the border of a cell, in characters. */
const PADDING = 3;
/** A table with more columns than this is too cramped to read, even if it fits. */
const MAX_COLUMNS = 7;

/** Returns the width of a table whose cells are wrapped at every space and hyphen, which is as narrow as a browser can make it. */
function narrowestWidth(table: string): number {
  const widths: number[] = [];
  for (const line of table.trim().split('\n')) {
    const text = line.replaceAll(/\]\([^)]*\)|[[`*]/g, '');
    for (const [column, cell] of text
      .split(/(?<!\\)\|/)
      .slice(1, -1)
      .entries())
      widths[column] = Math.max(widths[column] ?? 0, ...cell.split(/ |(?<=\w-)/).map((word) => word.length));
  }
  return widths.reduce((sum, width) => sum + width + PADDING, 0);
}

test.each(globSync('{reference,results}/*.md', { cwd: directory }))(
  'the tables of %s fit on a screen',
  (file) => {
    const tables = readFileSync(join(directory, file), 'utf8').match(/(^\|.*\n)+/gm) ?? [];
    for (const table of tables) {
      const [header = ''] = table.split('\n');
      expect(header.split('|').length - 2, header).toBeLessThanOrEqual(MAX_COLUMNS);
      expect(narrowestWidth(table), header).toBeLessThanOrEqual(PAGE_WIDTH);
    }
  },
);
