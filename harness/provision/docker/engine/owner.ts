import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { bootId } from '../../processes.ts';

/**
 * Identifies the harness process that created a resource, in the form `machine/boot/pid-namespace/pid/start`. It is
 * used to distinguish the leftovers of a dead harness from resources that are still in use. A process ID alone would
 * not be enough, because IDs are reused.
 */
export type Owner = string;

export function thisHarness(): Owner {
  return [machine(), boot(), pidNamespace(), process.pid, startOf(process.pid)].join('/');
}

/**
 * Returns true if the harness process `owner` is still running.
 *
 * @param ifUnknown The result if the owner is on another machine or in another PID namespace, where it cannot be
 * checked.
 */
export function isAlive(owner: Owner | undefined, ifUnknown = true): boolean {
  const [ownerMachine, ownerBoot, ownerNamespace, pid, start] = (owner ?? '').split('/');
  if (pid === undefined || ownerMachine !== machine()) return ifUnknown;
  if (ownerBoot !== boot()) return false;
  if (ownerNamespace !== pidNamespace()) return ifUnknown;
  return startOf(Number(pid)) === start;
}

function machine(): string {
  return read('/etc/machine-id') || hostname().replaceAll('/', '-');
}

const boot = (): string => bootId().slice(0, 8) || 'boot';

function pidNamespace(): string {
  return existsSync('/proc/self/ns/pid') ? readlinkSync('/proc/self/ns/pid').replace(/\D/g, '') : '0';
}

/** Returns the start time of a process in a platform-dependent format, or `gone` if the process does not exist. */
function startOf(pid: number): string {
  if (existsSync('/proc/self/stat')) {
    // The process name is in parentheses and may contain any character. The start time is the 20th field after the
    // name.
    const [state, ...fields] = read(`/proc/${pid}/stat`)
      .replace(/^.*\) /s, '')
      .split(' ');
    return state === undefined || state === '' || state === 'Z' ? 'gone' : (fields[18] ?? 'gone');
  }
  try {
    const startTime = execFileSync('ps', ['-o', 'lstart=', '-p', String(pid)], { encoding: 'utf8' });
    return startTime.trim().replace(/\W+/g, '-') || 'gone';
  } catch {
    return 'gone';
  }
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch {
    return '';
  }
}
