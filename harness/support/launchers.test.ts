import { spawn } from 'node:child_process';
import { expect, test } from 'vitest';
import { findLaunchers, launchersRun } from './launchers.ts';

const byNpm = { npm_execpath: '/usr/lib/npm-cli.js' };

test('npm and its shell are launchers, and a shell that started labrys itself is not', () => {
  const shell = spawn('sh', ['-c', 'read line; :'], { stdio: ['pipe', 'ignore', 'ignore'] });
  const ppid = shell.pid as number;
  try {
    expect(findLaunchers({ ppid, env: {} })).toEqual([]);
    expect(findLaunchers({ ppid, env: byNpm })).toEqual([ppid, process.pid]);
    expect(findLaunchers({ ppid: process.pid, env: byNpm })).toEqual([process.pid]);
    expect(findLaunchers({ ppid, env: { LABRYS_DIES_WITH: String(ppid) } })).toEqual([ppid]);
  } finally {
    shell.stdin.end();
  }
});

test('a process whose parent has changed has lost its launcher', () => {
  expect(launchersRun([])).toBe(true);
  expect(launchersRun([process.ppid])).toBe(true);
  expect(launchersRun([process.ppid, process.pid])).toBe(false);
  expect(launchersRun([process.pid])).toBe(false);
});
