import { expect, test } from 'vitest';
import { withoutDrive } from './paths.ts';

test.each([
  [String.raw`C:\simulated\data\log`, '/simulated/data/log'],
  [String.raw`\\?\d:\simulated`, '/simulated'],
  [String.raw`\simulated\tmp`, '/simulated/tmp'],
  [String.raw`C:\dev\null`, '/dev/null'],
])('on Windows, %s is %s', (path, meant) => {
  expect(withoutDrive(path)).toBe(meant);
});

test.each([
  String.raw`C:\dev\server\main.js`,
  String.raw`C:\simulated-store`,
  String.raw`/simulated/data/a\b`,
])('%s is not changed', (path) => {
  expect(withoutDrive(path)).toBe(path);
});
