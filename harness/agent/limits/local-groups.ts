import { globSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { isOwnFolder } from '../../support/own-folder.ts';
import type { Leftover } from '../../runtime.ts';

/** The name of a node's control group. `unique` distinguishes runs of the same name on one machine. */
export const groupName = (run: string, node: string, unique: number): string =>
  `labrys-${run}.${node}.${unique}`;

const HIERARCHIES = '/sys/fs/cgroup';
/** The root of cgroup v2, the roots of cgroup v1's controllers, and the subtrees that systemd delegates to users. */
const GROUP_GLOBS = ['', '*/', 'user.slice/*/*/'];

/** Where `groups.pl` mounts the control groups for a moment, if it sees only its own. */
const MOUNTPOINTS = '/tmp/labrys-groups-*';

/** Empty control groups of killed harnesses, and the folders at which they were mounted. */
export function leftoverGroups(): readonly Leftover[] {
  const mountpoints = globSync(MOUNTPOINTS)
    .filter(isOwnFolder)
    .map((folder) => leftoverFolder(`folder ${folder}`, folder));
  const found = globSync(
    GROUP_GLOBS.map((prefix) => `${prefix}labrys-*.*.*`),
    { cwd: HIERARCHIES },
  );
  const groups = found.flatMap((path): readonly Leftover[] => {
    const [folder, run] = [join(HIERARCHIES, path), /labrys-(.*)\.[^.]*\.[^.]*$/.exec(path)?.[1] ?? ''];
    if (!isEmpty(folder)) return [];
    return [leftoverFolder(`control group ${folder}`, folder, run)];
  });
  return [...groups, ...mountpoints];
}

const leftoverFolder = (what: string, folder: string, run = 'unknown'): Leftover => ({
  what,
  run,
  inUse: false,
  remove: async () => rmdirSync(folder),
});

function isEmpty(group: string): boolean {
  try {
    return readFileSync(join(group, 'cgroup.procs'), 'utf8') === '';
  } catch {
    // Removed in the meantime.
    return false;
  }
}
