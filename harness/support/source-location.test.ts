import { join } from 'node:path';
import { expect, test } from 'vitest';
import { shellPath } from './source-location.ts';

test.each([
  [join(process.cwd(), 'results/a'), 'results/a'],
  ['results/a', 'results/a'],
  ['/srv/nights/a', '/srv/nights/a'],
  [process.cwd(), process.cwd()],
  ["/srv/bob's nights/a", "'/srv/bob'\\''s nights/a'"],
])('%s is %s in a shell', (path, word) => {
  expect(shellPath(path)).toBe(word);
});
