/** Measures the CPU time of a command. */
import { spawnSync, type SpawnSyncOptions } from 'node:child_process';

/**
 * Runs a command. Returns its exit code, its combined stdout and stderr, and the CPU time in seconds used by the
 * command and all of its child processes.
 */
export function timeCommand(
  command: readonly string[],
  options: Pick<SpawnSyncOptions, 'cwd' | 'env'> = {},
): { status: number | null; output: string; seconds: number } {
  const timed = ['--norc', '-c', 'TIMEFORMAT="%3U %3S"; time "$@" 2>&1', '-', ...command];
  const { status, stdout, stderr } = spawnSync('bash', timed, { ...options, encoding: 'utf8' });
  return { status, output: stdout, seconds: stderr.split(' ').reduce((sum, part) => sum + Number(part), 0) };
}
