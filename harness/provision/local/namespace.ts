import { spawnSync } from 'node:child_process';
import { namespacesForbidden, namespaceScript, requirePerl } from './enter-namespace.ts';

/**
 * Returns a command prefix that runs another command in new namespaces, after checking that the prefix works. For root,
 * it first tries to do this without a user namespace.
 */
export function namespaceCommand(): readonly [string, ...string[]] {
  requirePerl();
  const reasons: string[] = [];
  for (const user of process.getuid?.() === 0 ? ['root', 'user'] : ['user']) {
    const wrapper = ['perl', namespaceScript, user] as const;
    const { status, stderr } = spawnSync(wrapper[0], [...wrapper.slice(1), 'true'], { encoding: 'utf8' });
    if (status === 0) return [...wrapper];
    reasons.push(stderr.trim());
  }
  throw namespacesForbidden([...new Set(reasons)].join('; '));
}
