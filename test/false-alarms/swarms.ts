/** Runs default swarms on the simulation, and describes those that do not pass. */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pMap from 'p-map';
import { reproduceCommand, type Test } from '../../harness/plan/command-line.ts';
import { Child } from '../../harness/run/child.ts';
import { usableProcessors } from '../../harness/run/scheduler.ts';

/** At most one in this many swarms of correct protocols may fail to pass. */
export const SWARMS_PER_ALARM = 200;

export const isTooMany = (alarms: number, swarms: number): boolean => alarms * SWARMS_PER_ALARM > swarms;

/**
 * Runs each swarm as `labrys test` does, with one swarm on each CPU core.
 *
 * @param onEnd called as soon as a swarm has ended. Unless the swarm has passed, `alarm` gives the reason and the
 * commands that repeat the swarm and its decisive test.
 */
export async function runSwarms(
  swarms: readonly Test[],
  onEnd: (swarm: Test, alarm: string | undefined) => void,
): Promise<void> {
  // The processes are reused, because a new one spends seconds loading and compiling code.
  const idle: Child[] = [];
  await using children = new AsyncDisposableStack();
  const run = async (swarm: Test): Promise<void> => {
    const child = idle.pop() ?? children.use(new Child({ runtime: 'sim' }));
    const alarm = await alarmOf(swarm, child);
    if (!child.call.$closed) idle.push(child);
    onEnd(swarm, alarm);
  };
  await pMap(swarms, run, { concurrency: usableProcessors() });
}

async function alarmOf(swarm: Test, child: Child): Promise<string | undefined> {
  using results = mkdtempDisposableSync(join(tmpdir(), 'labrys-false-alarms-'));
  const repeat = `  swarm: ${reproduceCommand(swarm)}`;
  try {
    const { plan, result } = await child.call.test({
      ...swarm,
      options: { ...swarm.options, results: results.path },
    });
    if (result.verdict === 'pass') return undefined;
    return `${result.verdict}: ${result.sentence}\n${repeat}\n  test:  ${plan.reproduce}`;
  } catch (error) {
    return `could-not-run: ${(error as Error).message}\n${repeat}`;
  }
}
