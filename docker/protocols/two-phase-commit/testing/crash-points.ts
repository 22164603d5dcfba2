import type { DurableList, MakeNode, Messages } from '../../../../harness/kit/index.ts';
import { runSimulation } from '../../../../harness/simulation/loop.ts';
import { timeOf } from '../../../../harness/simulation/time.ts';
import { Timeline } from '../../../../harness/simulation/timeline.ts';
import { World } from '../../../../harness/kit/sim/world.ts';

/** An action that the coordinator is about to take. */
type Step =
  | { readonly does: 'call'; readonly name: string; readonly to: string }
  | { readonly does: 'write'; readonly list: string };

/**
 * A function that chooses the step at which the coordinator crashes. That step is never carried out. With
 * `crash later`, the coordinator continues with other steps for 100 ms before it crashes.
 */
export type CrashPoint = (step: Step) => 'crash' | 'crash later' | undefined;

export interface CrashResult {
  /**
   * How long n2 and n3 were in doubt. A participant is in doubt when it has voted yes but does not know the decision.
   */
  readonly inDoubtMs: readonly number[];
  /** The final decisions of n2 and n3. */
  readonly decisions: readonly string[];
}

const DOWN_MS = 5_000;
const POLL_MS = 5;

/**
 * Runs one transaction on three nodes. The coordinator, n1, crashes at the given point and restarts five seconds later.
 */
export async function crashCoordinator(
  protocol: MakeNode<Messages, Messages>,
  crashPoint: CrashPoint,
): Promise<CrashResult> {
  const timeline = new Timeline();
  const time = timeOf(timeline);
  let crashed = false;
  const crash = (): void => {
    if (crashed) return;
    crashed = true;
    world.machine('n1').kill();
    timeline.after(DOWN_MS, () => world.machine('n1').start());
  };
  /** Crashes the coordinator if this step is the crash point, and returns whether the step must be skipped. */
  const crashesAt = (step: Step): boolean => {
    const when = crashed ? undefined : crashPoint(step);
    if (when === 'crash') crash();
    else if (when !== undefined) timeline.after(100, crash);
    return when !== undefined;
  };
  const never = new Promise<never>(() => {});
  const world: World = new World({
    timeline,
    seed: 1,
    nodes: ['n1', 'n2', 'n3'],
    conditions: { jitterMs: 2, syncMs: 2, lossFraction: 0, duplicateFraction: 0 },
    make: (host) =>
      protocol(
        host.id !== 'n1'
          ? host
          : {
              ...host,
              call: (to, name, ...rest) =>
                crashesAt({ does: 'call', name, to }) ? never : host.call(to, name, ...rest),
              disk: {
                ...host.disk,
                list: <T>(list: string): DurableList<T> => {
                  const durable = host.disk.list<T>(list);
                  return {
                    items: durable.items,
                    truncate: (length) => durable.truncate(length),
                    push: (...items: readonly T[]) => {
                      if (!crashesAt({ does: 'write', list })) durable.push(...items);
                    },
                  };
                },
              },
            },
      ),
  });
  return runSimulation(timeline, async () => {
    for (const machine of world.machines.values()) machine.start();
    await time.sleep(50);
    world.ask('n1', 'transact', 'x', [1, null]).catch(() => {});
    const preparedAt: number[] = [];
    const inDoubtMs = [0, 0];
    const decisions = ['unknown', 'unknown'];
    for (let elapsedMs = 0; elapsedMs < 2 * DOWN_MS; elapsedMs += POLL_MS) {
      await time.sleep(POLL_MS);
      for (const [i, node] of ['n2', 'n3'].entries()) {
        const [state] = (await world.ask(node, 'outcome', 'x', undefined)) as [string];
        decisions[i] = state;
        if (state === 'prepared') inDoubtMs[i] = Math.round(timeline.now - (preparedAt[i] ??= timeline.now));
      }
    }
    return { inDoubtMs, decisions };
  });
}
