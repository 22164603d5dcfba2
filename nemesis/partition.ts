import type { Fault, Injection } from '../harness/fault.ts';
import { chooseShape, whyNoShape } from './shared/choose-shape.ts';
import { baseline, evidenceOfCut, evidenceOfLinks, probed } from './shared/evidence.ts';
import { nothing, once } from './shared/heal.ts';
import type { ShapeName } from './shared/shapes.ts';

const variants: readonly ShapeName[] = [
  'halves',
  'one',
  'majority',
  'majorities-ring',
  'bridge',
  'leader',
  'one-way',
  'clients',
];

/**
 * Prevents nodes from reaching each other or their clients. Messages on a cut link are dropped silently, so the sender
 * gets no error.
 */
const partition: Fault = {
  name: 'partition',
  about: 'partitions the network between nodes, or between nodes and clients, in one of several shapes',
  confirmedBy: 'test messages are sent over the cut links and over some intact ones',
  needs: ['cut'],
  variants,
  namedVariants: ['link'],
  whySkipped: whyNoShape,
  async inject(context, variant): Promise<Injection> {
    const shape = await chooseShape(context, variant);
    if ('none' in shape) return nothing(shape.none);
    const before = await baseline(context, shape.cut);
    if (before.passing.length === 0 && before.failed === undefined)
      return nothing('the links to cut are already down');
    const restore = await context.cut(shape.cut);
    return {
      what: shape.what,
      nodes: shape.hit,
      link: shape.link,
      disables: { cuts: shape.cut },
      evidence: await probed(() => evidenceOfCut(context, shape.cut, before)),
      heal: once(async () => {
        await restore();
        return probed(() => evidenceOfLinks(context, before.passing));
      }),
    };
  },
};

export default partition;
