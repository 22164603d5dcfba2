import type { Evidence, Fault, FaultContext, Injection } from '../harness/fault.ts';
import type { Link } from '../harness/runtime.ts';
import { chooseShape, whyNoShape } from './shared/choose-shape.ts';
import { baseline, confirmed, evidenceOfLinks, indeterminate, probed } from './shared/evidence.ts';
import { nothing, once } from './shared/heal.ts';
import { repeat } from './shared/repeat.ts';
import type { ShapeName } from './shared/shapes.ts';
import { RARE } from './shared/swarm-weights.ts';

/** The maximum number of times that the links are cut in one injection. Only very long faults reach this limit. */
const cuts = 2000;
/**
 * The maximum number of times that the links are probed. Probing stops once each link has been seen both down and up.
 */
const looks = 60;

const variants: readonly ShapeName[] = ['one', 'leader', 'halves', 'bridge', 'one-way'];

/**
 * Takes links down and up several times per second, like a bad cable. Each outage is too short for all nodes to notice
 * it, and the next outage begins before the nodes can catch up.
 */
const flaky: Fault = {
  name: 'flaky',
  about: 'cuts and restores links between nodes a few times per second',
  confirmedBy: 'repeated probes find the links open at some times and blocked at others',
  needs: ['cut'],
  swarmWeight: RARE,
  variants,
  namedVariants: ['link'],
  whySkipped: whyNoShape,
  async inject(context, variant): Promise<Injection> {
    const pace = context.random.fork('pace');
    const [downMs, upMs] = [150 + pace.below(500), 50 + pace.below(500)];
    const shape = await chooseShape(context, variant);
    if ('none' in shape) return nothing(shape.none);
    const { passing, failed } = await baseline(context, shape.cut);
    if (passing.length === 0 && failed === undefined) return nothing('the links to cut are already down');
    let heal = await context.cut(shape.cut);
    const loop = repeat(context, cuts, async (pause) => {
      await pause(downMs);
      await heal();
      await pause(upMs);
      heal = await context.cut(shape.cut);
    });
    return {
      what: `${shape.what}, down for ${downMs} ms and up for ${upMs} ms`,
      nodes: shape.hit,
      link: shape.link,
      disables: { cuts: shape.cut, intermittent: true },
      evidence: await probed(() => evidenceOfFlaps(context, passing)),
      heal: once(async () => {
        await loop.stop();
        await heal();
        return await probed(() => evidenceOfLinks(context, passing));
      }),
    };
  },
};

export default flaky;

/** Probes the links repeatedly until each has been seen both blocked and open. */
async function evidenceOfFlaps(
  { network, time, random }: FaultContext,
  links: readonly Link[],
): Promise<Evidence> {
  if (links.length === 0) return indeterminate('none of its links carried messages before the fault');
  const moments = random.fork('looks');
  const seen = links.map(() => ({ open: 0, blocked: 0 }));
  for (let look = 0; look < looks; look++) {
    for (const [i, open] of (await network.probe(links)).entries())
      (seen[i] as { open: number; blocked: number })[open ? 'open' : 'blocked']++;
    if (seen.every(({ open, blocked }) => open > 0 && blocked > 0))
      return confirmed(
        `probes found ${links.length === 1 ? 'its link' : `${links.length} links`} alternately open and blocked`,
      );
    await time.sleep(10 + moments.below(60));
  }
  const [link, counts] = [...links.entries()]
    .map(([i, one]) => [one, seen[i] as { open: number; blocked: number }] as const)
    .find(([, { open, blocked }]) => open === 0 || blocked === 0) as [
    Link,
    { open: number; blocked: number },
  ];
  return indeterminate(
    `${link.from}→${link.to} was seen open ${counts.open} times and blocked ${counts.blocked} times`,
  );
}
