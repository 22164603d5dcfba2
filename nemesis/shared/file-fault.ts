import { matchesGlob } from 'node:path';
import {
  LAST_NODE,
  type Evidence,
  type Fault,
  type FaultContext,
  type Injection,
} from '../../harness/fault.ts';
import type { Damage, Node } from '../../harness/runtime.ts';
import { diskOf } from './disk-layers.ts';
import { confirmed, indeterminate, probed } from './evidence.ts';
import { forEachNode } from './for-each-node.ts';
import { nothing, once } from './heal.ts';
import { restartAll } from './restart-all.ts';
import { randomTargets, targetVariants } from './targets.ts';
import { ofDiskFault } from './swarm-weights.ts';

/** The maximum length of a path in messages. */
const SHOWN = 24;

/**
 * Creates a fault that damages one file on each target node while the node is down, as a failing disk would. When the
 * node restarts, a program that verifies its data rejects the file or repairs it from other nodes, whereas other
 * programs may serve incorrect data.
 *
 * The candidate files are selected by globs relative to the data directory, which come from the system's `files` or
 * from `--option files=`. Healing restores the damaged parts that the node has not overwritten, and restarts the node.
 */
export function fileFault(
  about: Pick<Fault, 'name' | 'about'>,
  draw: (size: number, random: FaultContext['random']) => Damage,
): Fault {
  return {
    ...about,
    confirmedBy: 'the file is read again and compared with the original',
    needs: ['disk', 'kill'],
    swarmWeight: ofDiskFault,
    leaves: 'restarted',
    outsideFaultModel: true,
    variants: targetVariants,
    namedVariants: [LAST_NODE],
    async inject(context, variant): Promise<Injection> {
      const targets = await randomTargets(context, variant);
      if ('none' in targets) return nothing(targets.none);
      const { files: globs = ['**'] } = context.features;
      const chosen = new Map<Node, { readonly path: string; readonly size: number }>();
      for (const node of targets.nodes) {
        const random = context.random.fork(`file of ${node.name}`);
        const files = (await diskOf(node).files()).filter(({ path }) =>
          globs.some((glob) => matchesGlob(path, glob)),
        );
        if (files.length > 0) chosen.set(node, random.pick(files));
      }
      const nodes = [...chosen.keys()];
      if (nodes.length === 0) return nothing(`they have no non-empty files that match ${globs.join(' ')}`);
      const refused = await forEachNode(nodes, async (node) => {
        const { path, size } = chosen.get(node) as { path: string; size: number };
        context.note(`kill ${node.name}`, [node.name]);
        await node.kill();
        await diskOf(node).damage(path, draw(size, context.random.fork(`damage of ${node.name}`)));
      });
      const evidence =
        refused.length > 0 ? indeterminate(refused.join('; ')) : await probed(() => evidenceOf(nodes));
      // Do not wait for the node to become ready, because refusing to start with a damaged file is valid behavior.
      const stuck = await forEachNode(nodes, (node) => node.start());
      const names = nodes.map(({ name }) => name);
      return {
        what: names.join(' '),
        nodes: names,
        evidence: stuck.length > 0 ? indeterminate(stuck.join('; ')) : evidence,
        heal: once(async () => {
          const left = await forEachNode(nodes, async (node) => {
            context.note(`kill ${node.name}`, [node.name]);
            await node.kill();
            await diskOf(node).repair();
          });
          if (left.length > 0) throw new Error(`could not repair: ${left.join('; ')}`);
          return await restartAll(context, nodes);
        }),
      };
    },
  };
}

async function evidenceOf(nodes: readonly Node[]): Promise<Evidence> {
  const saw = await Promise.all(nodes.map(async (node) => ({ node, damaged: await diskOf(node).damaged() })));
  const whole = saw.filter(({ damaged }) => damaged.length === 0);
  if (whole.length > 0)
    return indeterminate(`the files of ${whole.map(({ node }) => node.name).join(' ')} are undamaged`);
  const said = saw.flatMap(({ node, damaged }) =>
    damaged.map(({ path, bytes }) => `${bytes} bytes of ${node.name}’s ${short(path)}`),
  );
  return confirmed(`damaged: ${said.join(', ')}`);
}

const short = (path: string): string => (path.length > SHOWN ? `…${path.slice(1 - SHOWN)}` : path);
