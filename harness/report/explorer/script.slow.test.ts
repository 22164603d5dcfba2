import { mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import type { Bundle } from './build.ts';
import { cachedScript, explorerScript } from './script.ts';

test('the script is small, makes no requests and parses no markup', () => {
  expect(gzipSync(explorerScript()).length).toBeLessThan(25_000);
  expect(explorerScript()).not.toMatch(
    /\bfetch\(|XMLHttpRequest|WebSocket|innerHTML|insertAdjacentHTML|document\.write|<\/script/,
  );
});

test('the cache is used until a source differs', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-script-'));
  const cache = join(folder.path, 'explorer.json');
  expect(cachedScript(cache)).toBe(explorerScript());
  const { bundle, digest } = JSON.parse(readFileSync(cache, 'utf8')) as { bundle: Bundle; digest: string };
  const withCopyOf = (source: string, change: string): string => {
    const copy = join(folder.path, 'copy.ts');
    writeFileSync(copy, readFileSync(source, 'utf8') + change);
    const sources = bundle.sources.map((path) => (path === source ? copy : path));
    writeFileSync(cache, JSON.stringify({ bundle: { script: 'cached', sources }, digest }));
    return cachedScript(cache);
  };
  const codec = join(import.meta.dirname, 'codec.ts');
  expect(withCopyOf(codec, '')).toBe('cached');
  expect(withCopyOf(codec, '// changed')).toBe(explorerScript());
  expect(readdirSync(folder.path).toSorted()).toEqual(['copy.ts', 'explorer.json']);
});

test('a cache that cannot be written is no error', () => {
  expect(cachedScript(join(import.meta.filename, 'explorer.json'))).toBe(explorerScript());
});
