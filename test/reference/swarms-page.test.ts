import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { swarmsPage } from './swarms-page.ts';

test('the reference page of swarms is up to date; `npm run docs` writes it', () => {
  expect(readFileSync(new URL('../../docs/reference/swarms.md', import.meta.url), 'utf8')).toBe(swarmsPage());
});
