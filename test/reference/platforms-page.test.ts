import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { platformsPage, recordedPlatforms, RECORDS } from './platforms-page.ts';

test('the reference page of platforms is up to date; `npm run docs` writes it', () => {
  expect(readFileSync(new URL('platforms.md', RECORDS), 'utf8')).toBe(platformsPage(recordedPlatforms()));
});
