/** Tests Labrys as an ordinary user who may not create user namespaces. `restrict-namespaces.pl` imitates such machines. */
import { mkdtempDisposableSync } from 'node:fs';
import { release, tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import type { PlatformResult } from './kernel.ts';

const bin = join(import.meta.dirname, '../../harness/cli/bin.js');

/** Each restriction of `restrict-namespaces.pl`, with the text by which Labrys must identify it. */
export const restrictions = {
  'id-map': {
    what: 'Ubuntu 24.04’s rules, ID map refused',
    named: 'kernel.apparmor_restrict_unprivileged_userns is 1',
  },
  capabilities: {
    what: 'Ubuntu 24.04’s rules, mount refused',
    named: 'kernel.apparmor_restrict_unprivileged_userns is 1',
  },
  'max-namespaces': { what: 'max_user_namespaces=0', named: 'user.max_user_namespaces is 0' },
  'userns-clone': { what: 'unprivileged_userns_clone=0', named: 'kernel.unprivileged_userns_clone is 0' },
  seccomp: { what: 'a container’s seccomp profile', named: 'unshare: Operation not permitted' },
} as const;
type Restriction = keyof typeof restrictions;

/** Runs Node with the given arguments under a restriction, and resolves with its exit code and all of its output. */
export async function restrictedNode(
  restriction: Restriction,
  ...words: readonly string[]
): Promise<{ readonly exitCode?: number | undefined; readonly all: string }> {
  const script = join(import.meta.dirname, 'restrict-namespaces.pl');
  return await execa('perl', [script, restriction, process.execPath, ...words], { all: true, reject: false });
}

/**
 * Checks that `labrys test` explains each restriction, and that the demo succeeds under the first of them. Resolves
 * with the release of this machine's kernel and the result of each check. The imitation itself needs a user namespace.
 */
export async function checkRestrictedNamespaces(): Promise<{
  readonly kernel: string;
  readonly results: readonly PlatformResult[];
}> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-restricted-'));
  const check = async (
    what: string,
    restriction: Restriction,
    command: string,
    code: number,
    text: string,
  ) => {
    const { exitCode, all } = await restrictedNode(
      restriction,
      bin,
      ...command.split(' '),
      '--results',
      folder.path,
    );
    const works = exitCode === code && all.includes(restrictions[restriction].named) && all.includes(text);
    return works ? { what, works } : { what, works, detail: `exit code ${exitCode}: ${all.slice(-500)}` };
  };
  const results = [
    await check('the demo runs in the simulation', 'id-map', 'demo', 0, 'runs in the simulation'),
  ];
  for (const [restriction, { what }] of Object.entries(restrictions))
    results.push(
      await check(
        `\`labrys test\` explains ${what}`,
        restriction as Restriction,
        'test raft',
        3,
        '--runtime docker',
      ),
    );
  return { kernel: release(), results };
}
