import { SkewedClock } from '../../harness/simulation/skewed-clock.ts';
import { seeded, type Random } from '../../harness/random.ts';
import {
  CLIENTS,
  type ClockName,
  type NodeClock,
  type Cluster,
  type Link,
  type DiskOperation,
  type DiskFault,
  type Network,
  type Node,
  type NodeDisk,
  type NodeGroup,
  type NodeLimits,
  type NodeState,
  type LinkMeasurement,
  type UnsyncedData,
  type PacketTrain,
  type ShapedLink,
  type Shaping,
} from '../../harness/runtime.ts';
import type { Time } from '../../harness/time.ts';
import { sameLink } from '../shared/shapes.ts';
import type { Testbed } from './testbed.ts';
import { memoryMembers } from './memory-members.ts';

/** Creates a simulated clock. When all tasks are asleep, it jumps to the time at which the first task wakes up. */
export function virtualTime(): Time {
  let now = 0;
  let sleepers: { readonly at: number; readonly wake: () => void }[] = [];
  let advancing = false;
  const advance = (): void => {
    advancing = sleepers.length > 0;
    const [first] = sleepers.toSorted((a, b) => a.at - b.at);
    if (first === undefined) return;
    sleepers = sleepers.filter((one) => one !== first);
    now = Math.max(now, first.at);
    first.wake();
    // Let the woken task run until it sleeps again before advancing the clock.
    setImmediate(advance);
  };
  return {
    now: () => now,
    sleep: (ms, signal) =>
      new Promise((resolve, reject) => {
        if (signal?.aborted) return reject(signal.reason as Error);
        const onAbort = (): void => {
          sleepers = sleepers.filter((other) => other !== sleeper);
          reject(signal?.reason as Error);
        };
        const sleeper = {
          at: now + ms * 1e6,
          wake: () => {
            signal?.removeEventListener('abort', onAbort);
            resolve();
          },
        };
        sleepers.push(sleeper);
        signal?.addEventListener('abort', onAbort, { once: true });
        if (!advancing) setImmediate(advance);
        advancing = true;
      }),
    after(ms, callback) {
      const controller = new AbortController();
      this.sleep(ms, controller.signal).then(callback, () => {});
      return { cancel: () => controller.abort() };
    },
  };
}

/** Defects that a testbed can simulate. They let us test that a fault never reports an effect that it did not have. */
export interface Defects {
  /** Whether attempts to cut or shape links have no effect. */
  readonly ignoresLinkFaults?: boolean;
  /** Whether attempts to kill or pause nodes have no effect. */
  readonly ignoresSignals?: boolean;
  /** Whether probing or measuring a link throws an error. */
  readonly failsProbes?: boolean;
  /** Whether attempts to skew clocks have no effect. */
  readonly ignoresClockSkew?: boolean;
  /** Whether resource limits and disk faults have no effect. */
  readonly ignoresLimits?: boolean;
  /** Whether requests to remove a member succeed without having any effect. */
  readonly ignoresRemovals?: boolean;
}

export interface MemoryTestbed extends Testbed {
  readonly nodes: MemoryNode[];
  /** Returns the links that are currently cut. */
  cuts(): readonly Link[];
}

/** Creates a simulated cluster that runs in memory, in virtual time. */
export function memoryTestbed(size: number, defects: Defects = {}): MemoryTestbed {
  const time = virtualTime();
  const nodes = Array.from({ length: size }, (_, i) => new MemoryNode(`n${i + 1}`, time, defects));
  const { cuts, ...network } = memoryNetwork(nodes, defects);
  const cluster: Cluster = {
    nodes,
    network,
    [Symbol.asyncDispose]: async () => {},
  };
  return {
    nodes,
    cuts,
    cluster,
    time,
    leaders: async () =>
      nodes.filter(({ current }) => current === 'running').map(({ name }) => ({ node: name })),
    members: memoryMembers(nodes, defects.ignoresRemovals === true),
    adminOperations: {
      compact: { atLeader: false, run: async (at) => `${at.name} has compacted its log` },
      'transfer-leadership': { atLeader: true, run: async (at) => `${at.name} is no longer the leader` },
    },
    // As soon as a failpoint is armed, the node behaves as if it had reached it.
    armFailpoint: async (node, failpoint) => {
      if (failpoint !== '') await node.kill();
    },
    restart: (node) => node.start(),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

class MemoryNode implements Node {
  readonly name: string;
  readonly inbox: string[] = [];
  current: NodeState = 'running';
  starts = 1;
  readonly clock: NodeClock;
  readonly limits: NodeLimits;
  readonly group: NodeGroup;
  readonly disk: NodeDisk;
  readonly #ignoresSignals: boolean;

  constructor(
    name: string,
    time: Time,
    { ignoresSignals = false, ignoresClockSkew = false, ignoresLimits = false }: Defects,
  ) {
    this.name = name;
    this.#ignoresSignals = ignoresSignals;
    this.clock = memoryClock(this, time, ignoresClockSkew);
    this.limits = memoryLimits(this, ignoresLimits);
    this.group = memoryGroup(this, time, ignoresLimits);
    this.disk = memoryDisk(time, ignoresLimits);
  }

  address(): string {
    return this.name;
  }

  async start(): Promise<void> {
    if (this.current !== 'dead') return;
    this.current = 'running';
    this.starts++;
  }

  async kill(): Promise<void> {
    if (!this.#ignoresSignals) this.current = 'dead';
  }

  async stop(): Promise<'ended' | 'killed'> {
    await this.kill();
    return 'ended';
  }

  async pause(): Promise<void> {
    if (this.current === 'dead') throw new Error('no such process');
    if (!this.#ignoresSignals) this.current = 'paused';
  }

  async resume(): Promise<void> {
    if (this.current === 'dead') throw new Error('no such process');
    this.current = 'running';
  }

  async state(): Promise<NodeState> {
    return this.current;
  }

  lastLines(): readonly string[] {
    return [];
  }
}

function memoryLimits(node: MemoryNode, ignoresLimits: boolean): NodeLimits {
  const limits = { files: 1024, memory: Infinity };
  const used = { files: 10, memory: 1e9 };
  return {
    tighten: async (what, spare) => {
      if (!ignoresLimits) limits[what] = used[what] + spare;
    },
    relax: async (what) => {
      limits[what] = what === 'files' ? 1024 : Infinity;
    },
    request: async (what, amount) =>
      node.current === 'dead'
        ? []
        : [
            {
              process: node.name,
              ...(used[what] + amount > limits[what] && { refused: what === 'files' ? 'EMFILE' : 'ENOMEM' }),
            },
          ],
    read: async (what) =>
      node.current === 'dead' ? [] : [{ process: node.name, limit: limits[what], used: used[what] }],
  };
}

function memoryGroup(node: MemoryNode, time: Time, ignoresLimits: boolean): NodeGroup {
  let quota: number | undefined;
  // The value of `node.starts` when the CPU limit was set. The limit applies only until the node is restarted.
  let limitedStart = node.starts;
  return {
    limitCpu: async (share) => {
      if (!ignoresLimits) quota = share;
      limitedStart = node.starts;
    },
    measureCpu: async (ms) => {
      await time.sleep(ms);
      if (limitedStart !== node.starts) quota = undefined;
      return quota === undefined ? { share: 0.9, throttled: 0 } : { share: quota, throttled: 5 };
    },
    triggerOomKill: async () => {
      await node.kill();
      return 'killed by the kernel';
    },
  };
}

function memoryDisk(time: Time, ignoresFaults: boolean): NodeDisk {
  const faults = new Map<DiskOperation, DiskFault>();
  const random = seeded(1);
  let damaged: Awaited<ReturnType<NodeDisk['damaged']>> = [];
  let unsynced: UnsyncedData = { pages: 0, names: 0 };
  return {
    crash: async (keep) => {
      const before = unsynced;
      const pages = Array.from({ length: before.pages }, () => random.fraction() < keep.pages);
      if (!ignoresFaults)
        unsynced = { pages: pages.filter(Boolean).length, names: keep.names < 1 ? 0 : before.names };
      return {
        lost: before.pages - unsynced.pages,
        kept: unsynced.pages,
        undoneNames: before.names - unsynced.names,
      };
    },
    markDurable: async () => {
      unsynced = { pages: 0, names: 0 };
    },
    setFault: async (operation, fault) => {
      if (!ignoresFaults) faults.set(operation, fault);
    },
    probe: async (operation) => {
      const { error, share = 1, delayMs = 0 } = faults.get(operation) ?? {};
      await time.sleep(delayMs);
      return { ms: delayMs + 0.1, ...(error && random.fraction() < share ? { error } : {}) };
    },
    // We pretend that the node uses its disk constantly, so it runs into every active disk fault.
    faultHits: async (operation) => Object.keys(faults.get(operation) ?? {}).length,
    files: async () => [{ path: 'log', size: 1000 }],
    damage: async (path, how) => {
      const bytes = 'cut' in how ? how.cut : new Set(how.flip.map((bit) => bit >> 3)).size;
      if (!ignoresFaults) damaged = [...damaged, { path, bytes }];
    },
    damaged: async () => damaged,
    repair: async () => {
      damaged = [];
      return [];
    },
    writeUnsynced: async () => (unsynced = { pages: 64, names: 1 }),
    countUnsynced: async () => unsynced,
  };
}

function memoryClock(node: MemoryNode, time: Time, ignoresClockSkew: boolean): NodeClock {
  const clocks: Readonly<Record<ClockName, SkewedClock>> = {
    wall: new SkewedClock(),
    monotonic: new SkewedClock(),
  };
  const ms = (): number => time.now() / 1e6;
  const reading = (clock: ClockName) => ({ offsetMs: clocks[clock].shown(ms()) - ms(), atMs: ms() });
  return {
    set: async (clock, skew) => {
      if (!ignoresClockSkew) clocks[clock].skew(skew, ms());
    },
    read: async () =>
      node.current === 'dead'
        ? []
        : [{ process: node.name, wall: reading('wall'), monotonic: reading('monotonic') }],
  };
}

function memoryNetwork(
  nodes: readonly MemoryNode[],
  { ignoresLinkFaults = false, failsProbes = false }: Defects,
): Network & Pick<MemoryTestbed, 'cuts'> {
  let cut: readonly Link[] = [];
  let shaped: readonly ShapedLink[] = [];
  const clients: string[] = [];
  const random = seeded(1);
  const bothRunning = (link: Link): boolean =>
    [link.from, link.to].every(
      (name) => name === CLIENTS || nodes.find((node) => node.name === name)?.current === 'running',
    );
  const passes = (link: Link): boolean => bothRunning(link) && !cut.some((other) => sameLink(link, other));
  const checkProbes = (): void => {
    if (failsProbes) throw new Error('probes are not available');
  };
  return {
    cuts: () => cut,
    setCuts: async (cuts) => {
      if (!ignoresLinkFaults) cut = cuts;
    },
    setShaping: async (links) => {
      if (!ignoresLinkFaults) shaped = links;
    },
    probe: async (links) => {
      checkProbes();
      return links.map((link, number) => {
        const receiver = nodes.find(({ name }) => name === link.to) ?? { inbox: clients };
        const { hold, loss = 0 } = shaped.find((other) => sameLink(link, other)) ?? {};
        if (passes(link) && hold !== true && loss < 1) receiver.inbox.push(`${link.from} ${number}`);
        return receiver.inbox.splice(0).includes(`${link.from} ${number}`);
      });
    },
    measure: async (link, train) => {
      checkProbes();
      const shaping = shaped.find((other) => sameLink(link, other)) ?? {};
      return passes(link) ? sendThrough(train, shaping, random) : { ...nothingArrived, sent: train.count };
    },
    holdConnection: async (link) => {
      checkProbes();
      const { reset = 0 } = shaped.find((other) => sameLink(link, other)) ?? {};
      return passes(link) ? (reset > 0 ? 'reset' : 'held') : 'silent';
    },
  };
}

const nothingArrived: LinkMeasurement = {
  sent: 0,
  arrived: 0,
  duplicated: 0,
  corrupted: 0,
  reordered: 0,
  delaysMs: [],
};

/** Simulates sending packets over a link with the given shaping. */
function sendThrough(
  { count, intervalMs, bytes, waitMs }: PacketTrain,
  shaping: Shaping,
  random: Random,
): LinkMeasurement {
  const { delayMs = 0, jitterMs = 0, loss = 0, duplicate = 0, corrupt = 0 } = shaping;
  const { reorder = 0, overtakeMs = 0 } = shaping;
  const happens = (share: number): boolean => random.fraction() < share;
  let [duplicated, corrupted, reordered, busyUntil, latest] = [0, 0, 0, 0, 0];
  const delaysMs: number[] = [];
  for (let i = 0; i < count; i++) {
    const sent = i * intervalMs;
    busyUntil =
      Math.max(busyUntil, sent) + (shaping.bytesPerSecond ? (1000 * bytes) / shaping.bytesPerSecond : 0);
    if (happens(loss) || shaping.hold === true) continue;
    if (happens(corrupt)) {
      corrupted++;
      continue;
    }
    if (happens(duplicate)) duplicated++;
    const delay =
      busyUntil -
      sent +
      delayMs +
      (happens(reorder) ? 0 : overtakeMs) +
      (2 * random.fraction() - 1) * jitterMs;
    if (delay > waitMs) continue;
    if (sent + delay < latest) reordered++;
    latest = Math.max(latest, sent + delay);
    delaysMs.push(Math.max(0, delay));
  }
  return {
    sent: count,
    arrived: delaysMs.length,
    duplicated,
    corrupted,
    reordered,
    delaysMs,
  };
}
