import type {
  ClientControl,
  EventKind,
  Evidence,
  FaultContext,
  ScenarioContext,
} from '../../harness/fault.ts';
import {
  correctClock,
  CLIENTS,
  type ClockName,
  type Skew,
  type Capability,
  type DiskFault,
  type DiskOperation,
  type Reaction,
  type Link,
  type Node,
  type NodeState,
} from '../../harness/runtime.ts';
import type { MemberRole } from '../../harness/system.ts';
import { evidenceOfSkew, readClocks } from './clock-evidence.ts';
import { diskOf } from './disk-fault.ts';
import { confirmed, evidenceOfState, indeterminate, messageOf } from './evidence.ts';
import { forEachNode } from './for-each-node.ts';
import { drawLateMessages, type LateKinds } from './late-messages.ts';
import { losePower, type PowerLoss } from './power-loss.ts';
import { allLinks } from './shapes.ts';
import { leaderAmong } from './targets.ts';

/**
 * The cluster as a scenario sees it. Every effect lasts until the scenario undoes it, or ends. See
 * {@link scenario}.
 */
export interface ScenarioCluster
  extends
    Pick<FaultContext, 'nodes' | 'random' | 'time'>,
    Pick<ScenarioContext, 'hasElections' | 'successorMs' | 'tolerated'> {
  /** Whether a majority must stay up and connected. */
  readonly keepsMajority: boolean;
  /** Steers client traffic. Undone when the scenario ends. */
  readonly clients: ClientControl;
  /**
   * Suspend the processes of these nodes within about a millisecond. Messages to them wait in their sockets.
   */
  pause(...nodes: readonly Node[]): Promise<void>;
  resume(...nodes: readonly Node[]): Promise<void>;
  /** Where `disk` is {@link tolerated}, a share of the kills are power failures, and some nodes crash again while they restart. */
  kill(...nodes: readonly Node[]): Promise<void>;
  /** Kill a node in this way, by default by a power failure of a random kind. `disk` must be {@link tolerated}. */
  crash(node: Node, how?: Crash): Promise<void>;
  /**
   * Let the disk of a node fail or be full until `ms` after the first call that fails, and resolve then. Its program may exit meanwhile, so kill and restart
   * it afterwards. `disk` must be {@link tolerated}.
   */
  failDisk(node: Node, ms: number): Promise<void>;
  /** The same for reads, and for a killed node, which is started meanwhile: most programs read only while they recover. */
  failRecovery(node: Node, ms: number): Promise<void>;
  /**
   * Let the syncs of these nodes hang for `ms`, and wait that long. Nodes of the kit that are killed right afterwards lose all that they have
   * written meanwhile. Does nothing unless pauses are {@link tolerated}.
   */
  stallSyncs(nodes: readonly Node[], ms: number): Promise<void>;
  /** Kill a node after `ms`. On the kit, what it sends to these `peers` until then is still in its buffers, and is lost. */
  killWhileSending(node: Node, peers: readonly Node[], ms: number): Promise<void>;
  /** Start killed nodes and wait until they are ready. If that takes 10 s, the scenario's cuts and holds end: a node may need them. */
  restart(...nodes: readonly Node[]): Promise<void>;
  /** Drop everything sent over these links. */
  cut(links: readonly Link[]): Promise<Undo>;
  /** Hold back data on these links while acknowledgements pass. Undoing delivers all of it, in order. */
  hold(links: readonly Link[]): Promise<Undo>;
  /**
   * Let many messages of some random kinds arrive late, and after newer ones, until the next call, or until the result is called. Does nothing
   * if a majority must stay connected, or unless cuts and holds are {@link tolerated}.
   */
  delayMessages(which?: LateKinds): () => void;
  /** Delay everything on these links by `ms` milliseconds. */
  delay(links: readonly Link[], ms: number): Promise<Undo>;
  /**
   * Ask node `at` to remove `node` from the cluster, which it may refuse. Never rejects. Removed nodes rejoin
   * when the scenario ends. Needs the system feature `membership`.
   */
  removeMember(node: Node, at: Node): Promise<void>;
  /**
   * Let a node rejoin that {@link removeMember} has removed, or give a learner its vote. The node may be killed and started meanwhile.
   * Never rejects: what fails is tried again when the scenario ends.
   */
  returnMember(node: Node, as: MemberRole): Promise<void>;
  /** Let a clock of these nodes jump, or run at another speed. */
  skewClock(clock: ClockName, skew: Skew, ...nodes: readonly Node[]): Promise<Undo>;
  /** For each link, whether a message sent now arrives. Takes about 100 ms if one does not. */
  probe(links: readonly Link[]): Promise<readonly boolean[]>;
  sleep(ms: number): Promise<void>;
  /** See {@link ScenarioContext.next}. */
  next(kind: EventKind, ms: number, at?: Reaction): Promise<Node | undefined>;
  /** Let every idle client invoke an operation now. */
  burst(): void;
  /** Call `look` until it returns a value. Aborts the scenario after `withinMs` milliseconds. */
  until<T>(what: string, look: () => T | undefined | Promise<T | undefined>, withinMs: number): Promise<T>;
  /** Wait until one of these nodes leads (default: any node). Paused and dead nodes are not asked. */
  leader(among?: readonly Node[], withinMs?: number): Promise<Node>;
  /** Wait until `count` more writes have been acknowledged. */
  writes(count: number, withinMs?: number): Promise<void>;
}

export type Undo = () => Promise<void>;

/**
 * A condition that the scenario waited for did not occur, or the time for faults was over. The scenario
 * counts as skipped, not as failed.
 */
export class ScenarioAborted extends Error {
  override readonly name = 'ScenarioAborted';
}

const timeIsOver = (): Error => new ScenarioAborted('the time for faults was over');

/** For `catch`: go on if a condition has not occurred in time. */
export function orGiveUp(error: unknown): undefined {
  if (!(error instanceof ScenarioAborted)) throw error;
}

/** The links from one node to each of the others. */
export function linksFrom(from: Node, to: readonly Node[]): readonly Link[] {
  return to.filter((node) => node !== from).map((node) => ({ from: from.name, to: node.name }));
}

/** The links to one node from each of the others. */
export function linksTo(to: Node, from: readonly Node[]): readonly Link[] {
  return from.filter((node) => node !== to).map((node) => ({ from: node.name, to: to.name }));
}

/** All links between two groups of nodes, in both directions. */
export function linksBetween(these: readonly Node[], those: readonly Node[]): readonly Link[] {
  return these.flatMap((node) => [...linksFrom(node, those), ...linksTo(node, those)]);
}

/** If elections are known to be faster, waiting longer is pointless: there may be no electable node. */
const electionTimeoutMs = ({ maxElectionMs, electionsMs }: ScenarioContext): number =>
  electionsMs.length === 0
    ? maxElectionMs
    : Math.min(maxElectionMs, Math.max(1500, 4 * Math.max(...electionsMs)));
const WRITES_MS = 3000;
const BLOCKED_RESTART_MS = 10_000;
const POLL_MS = 15;
/** Each injection draws the share of its kills that are power failures. After a plain kill, a node reads data that is not yet durable. */
const POWER_SHARES = [0.3, 0.6, 0.6, 1] as const;
/** This share of the restarts is interrupted by another crash, at a write of the recovery or after about `ms`. */
const SECOND_CRASH = { share: 0.2, ms: 10 } as const;
const POWER_LOSSES = ['power-failure', 'power-failure', 'torn-writes', 'lost-names'] as const;
/** A log of short records needs a new block only every few seconds. */
const FAILED_CALL_MS = 2500;
const FAILED_READ_MS = 200;
/** The shares of reads that fail. With a small one, a late read of the recovery fails first. */
const FAILING_READS = [0.1, 0.3, 0.5] as const;

type Crash = 'kill' | PowerLoss;

/**
 * Open a {@link ScenarioCluster}. `undoAll` reverts everything still in effect and returns what could not be
 * reverted; it may be called again for those.
 */
export async function openScenarioCluster(context: FaultContext, needs: readonly Capability[]) {
  const { nodes, time, signal, random, network, scenario } = context;
  const { delays, tolerated } = scenario;
  const pending = new Map<object, Undo>();
  const unblocks: Undo[] = [];
  const down = new Set<Node>();
  const affected = new Set<string>();
  const effects: string[] = [];
  const unconfirmed: string[] = [];
  const probes: Promise<void>[] = [];
  let wasTooShort = false;
  const removed = new Map<Node, Promise<void>>();

  // Start the shaper now, so that the first step that uses it is not late.
  if (needs.includes('shape')) await (await context.shape(allLinks(nodes.map(({ name }) => name))))();

  const act = async (
    what: string,
    on: readonly Node[],
    does: (node: Node) => Promise<void>,
  ): Promise<void> => {
    if (on.length === 0) return;
    const refused = await forEachNode(on, does);
    if (refused.length > 0) throw new Error(`could not ${what} ${refused.join('; ')}`);
  };
  const note = (what: string, on: readonly { readonly name: string }[], actsAs?: string): void => {
    const names = on.map(({ name }) => name);
    context.note(`${what} ${names.join(' ')}`, [...new Set(names)], { actsAs });
  };
  const mark = (on: readonly Node[]): void => on.forEach(({ name }) => affected.add(name));

  /** Pause or kill nodes, and confirm it with the operating system. `back` reverts it. */
  const takeDown = async (
    verb: string,
    on: readonly Node[],
    state: NodeState,
    does: (node: Node) => Promise<void>,
    back: (node: Node) => Promise<void>,
  ): Promise<void> => {
    if (on.length === 0) return;
    for (const node of on) {
      down.add(node);
      pending.set(node, async () => {
        await back(node);
        down.delete(node);
      });
    }
    mark(on);
    await act(verb, on, does);
    note(verb, on, verb);
    const evidence = await evidenceOfState(time, on, state);
    if (evidence.outcome === 'confirmed') effects.push(...on.map(({ name }) => `${name} ${state}`));
    else unconfirmed.push(evidence.reason);
  };
  const bringBack = async (verb: string, on: readonly Node[]): Promise<void> => {
    const some = on.filter((node) => down.has(node));
    await act(verb, some, async (node) => {
      await pending.get(node)?.();
      pending.delete(node);
    });
    if (some.length > 0) note(verb, some, verb);
  };

  const crashes = tolerated.has('disk') ? random.fork('crashes') : undefined;
  const powerShare = crashes?.pick(POWER_SHARES) ?? 0;
  const drawCrash = (): Crash =>
    crashes && crashes.fraction() < powerShare ? crashes.pick(POWER_LOSSES) : 'kill';
  const crash = (node: Node, how: Crash): Promise<void> =>
    how === 'kill' ? node.kill() : losePower(node, how, random);
  const kill = (on: readonly Node[], how: Crash): Promise<void> =>
    takeDown(how, on, 'dead', (node) => crash(node, how), restart);

  const restart = async (node: Node): Promise<void> => {
    if (crashes && crashes.fraction() < SECOND_CRASH.share && !signal.aborted) {
      await node.start();
      note('start', [node]);
      await scenario.next('any', SECOND_CRASH.ms, 'write');
      const how = drawCrash();
      await crash(node, how);
      note(how, [node], how);
    }
    // A link that cannot be unblocked stays pending, and `undoAll` reports it.
    const timer = time.after(BLOCKED_RESTART_MS, () => void Promise.allSettled(unblocks.map((one) => one())));
    await context.restart(node).finally(() => timer.cancel());
  };

  /** Block links until undone. Meanwhile a probe checks that nothing arrives. */
  const block = async (verb: string, links: readonly Link[], does: () => Promise<Undo>): Promise<Undo> => {
    if (links.length === 0) return async () => {};
    const undo = await does();
    const names = links.map(({ from, to }) => `${from}→${to}`).join(' ');
    const ends = [...new Set(links.flatMap(({ from, to }) => [from, to]))].filter((end) => end !== CLIENTS);
    const key = {};
    let unblocked = false;
    const unblock = async (): Promise<void> => {
      if (!pending.has(key)) return;
      unblocked = true;
      await undo();
      pending.delete(key);
      context.note(`let ${names} pass`, ends);
    };
    pending.set(key, unblock);
    unblocks.push(unblock);
    context.note(`${verb} ${names}`, ends, { actsAs: verb === 'cut' ? 'partition' : 'slow' });
    probes.push(
      network.probe(links).then(
        (arrives) => {
          // The link was unblocked during the probe, which says nothing then.
          if (unblocked) return void (wasTooShort = true);
          if (arrives.includes(true)) unconfirmed.push(`${names} still let something through`);
          else effects.push(`${names} blocked`);
        },
        (error: unknown) => void unconfirmed.push(`the probe failed: ${messageOf(error)}`),
      ),
    );
    return unblock;
  };

  /** Undo a client setting when the scenario ends, unless the scenario has done it itself. */
  const registered = (undo: () => void): (() => void) => {
    const key = {};
    const end = (): void => {
      undo();
      pending.delete(key);
    };
    pending.set(key, async () => end());
    return end;
  };

  const sleep = async (ms: number): Promise<void> => {
    await time.sleep(ms, signal).catch(() => {
      throw timeIsOver();
    });
  };
  const until: ScenarioCluster['until'] = async (what, look, withinMs) => {
    for (const end = time.now() + withinMs * 1e6; ; await sleep(POLL_MS)) {
      const found = await look();
      if (found !== undefined) return found;
      if (time.now() >= end) throw new ScenarioAborted(`${what} did not happen in ${withinMs} ms`);
    }
  };

  const failDisk = async (
    node: Node,
    operation: DiskOperation,
    trouble: DiskFault,
    ms: number,
  ): Promise<void> => {
    const disk = diskOf(node);
    await disk.setFault(operation, trouble);
    if (operation === 'allocate') note('disk-full', [node], 'disk-full');
    else note(`disk-error in ${operation}s of`, [node], 'disk-error');
    try {
      if (operation === 'read') {
        await node.start();
        note('start', [node]);
      }
      const hasFailed = async () => (await disk.faultHits(operation)) > 0 || undefined;
      const withinMs = operation === 'read' ? FAILED_READ_MS : FAILED_CALL_MS;
      if (await until('a failed call', hasFailed, withinMs).catch(orGiveUp)) await sleep(ms);
    } finally {
      await disk.setFault(operation, {});
      note('repair the disk of', [node]);
    }
  };

  const { clients } = context;
  const cluster: ScenarioCluster = {
    nodes: nodes.filter(({ name }) => !context.impaired.has(name)),
    random,
    time,
    successorMs: scenario.successorMs,
    tolerated,
    hasElections: scenario.hasElections,
    keepsMajority: context.quorum === 'never',
    clients: {
      pause: (on) => registered(clients.pause(on)),
      readOnly: (on) => registered(clients.readOnly(on)),
      redirect: (on) => registered(clients.redirect(on)),
      limitRate: (perSecond) => registered(clients.limitRate(perSecond)),
      fullSpeed: () => registered(clients.fullSpeed()),
      allowBlockedWrites: () => registered(clients.allowBlockedWrites()),
    },
    pause: (...on) =>
      takeDown(
        'pause',
        on,
        'paused',
        (node) => node.pause(),
        (node) => node.resume(),
      ),
    resume: (...on) => bringBack('resume', on),
    kill: (...on) => kill(on, drawCrash()),
    crash: (node, how = random.pick(POWER_LOSSES)) => kill([node], how),
    failDisk: (node, ms) => {
      const [operation, trouble] = random.pick([
        ['allocate', { error: 'ENOSPC', freePages: random.pick([0, 0, 0, 1]) }],
        [random.pick(['write', 'sync', 'sync'] as const), { error: 'EIO', share: 0.5 }],
      ] as const);
      return failDisk(node, operation, trouble, ms);
    },
    failRecovery: (node, ms) =>
      failDisk(node, 'read', { error: 'EIO', share: random.pick(FAILING_READS) }, ms),
    killWhileSending: async (node, peers, ms) => {
      if (node.mute && peers.length > 0) {
        node.mute(peers.map(({ name }) => name));
        note(`lose the last messages of ${node.name} to`, peers);
        await time.sleep(ms);
      }
      await cluster.kill(node);
    },
    stallSyncs: async (on, ms) => {
      if (on.length === 0 || !tolerated.has('pause')) return;
      for (const { name } of on) delays?.stallSyncs(name, ms + 1);
      note(`let syncs hang for ${Math.round(ms)} ms on`, on, 'slow-disk');
      // A sync cannot be hurried. If the time for faults is over, the scenario waits for it before it ends.
      const ended = time.sleep(ms);
      pending.set(ended, () => ended);
      await sleep(ms);
      pending.delete(ended);
    },
    restart: (...on) => bringBack('restart', on),
    cut: (links) => {
      const ends = nodes.filter(({ name }) => links.every(({ from, to }) => from === name || to === name));
      // Like a partition, cutting one node off from several others affects that node. Cutting one link
      // affects neither end.
      if (ends.length === 1) mark(ends);
      return block('cut', links, () => context.cut(links));
    },
    hold: (links) =>
      block('hold', links, () => context.shape(links.map((link) => ({ ...link, hold: true })))),
    delayMessages: (which) => {
      if (!delays?.kinds.length || cluster.keepsMajority || !tolerated.has('cut') || !tolerated.has('shape'))
        return () => {};
      const { late, what, node } = drawLateMessages(
        delays.kinds,
        nodes.map(({ name }) => name),
        random,
        which,
      );
      delays.late = late;
      pending.set(delays, async () => void (delays.late = undefined));
      context.note(`delay ${what}`, node === undefined ? [] : [node], { actsAs: 'slow' });
      return () => void (delays.late = undefined);
    },
    delay: async (links, delayMs) => {
      const restore = await context.shape(links.map((link) => ({ ...link, delayMs })));
      const undo = async (): Promise<void> => {
        if (pending.has(undo)) await restore();
        pending.delete(undo);
      };
      pending.set(undo, undo);
      for (const { from } of links) affected.add(from);
      context.note(`delay all messages by ${delayMs} ms`, [...new Set(links.map(({ from }) => from))], {
        actsAs: 'slow',
      });
      return undo;
    },
    removeMember: (node, at) => {
      const { members } = context.features;
      if (members === undefined) throw new Error('this system does not support membership changes');
      const asked = members.remove(node, at).catch(() => {});
      removed.set(
        node,
        Promise.all([removed.get(node), asked]).then(() => {}),
      );
      mark([node]);
      context.note(`ask ${at.name} to remove ${node.name}`, [at.name, node.name], { actsAs: 'membership' });
      return asked;
    },
    returnMember: (node, as) => {
      const { members } = context.features;
      if (members === undefined) throw new Error('this system does not support membership changes');
      const rejoin = async (asked?: Promise<void>): Promise<void> => {
        await asked;
        const others = nodes.filter((other) => other !== node);
        const [at, listed] = await Promise.any(
          others.map(async (one) => [one, await members.list(one)] as const),
        );
        // A member has a vote, or may get one at any moment. To join as a learner, it would be killed while the others need it.
        if (as === 'learner' && listed.some((member) => member.node === node.name)) return;
        await members.join(node, members.learners ? as : 'voter', context.note, at);
      };
      const joined = rejoin(removed.get(node)).catch(() => {});
      removed.set(node, joined);
      return joined;
    },
    skewClock: async (clock, skew, ...on) => {
      const undo = async (): Promise<void> => {
        await act('correct the clock of', on, async (node) => node.clock?.set(clock, correctClock));
        pending.delete(undo);
      };
      pending.set(undo, undo);
      mark(on);
      const before = await readClocks(on).catch(() => []);
      await act('skew the clock of', on, async (node) => {
        if (node.clock === undefined) throw new Error(`the clock of ${node.name} is out of reach`);
        await node.clock.set(clock, skew);
      });
      const { rate, jumpMs = 0 } = skew;
      note(
        rate
          ? `run the clock at ${rate.toFixed(2)} × normal speed on`
          : `let the ${clock} clock jump by ${jumpMs} ms on`,
        on,
        'clock',
      );
      const evidence = await evidenceOfSkew(time, on, { clock, skew, before });
      if (evidence.outcome === 'confirmed') effects.push(evidence.how);
      else unconfirmed.push(evidence.reason);
      return undo;
    },
    probe: (links) => network.probe(links),
    sleep,
    next: async (kind, ms, at) => {
      const name = await scenario.next(kind, ms, at);
      if (signal.aborted) throw timeIsOver();
      return cluster.nodes.find((node) => node.name === name);
    },
    burst: () => clients.fullSpeed()(),
    until,
    leader: async (among = cluster.nodes, withinMs = electionTimeoutMs(scenario)) => {
      const since = time.now();
      const found = await until(
        `an election of ${among.map(({ name }) => name).join(' or ')}`,
        async () => {
          const asked = among.filter((node) => !down.has(node));
          const one = await leaderAmong(context, asked);
          return 'none' in one ? undefined : one.node;
        },
        withinMs,
      );
      // Among all nodes there may have been a leader already, so only this case measures an election.
      if (among.length < nodes.length && withinMs > 0) scenario.electionsMs.push((time.now() - since) / 1e6);
      return found;
    },
    writes: async (count, withinMs = WRITES_MS) => {
      const enough = scenario.acknowledgedWrites() + count;
      const undo = clients.allowBlockedWrites();
      try {
        await until(
          `the acknowledgement of ${count} writes`,
          () => (scenario.acknowledgedWrites() >= enough ? true : undefined),
          withinMs,
        );
      } finally {
        undo();
      }
    },
  };

  return {
    cluster,
    affected,
    /** What the probes observed during the scenario. */
    evidence: (): Evidence => {
      if (unconfirmed.length > 0) return indeterminate(unconfirmed.slice(0, 3).join('; '));
      if (effects.length === 0 && (wasTooShort || signal.aborted))
        return { outcome: 'skipped', reason: 'it was over before a probe could see an effect' };
      if (effects.length === 0) return indeterminate('no probe saw an effect');
      const some = [...new Set(effects)].slice(0, 8);
      while (some.length > 1 && some.join(', ').length > 280) some.pop();
      return confirmed(`probed: ${some.join(', ')}`);
    },
    undoAll: async (): Promise<readonly string[]> => {
      const failures: string[] = [];
      for (const [key, undo] of [...pending].toReversed()) {
        try {
          await undo();
          pending.delete(key);
        } catch (error) {
          failures.push(messageOf(error));
        }
      }
      await Promise.all(probes);
      for (const [node, asked] of removed) {
        try {
          await asked;
          await context.features.members?.join(node, 'voter', context.note);
          removed.delete(node);
        } catch (error) {
          failures.push(messageOf(error));
        }
      }
      return failures;
    },
  };
}
