import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { agentScript } from '../../agent/agent.ts';
import { buildNativeProgram, labfs, shaper } from '../../agent/native/build.ts';
import { EnvironmentError } from '../../errors.ts';
import type { Blueprint } from '../../runtime.ts';
import { machineOf, type Machine, type Start } from '../machine.ts';

/** This machine, with an agent that exits with this process. */
export async function thisMachine(log: Blueprint['log']): Promise<Machine> {
  return machineOf({
    name: 'the agent',
    agent: await startHere(['perl', agentScript('agent.pl')]),
    start: startHere,
    pathOf: async (program) => {
      const native = [shaper, labfs].find(({ name }) => name === program);
      return native === undefined ? agentScript(program) : await buildNativeProgram(native);
    },
    log,
  });
}

/** In its own process group, so that it survives Ctrl-C and can still undo faults. */
export const startHere: Start = async ([file = '', ...argv]) => {
  const child = spawn(file, argv, { stdio: ['pipe', 'pipe', 'pipe'], detached: true });
  const ended = once(child, 'close').then(([code]) => (code as number | null) ?? undefined);
  ended.catch(() => {});
  await Promise.race([once(child, 'spawn'), once(child, 'error')]);
  if (child.pid === undefined)
    throw new EnvironmentError(`${file} cannot be started`, { hint: `Install it: apt-get install ${file}` });
  const { stdin, stdout, stderr } = child;
  return { stdin, stdout, stderr, ended, close: () => stdin.end() };
};
