import { readFileSync } from 'node:fs';

/**
 * The processes that started this one for the user: npm or npx, its shell, and `bin.js` if it could not be
 * replaced by this process. If one of them is killed, the run must end, although the signal does not reach
 * it. A shell that started `labrys` itself is not included, because a run may outlive it, as with nohup.
 *
 * `LABRYS_DIES_WITH` carries them to namespace.pl, which watches them if this process cannot see them.
 */
export function findLaunchers({
  ppid,
  env,
}: Pick<NodeJS.Process, 'ppid' | 'env'> = process): readonly number[] {
  const found: number[] = [];
  let next = ppid;
  const add = (): void => {
    found.push(next);
    next = statOf(next)?.ppid ?? 0;
  };
  if (String(next) === env['LABRYS_DIES_WITH']) add();
  if (env['npm_execpath'] !== undefined) {
    if (/^(ba|da|k|z)?sh$/.test(statOf(next)?.name ?? '')) add();
    add();
  }
  return found.filter((pid) => pid > 0);
}

/** Whether all launchers still run. Each one's parent is the next one, until that one dies. */
export function launchersRun(launchers: readonly number[]): boolean {
  return launchers.every((pid, i) => {
    const parent = i === 0 ? process.ppid : statOf(launchers[i - 1] as number)?.ppid;
    return parent === pid;
  });
}

/** A process's name and parent. Undefined if it has ended, and on systems without /proc. */
function statOf(pid: number): { readonly name: string; readonly ppid: number } | undefined {
  try {
    const [, name = '', ppid] =
      /^\d+ \((.*)\) \S (\d+)/s.exec(readFileSync(`/proc/${pid}/stat`, 'utf8')) ?? [];
    return { name, ppid: Number(ppid) };
  } catch {
    return undefined;
  }
}
