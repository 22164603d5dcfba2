import { CLIENTS, type Link, type Node } from '../../../harness/runtime.ts';
import { drawLateMessages, type LateKinds } from '../late-messages.ts';
import { percent } from '../link-measurement.ts';
import type { ScenarioCluster, Undo } from '../scenario-cluster.ts';
import { untilRejoined } from './quorums.ts';
import { markAffected, type ScenarioState } from './state.ts';
import { sleep } from './waiting.ts';

/** A kind of message is rare if it is sent at most this many times per second, on average. */
const RARE_PER_SECOND = 4;
/** The probability that a rare message is chosen. Otherwise, the first message of an exchange would always be the one. */
const RARE_CHANCE = 0.5;

type LinkSteps = Pick<
  ScenarioCluster,
  'cut' | 'hold' | 'loseReplies' | 'delay' | 'delayMessages' | 'delayRareMessage' | 'probe'
>;

/** Returns the steps that block or delay messages between nodes. */
export function linkSteps(state: ScenarioState): LinkSteps {
  const { context } = state;
  const blockWhenSafe: typeof block = (...args) =>
    untilRejoined(state)?.then(() => block(...args)) ?? block(...args);
  return {
    cut(links) {
      const ends = context.nodes.filter(({ name }) =>
        links.every(({ from, to }) => from === name || to === name),
      );
      // As with a partition, a node counts as affected if it is cut off from several other nodes. If only one link is
      // cut, neither of its two nodes counts as affected.
      if (ends.length === 1) markAffected(state, ends);
      return blockWhenSafe(state, 'cut', links, (some) => context.cut(some));
    },
    hold: (links) =>
      blockWhenSafe(state, 'hold', links, (some) =>
        context.shape(some.map((link) => ({ ...link, hold: true }))),
      ),
    loseReplies: (links, share) => loseReplies(state, links, share),
    delay: (links, ms) => delay(state, links, ms),
    delayMessages: (which) => delayMessages(state, which),
    delayRareMessage: (ms, withinMs) => delayRareMessage(state, ms, withinMs),
    probe: (links) => context.network.probe(links),
  };
}

/** Blocks the links until the returned function is called. Meanwhile, a probe checks that nothing gets through. */
async function block(
  state: ScenarioState,
  verb: 'cut' | 'hold',
  links: readonly Link[],
  apply: (links: readonly Link[]) => Promise<Undo>,
): Promise<Undo> {
  const { context, effects, observations, unblocks } = state;
  if (links.length === 0) return async () => {};
  const undo = await apply(links);
  const names = links.map(({ from, to }) => `${from}→${to}`).join(' ');
  const ends = [...new Set(links.flatMap(({ from, to }) => [from, to]))].filter((end) => end !== CLIENTS);
  let isUnblocked = false;
  const unblock = async (): Promise<void> => {
    if (!effects.has(unblock)) return;
    isUnblocked = true;
    await undo();
    effects.delete(unblock);
    state.returns.count++;
    context.note(`unblock ${names}`, ends);
  };
  effects.set(unblock, unblock, {
    how: 'blocked',
    links,
    applyTo: (some) => block(state, verb, some, apply),
  });
  unblocks.push(unblock);
  context.note(`${verb} ${names}`, ends, { actsAs: verb === 'cut' ? 'partition' : 'slow' });
  observations.inBackground(context.network.probe(links), (arrives) => {
    if (isUnblocked) observations.cameTooLate();
    else if (arrives.includes(true)) observations.missed(`${names} still let messages through`);
    else observations.saw(`${names} blocked`);
  });
  return unblock;
}

async function loseReplies(
  { context, effects, observations }: ScenarioState,
  links: readonly Link[],
  lostReplies: number,
): Promise<Undo> {
  const countLost = async (): Promise<number> => (await context.network.countLostReplies?.(links)) ?? 0;
  const before = await countLost();
  const restore = await context.shape(links.map((link) => ({ ...link, lostReplies })));
  const senders = [...new Set(links.map(({ from }) => from))];
  const replies = `replies from ${senders.join(' ')}`;
  const undo = async (): Promise<void> => {
    if (!effects.has(undo)) return;
    await restore();
    effects.delete(undo);
    context.note(`deliver all ${replies}`, senders);
    if ((await countLost()) > before) observations.saw(`${replies} lost`);
  };
  effects.set(undo, undo);
  context.note(`lose ${percent(lostReplies)} of the ${replies}`, senders, { actsAs: 'lost-reply' });
  return undo;
}

async function delay(state: ScenarioState, links: readonly Link[], delayMs: number): Promise<Undo> {
  const { context, effects, affected } = state;
  const restore = await context.shape(links.map((link) => ({ ...link, delayMs })));
  const undo = async (): Promise<void> => {
    if (!effects.has(undo)) return;
    await restore();
    state.slowUntil = Math.max(state.slowUntil ?? 0, context.time.now() + delayMs * 1e6);
    effects.delete(undo);
  };
  effects.set(undo, undo, { how: 'slow', links, applyTo: (some) => delay(state, some, delayMs) });
  const senders = [...new Set(links.map(({ from }) => from))];
  for (const sender of senders) affected.add(sender);
  context.note(`delay all messages by ${delayMs} ms`, senders, { actsAs: 'slow' });
  return undo;
}

function delayMessages({ context, effects }: ScenarioState, which: LateKinds | undefined): () => void {
  const { delays, tolerated } = context.scenario;
  if (!delays?.kinds.length || context.quorum === 'never' || !tolerated.has('cut') || !tolerated.has('shape'))
    return () => {};
  const names = context.nodes.map(({ name }) => name);
  const { late, what, node } = drawLateMessages(delays.kinds, names, context.random, which);
  const end = (): void => void (delays.late = undefined);
  delays.late = late;
  effects.set(delays, async () => end());
  context.note(`delay ${what}`, node === undefined ? [] : [node], { actsAs: 'slow' });
  return end;
}

async function delayRareMessage(
  state: ScenarioState,
  ms: number,
  withinMs: number,
): Promise<Node | undefined> {
  const { context, healthy } = state;
  const { delays } = context.scenario;
  if (delays === undefined) return undefined;
  const chosen = Promise.withResolvers<{ kind: string; from: string; to: string }>();
  delays.late = (kind, from, to, weight) => {
    const perSecond = 1 / (weight * delays.kinds.length);
    if (perSecond > RARE_PER_SECOND || context.random.fraction() >= RARE_CHANCE) return 0;
    delays.late = undefined;
    chosen.resolve({ kind, from, to });
    return ms;
  };
  const message = await Promise.race([chosen.promise, sleep(state, withinMs)]).finally(
    () => (delays.late = undefined),
  );
  if (!message) return undefined;
  const { kind, from, to } = message;
  context.note(`delay “${kind}” from ${from} to ${to} by ${ms} ms`, [from, to], { actsAs: 'slow' });
  await sleep(state, ms);
  return healthy.find(({ name }) => name === from);
}
