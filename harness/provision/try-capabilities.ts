import { correctClock } from '../clock.ts';
import type { LabrysError } from '../errors.ts';
import { CLIENTS } from '../runtime.ts';
import type { Capability, Cluster, Diagnosis, Network, Node, Recipe, Runtime } from '../runtime.ts';
import { registerRun } from './run-registry.ts';

/** A capability that not every machine has. */
interface Trial {
  readonly what: string;
  /** Use it as faults do. Returns a description of the result; throws if it does not work. */
  readonly run: (node: Node, network: Required<Network>) => Promise<string>;
}

const toNode = { from: CLIENTS, to: 'n1' };
const HOUR_MS = 3_600_000;

type Tried = Extract<Capability, 'cut' | 'shape' | 'clock' | 'limit' | 'group' | 'disk'>;
const isTried = (capability: Capability): capability is Tried => capability in trials;

const trials: Readonly<Record<Tried, Trial>> = {
  cut: {
    what: 'cutting links',
    async run(_, network) {
      const arrived: boolean[] = [];
      for (const cuts of [[], [toNode], []]) {
        await network.setCuts(cuts);
        arrived.push(...(await network.probe([toNode])));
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
      return 'delays, losses and corrupted packets, by the shaper; needs no netem';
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
      return 'a process’s clock was set ahead by an hour, and corrected';
    },
  },
  limit: {
    what: 'limits of processes',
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
      return 'a process was limited to half a processor';
    },
  },
  disk: {
    what: 'disks that fail',
    async run({ disk }) {
      await disk?.probe('write');
      return 'labfs was mounted, with FUSE';
    },
  },
};

/** A prerequisite that is missing, because of this error. */
export function missing(what: string, error: unknown): Diagnosis {
  const { message, hint } = error as LabrysError;
  return { what, works: false, detail: message, ...(hint === undefined ? {} : { hint }) };
}

/**
 * Use capabilities of a runtime on an idle node, which exists only meanwhile. Rejects if no node can be started.
 *
 * @param only default: all that some machines lack
 * @param image of the node, if the runtime needs one
 */
export async function tryCapabilities(
  runtime: Runtime,
  { only, image }: { readonly only?: Capability; readonly image?: string } = {},
): Promise<readonly Diagnosis[]> {
  const onIdleNode = async <T>(failingDisks: boolean, use: (cluster: Cluster) => Promise<T>): Promise<T> => {
    const run = `doctor-${process.pid}-${++clusters}`;
    await using registration = await registerRun({ run, folders: [] });
    const recipe = (): Recipe => ({ image, command: ['sleep', '60'] });
    const { folder } = registration;
    await using cluster = await runtime.provision(
      { run, folder, nodes: ['n1'], ports: {}, failingDisks, isTrial: true, recipe, log: () => {} },
      new AbortController().signal,
    );
    return await use(cluster);
  };
  const tried = only === undefined ? (Object.keys(trials) as Tried[]) : [only].filter(isTried);
  const found: Diagnosis[] = [];
  const others = tried.filter((capability) => capability !== 'disk');
  if (others.length > 0)
    await onIdleNode(false, async (cluster) => {
      for (const capability of others) found.push(await attempt(capability, (use) => use(cluster)));
    });
  // On a node of its own, which does not start without FUSE.
  if (tried.includes('disk')) found.push(await attempt('disk', (use) => onIdleNode(true, use)));
  return found;
}

let clusters = 0;

async function attempt(
  capability: Tried,
  withCluster: (use: (cluster: Cluster) => Promise<string>) => Promise<string>,
): Promise<Diagnosis> {
  const { what, run } = trials[capability];
  return await withCluster(({ nodes, network }) => run(nodes[0] as Node, network as Required<Network>)).then(
    (detail) => ({ what, capability, works: true, detail }),
    (error: unknown) => ({ ...missing(what, error), capability }),
  );
}

/** Why a capability does not work, or `undefined` if it does. `tryOut` tries at least this one. */
export async function whyUnavailable(
  capability: Capability,
  tryOut: () => Promise<readonly Diagnosis[]>,
): Promise<string | undefined> {
  // If no node can be started at all, the run itself says why.
  const found = isTried(capability) ? await tryOut().catch(() => []) : [];
  const reasons = found
    .filter((one) => one.capability === capability && !one.works)
    .map(({ what, detail, hint }) => `${what}: ${detail}${hint === undefined ? '' : `. ${hint}`}`);
  return reasons.join(' ') || undefined;
}
