import type { Evidence, Fault, Injection } from '../../harness/fault.ts';
import type { Random } from '../../harness/random.ts';
import type { Node, UnsyncedData } from '../../harness/runtime.ts';
import type { Time } from '../../harness/time.ts';
import { diskOf } from './disk-layers.ts';
import { confirmed, evidenceOfState, indeterminate, probed } from './evidence.ts';
import { forEachNode } from './for-each-node.ts';
import { nothing, once } from './heal.ts';
import { notePortsInUse } from './ports-in-use.ts';
import { drawSurvivors, type PowerLoss } from './power-loss.ts';
import { restartAll } from './restart-all.ts';
import { randomTargets, targetVariants } from './targets.ts';
import { ofDiskFault } from './swarm-weights.ts';

/**
 * Creates a fault that simulates a power failure. The processes die, and some or all of their unsynced data is lost.
 * After `kill -9`, by contrast, all data that was handed to the operating system survives.
 */
export function powerFault({
  loss,
  ...declared
}: Pick<Fault, 'name' | 'about' | 'swarmWeight'> & { readonly loss: PowerLoss }): Fault {
  return {
    swarmWeight: ofDiskFault,
    ...declared,
    confirmedBy: 'unsynced writes to a test file on the same disk are counted afterward',
    needs: ['disk', 'kill'],
    leaves: 'dead',
    variants: targetVariants,
    namedVariants: ['service'],
    async inject(context, variant): Promise<Injection> {
      const targets = await randomTargets(context, variant);
      if ('none' in targets) return nothing(targets.none);
      const { nodes } = targets;
      const names = nodes.map((node) => node.name);
      const { keep, writesBack } = drawSurvivors(loss, nodes, context.random.fork('keep'));
      const untilListening = await notePortsInUse(context, nodes);
      const written = new Map<Node, UnsyncedData>();
      const gone = { pages: 0, names: 0, syncs: 0 };
      let isTorn = false;
      const pace = drawPace(context.random.fork('syncs'));
      const refused = await forEachNode(nodes, async (node) => {
        const interrupted = await killDuringSync(node, pace, context.time);
        gone.syncs += interrupted;
        if (writesBack && (await diskOf(node).writeBack?.())) isTorn = true;
        // If the disk is full, the probe's file cannot be written, and the effect remains unconfirmed.
        await diskOf(node)
          .writeUnsynced()
          .then(
            (done) => written.set(node, done),
            () => {},
          );
        const { lost, undoneNames: unnamed } = await diskOf(node).crash(keep);
        gone.pages += lost;
        gone.names += unnamed;
      });
      return {
        what: `${names.join(' ')}${said(keep)}${isTorn ? ', with torn writes' : ''}`,
        nodes: names,
        evidence:
          refused.length > 0
            ? indeterminate(refused.join('; '))
            : await probed(async () => {
                const dead = await evidenceOfState(context.time, nodes, 'dead');
                return dead.outcome === 'confirmed' ? await evidenceOfLoss(nodes, written, keep, gone) : dead;
              }),
        heal: once(async () => {
          const evidence = await restartAll(context, nodes);
          await untilListening();
          return evidence;
        }),
      };
    },
  };
}

/**
 * How syncs are slowed down before a power failure. During the last `leadMs` milliseconds, each sync takes up to
 * `maxMs` milliseconds.
 */
interface SyncPace {
  readonly leadMs: number;
  readonly maxMs: number;
}

/**
 * Chooses at random how much syncs are slowed down before a power failure. Short and long delays serve different
 * purposes.
 *
 * With a short delay, the node keeps making progress, so the power failure can hit any one of a series of syncs. With a
 * long delay, the next sync is almost always still in progress when the power fails, even on a node that rarely syncs.
 * A buggy node also has time to acknowledge a write before that sync has finished.
 */
const drawPace = (random: Random): SyncPace => ({
  leadMs: 50 + random.below(250),
  maxMs: random.pick([40, 2000]),
});

/** Kills a node, in the middle of a sync if possible. Resolves with the number of syncs that the kill interrupted. */
async function killDuringSync(node: Node, { leadMs, maxMs }: SyncPace, time: Time): Promise<number> {
  const restore = await diskOf(node).slowSyncs?.(maxMs);
  if (restore === undefined) {
    await node.kill();
    return 0;
  }
  try {
    await time.sleep(leadMs);
    await node.kill();
  } catch (error) {
    await restore();
    throw error;
  }
  return await restore();
}

/** Describes the unsynced data that survives, as in `, with 50 % of the unsynced pages written`. */
function said({ pages, names }: UnsyncedData): string {
  if (names < 1)
    return `, which lose unsynced name changes${names > 0 ? ` except the first ${percent(names)}` : ''}`;
  return pages > 0 ? `, with ${percent(pages)} of the unsynced pages written` : '';
}

const percent = (share: number): string => `${Math.round(100 * share)} %`;

/**
 * Confirms a power failure by counting how much of the harness's test data survived. Before the failure, the harness
 * overwrote a synced file without syncing it again, and created a file name without syncing its directory.
 */
async function evidenceOfLoss(
  nodes: readonly Node[],
  written: ReadonlyMap<Node, UnsyncedData>,
  keep: UnsyncedData,
  gone: UnsyncedData & { readonly syncs: number },
): Promise<Evidence> {
  const looks = nodes.map(async (node) => {
    const put = written.get(node);
    if (put === undefined) return { text: `${node.name} could not write the test file`, fits: false };
    const found = await diskOf(node).countUnsynced();
    const naming = keep.names < 1 ? `, ${found.names} of ${put.names} names` : '';
    const some = found.pages > 0 && found.pages < put.pages;
    return {
      text: `${node.name} has ${found.pages} of ${put.pages} pages${naming}`,
      fits: (keep.pages === 0 ? found.pages === 0 : some) && (keep.names === 1 || found.names === 0),
    };
  });
  const saw = await Promise.all(looks);
  const wrong = saw.filter(({ fits }) => !fits);
  const all = [
    `${gone.pages} pages lost in total`,
    ...(keep.names < 1 ? [`${gone.names} name changes reverted`] : []),
    ...(gone.syncs > 0 ? [`${gone.syncs} ${gone.syncs === 1 ? 'sync' : 'syncs'} interrupted`] : []),
  ].join(', ');
  return wrong.length > 0
    ? indeterminate(`unsynced data: ${wrong.map(({ text }) => text).join('; ')}`)
    : confirmed(`unsynced data: ${saw.map(({ text }) => text).join('; ')}; ${all}`);
}
