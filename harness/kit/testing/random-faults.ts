import { seeded, type Random } from '../../random.ts';
import type { MakeNode, Messages } from '../kit.ts';
import { runSimulation } from '../../simulation/loop.ts';
import { timeOf } from '../../simulation/time.ts';
import { Timeline } from '../../simulation/timeline.ts';
import { World } from '../sim/world.ts';

export interface RandomFaults {
  readonly seed: number;
  /**
   * Creates a node's protocol instance each time the node starts. Tests can wrap the host here in order to observe the
   * node.
   */
  readonly make: MakeNode<Messages, Messages>;
  /** Whether writes are sent to the leader or to a random node. */
  readonly writeTo: 'leader' | 'anyone';
  /**
   * Chooses an administrative operation and its input. One such operation is sent along with every fourth write, to the
   * same node.
   */
  readonly adminOperation?: (
    random: Random,
    nodes: readonly string[],
  ) => readonly [f: string, input: unknown];
}

const NODES = ['n1', 'n2', 'n3', 'n4', 'n5'];
const SECONDS = 20;

/**
 * Runs five simulated nodes for 20 seconds, while writing to them and injecting crashes and partitions. The faults
 * usually hit the leader, either alone or together with one other node. This function is for tests that observe the
 * internal state of nodes.
 */
export async function injectRandomFaults({
  seed,
  make,
  writeTo,
  adminOperation,
}: RandomFaults): Promise<void> {
  const timeline = new Timeline();
  const time = timeOf(timeline);
  const random = seeded(seed).fork('faults');
  const world = new World({ timeline, seed, nodes: NODES, make });
  await runSimulation(timeline, async () => {
    for (const machine of world.machines.values()) machine.start();
    for (let value = 1; timeline.now < SECONDS * 1000; value++) {
      await time.sleep(20);
      const leader = [...world.machines.values()].find(({ status }) => status?.role === 'leader')?.id;
      const target = writeTo === 'leader' ? leader : random.pick(NODES);
      if (target !== undefined) {
        world.ask(target, 'write', 'x', value).catch(() => {});
        if (adminOperation && value % 4 === 0) {
          const [f, input] = adminOperation(random, NODES);
          world.ask(target, f, '', input).catch(() => {});
        }
      }
      if (value % 15 === 0)
        injectFault(random.below(3) > 0 && leader !== undefined ? leader : random.pick(NODES));
    }
  });

  function injectFault(victim: string): void {
    if (random.below(2) === 0) {
      world.machine(victim).kill();
      timeline.after(random.pick([1, 100, 400]), () => world.machine(victim).start());
      return;
    }
    const others = random.shuffle(NODES.filter((node) => node !== victim));
    const isolated = [victim, ...others.slice(0, random.below(2))];
    const links = NODES.filter((node) => !isolated.includes(node)).flatMap((node) =>
      isolated.flatMap((inside) => [
        { from: inside, to: node },
        { from: node, to: inside },
      ]),
    );
    world.setCuts(links);
    timeline.after(random.pick([100, 400, 1000]), () => world.setCuts([]));
  }
}
