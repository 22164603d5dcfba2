import type { Fault, Injection } from '../harness/fault.ts';
import { logUniform } from '../harness/random.ts';
import { CLIENTS, type Link } from '../harness/runtime.ts';
import { confirmed, indeterminate, probed } from './shared/evidence.ts';
import { nothing, once } from './shared/heal.ts';
import { chooseLinks, endsOf, nodesOn, repliesTo } from './shared/link-targets.ts';
import { BEYOND_TIMEOUTS_MS } from './shared/timeouts.ts';

/** Before the stall, each reply is delayed by a time in this range, in milliseconds. */
const DELAY_MS = [60, 200] as const;
/** How long the replies are delayed before the stall begins, in milliseconds. */
const LEAD_MS = 1000;
/** How long the probe keeps a connection busy, in milliseconds. */
const TALK_MS = 100;

/**
 * Holds back the requests or the replies on a link, and delivers all of them when the fault ends. No connection breaks,
 * so it is the caller's timeouts that end its transactions, and the server may execute a request long after the caller
 * has given up.
 *
 * Most connections are idle at any moment, so a sudden stall would stop only the first message of each conversation,
 * such as `BEGIN`. The replies are therefore delayed at first. The conversations then overlap, and the stall catches
 * each of them at a different step.
 */
const stall: Fault = {
  name: 'stall',
  about:
    'freezes the connections of a link in mid-conversation for more than 10 s, and then delivers everything',
  confirmedBy: 'a test connection over the link delivers nothing during the fault, and works afterward',
  needs: ['shape', 'connections'],
  variants: ['link'],
  namedVariants: [CLIENTS],
  forApplications: true,
  minDurationMs: BEYOND_TIMEOUTS_MS,
  async inject(context, variant): Promise<Injection> {
    const { network, time } = context;
    const random = context.random.fork('how');
    const targets = await chooseLinks(context, variant, true);
    if ('none' in targets) return nothing(targets.none);
    const { calls } = targets;
    const replies = repliesTo(calls);
    // Nothing is changed on the clients' machine, so their requests cannot be held.
    const holdsRequests = random.fraction() < 0.5 && calls.every(({ from }) => from !== CLIENTS);
    const held = holdsRequests ? calls : replies;
    const delayMs = logUniform(...DELAY_MS, random);
    const speedUp = await context.shape(replies.map((link) => ({ ...link, delayMs })));
    await time.sleep(LEAD_MS);
    const deliver = await context.shape(held.map((link) => ({ ...link, hold: true })));
    const link = held[0] as Link;
    const expectConnection = (wanted: 'held' | 'silent', seen: string) =>
      probed(async () =>
        (await network.holdConnection?.(link, TALK_MS)) === wanted
          ? confirmed(`${link.from}→${link.to} ${seen}`)
          : indeterminate(`a test connection did not show that ${link.from}→${link.to} ${seen}`),
      );
    return {
      what: `the ${holdsRequests ? 'requests' : 'replies'} from ${endsOf(held, 'from')} to ${endsOf(held, 'to')} are held back`,
      nodes: nodesOn(context, held),
      link: calls[0],
      disables: {},
      evidence: await expectConnection('silent', 'delivers no data'),
      heal: once(async () => {
        await deliver();
        await speedUp();
        return await expectConnection('held', 'carries data again');
      }),
    };
  },
};

export default stall;
