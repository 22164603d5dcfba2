import type { LabrysError } from '../errors.ts';
import {
  correctClock,
  CLIENTS,
  type Capability,
  type Diagnosis,
  type Network,
  type Node,
  type Recipe,
  type Runtime,
} from '../runtime.ts';
import { poll } from './processes.ts';
import { registerRun } from './run-registry.ts';
import { supportedCapabilities } from './supported-capabilities.ts';
import { waitingFor } from '../support/waiting.ts';
import { uniqueSuffix } from '../support/unique-suffix.ts';

/** A test for a capability that not every machine supports. */
interface Trial {
  readonly what: string;
  /**
   * Exercises the capability in the same way as a fault would. Returns a description of the result, and throws if the
   * capability does not work.
   */
  readonly run: (node: Node, network: Required<Network>) => Promise<string>;
}

const toNode = { from: CLIENTS, to: 'n1' };
const HOUR_MS = 3_600_000;

const trials: Readonly<Partial<Record<Capability, Trial>>> = {
  cut: {
    what: 'cutting links',
    async run(_, network) {
      const arrived: boolean[] = [];
      for (const cuts of [[], [toNode], []]) {
        await network.setCuts(cuts);
        const arrives = async (): Promise<boolean> => (await network.probe([toNode]))[0] === true;
        // If the link is not blocked, retry the probe until it succeeds, because on a busy machine a probe may arrive
        // late. Without retries, partitions would be reported as unsupported, and a swarm would wrongly omit them.
        arrived.push(await (cuts.length > 0 ? arrives() : poll(arrives)));
      }
      if (arrived.join() !== 'true,false,true') throw new Error(`probes returned ${arrived.join()}`);
      return 'a link was cut and healed, and probes confirmed both';
    },
  },
  shape: {
    what: 'shaping links',
    async run(_, network) {
      await network.setShaping([{ from: 'n1', to: CLIENTS, delayMs: 1 }]);
      await network.setShaping([]);
      return 'Labrys’ own shaper can delay, drop and corrupt packets, so netem is not needed';
    },
  },
  clock: {
    what: 'skewing clocks',
    async run({ clock }) {
      await clock?.set('wall', { offsetMs: HOUR_MS });
      const [reading] = (await clock?.read()) ?? [];
      await clock?.set('wall', correctClock);
      const ahead = reading?.wall.offsetMs ?? 0;
      if (Math.abs(ahead - HOUR_MS) > 1000)
        throw new Error(`a clock that was set ahead by an hour was ${ahead} ms ahead`);
      return 'a process’s clock was set ahead by an hour and then corrected';
    },
  },
  limit: {
    what: 'process limits',
    async run({ limits }) {
      await limits?.tighten('files', 100);
      await limits?.request('files', 1);
      await limits?.relax('files');
      return 'a limit was set and tested';
    },
  },
  group: {
    what: 'control groups',
    async run({ group }) {
      await group?.limitCpu(0.5);
      await group?.measureCpu(20);
      return 'a process was limited to half a CPU core';
    },
  },
  disk: {
    what: 'disk faults',
    async run({ disk }) {
      await disk?.probe('write');
      return 'labfs was mounted with FUSE';
    },
  },
};

/**
 * Checks a prerequisite and returns the diagnosis. `check` must throw if the prerequisite is missing, and otherwise
 * return a list. The list's first element describes how the prerequisite is met, and the remaining elements are the
 * diagnoses of any dependent checks.
 */
export async function diagnosis(
  what: string,
  check: () => Promise<readonly [string, ...Diagnosis[]]>,
): Promise<readonly [Diagnosis, ...Diagnosis[]]> {
  try {
    const [detail, ...dependent] = await check();
    return [{ what, works: true, detail }, ...dependent];
  } catch (error) {
    const { message, hint } = error as LabrysError;
    return [{ what, works: false, detail: message, hint }];
  }
}

/**
 * Tests a runtime's capabilities on a temporary, idle node. Rejects if no node can be started.
 *
 * @param only The single capability to test. By default, all machine-dependent capabilities are tested.
 * @param image The node's container image, if the runtime needs one.
 */
export async function tryCapabilities(
  runtime: Runtime,
  only?: Capability,
  image?: string,
): Promise<readonly Diagnosis[]> {
  const found: Diagnosis[] = [];
  const wanted = Object.entries(trials).filter(([capability]) => capability === (only ?? capability));
  // The disk test gets a separate node, because a node with a fault-injecting disk cannot start at all without FUSE.
  for (const [failingDisks, group] of Map.groupBy(wanted, ([capability]) => capability === 'disk')) {
    const run = `doctor-${uniqueSuffix()}`;
    using _trying = waitingFor(`a trial of ${group.map(([, { what }]) => what).join(', ')}`);
    await using registration = await registerRun({ run, folders: [] });
    const recipe = (): Recipe => ({ image, command: ['sleep', '60'] });
    const { folder } = registration;
    const starting = runtime.provision(
      { run, folder, nodes: ['n1'], ports: {}, failingDisks, isTrial: true, recipe, log: () => {} },
      new AbortController().signal,
    );
    await using _cluster = await (failingDisks ? starting.catch(() => undefined) : starting);
    for (const [capability, trial] of group) {
      const [result] = await diagnosis(trial.what, async () => {
        const { nodes, network } = await starting;
        return [await trial.run(nodes[0] as Node, network as Required<Network>)];
      });
      found.push({ ...result, capability: capability as Capability });
    }
  }
  return found;
}

interface TrialOptions {
  /** The capabilities that need a trial. All others are assumed to work. */
  readonly uncertain?: readonly string[];
  /**
   * Returns data that changes whenever the outcome of a trial might. If it is given, later commands do not repeat a
   * trial that succeeded.
   */
  readonly describeMachine?: () => Promise<unknown>;
}

/**
 * Implements {@link Runtime.whyUnavailable} by trying out the capability in question. `tryOut` performs that test, and
 * may test other capabilities along with it.
 */
export function reasonsFrom(
  tryOut: (capability: Capability) => Promise<readonly Diagnosis[]>,
  { uncertain = Object.keys(trials), describeMachine }: TrialOptions = {},
): Runtime['whyUnavailable'] {
  let description: Promise<unknown> | undefined;
  const reasonFor = async (capability: Capability): Promise<string | undefined> => {
    if (!uncertain.includes(capability)) return undefined;
    // If no node can be started at all, ignore the errors here, because the run itself will report them.
    description ??= describeMachine?.();
    const supported = await description?.then(supportedCapabilities).catch(() => undefined);
    if (supported?.has(capability)) return undefined;
    const found = (await tryOut(capability).catch(() => [])).filter((one) => one.capability === capability);
    const reasons = found
      .filter(({ works }) => !works)
      .map(({ what, detail, hint }) => `${what}: ${detail}${hint === undefined ? '' : `. ${hint}`}`);
    if (found.length > 0 && reasons.length === 0) supported?.add(capability);
    return reasons.join(' ') || undefined;
  };
  // Cache the results, because each test starts a node, which takes seconds.
  const known = new Map<Capability, Promise<string | undefined>>();
  return (capability) => {
    const reason = known.get(capability) ?? reasonFor(capability);
    known.set(capability, reason);
    return reason;
  };
}
