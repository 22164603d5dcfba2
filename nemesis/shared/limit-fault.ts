import {
  whyNoNodeToSpare,
  type Evidence,
  type Fault,
  type FaultContext,
  type Injection,
} from '../../harness/fault.ts';
import type { ResourceUsage, Node, ResourceRequest, Resource } from '../../harness/runtime.ts';
import { confirmed, indeterminate, namesIn, probed } from './evidence.ts';
import { forEachNode } from './for-each-node.ts';
import { nothing, once } from './heal.ts';
import { restartAll } from './restart-all.ts';
import { randomTargets, targetVariants } from './targets.ts';
import { RARE } from './swarm-weights.ts';

/** Describes a fault that makes processes run out of a resource. */
export interface LimitFaultSpec extends Pick<Fault, 'name' | 'about'> {
  readonly resource: Resource;
  /**
   * To confirm the limit, a probe makes each process request too much of the resource. The request exceeds the limit by
   * this amount, so that it is certain to fail.
   */
  readonly beyond: number;
  /** Chooses at random how much the processes may use beyond their current usage. */
  spare(random: FaultContext['random']): number;
  /** Describes an amount of the resource, as in `3 more files`. */
  says(amount: number): string;
}

/**
 * Creates a fault that limits each process to slightly more of a resource than it currently uses. Requests beyond the
 * limit fail, and programs are rarely tested for that. If a program exits as a result, it is restarted when the fault
 * is healed.
 */
export function limitFault({ name, about, resource, beyond, spare, says }: LimitFaultSpec): Fault {
  return {
    name,
    about,
    confirmedBy: 'each process asks for more and is denied, and the operating system reports the limit',
    needs: ['limit', 'kill'],
    swarmWeight: RARE,
    mayEndPrograms: true,
    variants: targetVariants,
    whySkipped: (_, cluster) => whyNoNodeToSpare(cluster),
    async inject(context, variant): Promise<Injection> {
      const left = spare(context.random.fork('spare'));
      const targets = await randomTargets(context, variant);
      if ('none' in targets) return nothing(targets.none);
      const { nodes } = targets;
      const before = await readAll(nodes, resource);
      const refused = await forEachNode(nodes, (node) => limitsOf(node).tighten(resource, left));
      const names = nodes.map((node) => node.name);
      return {
        what: `${names.join(' ')}: at most ${says(left)}`,
        nodes: names,
        evidence:
          refused.length > 0
            ? indeterminate(refused.join('; '))
            : await probed(() => evidenceOfLimit(nodes, resource, before, left + beyond)),
        heal: once(async () => {
          const dead = await namesIn(nodes, 'dead');
          const stuck = await forEachNode(nodes, (node) => limitsOf(node).relax(resource));
          if (stuck.length > 0) throw new Error(`could not raise the limit again: ${stuck.join('; ')}`);
          const running = await restartAll(context, nodes);
          if (dead.size > 0 || running.outcome !== 'confirmed') return running;
          return await probed(() => evidenceOfRestoredLimit(nodes, resource, before));
        }),
      };
    },
  };
}

type Read = ResourceUsage & { readonly node: string };

async function readAll(nodes: readonly Node[], resource: Resource): Promise<readonly Read[]> {
  const all = await Promise.all(
    nodes.map(async (node) =>
      (await limitsOf(node).read(resource)).map((one) => ({ ...one, node: node.name })),
    ),
  );
  return all.flat();
}

/** Checks that the operating system reports a lower limit for each process, or that the process has exited. */
async function evidenceOfLimit(
  nodes: readonly Node[],
  resource: Resource,
  before: readonly Read[],
  amount: number,
): Promise<Evidence> {
  const now = await readAll(nodes, resource);
  const asked = await requestAll(nodes, resource, amount);
  const dead = await namesIn(nodes, 'dead');
  const free = now.filter((one) => one.limit >= (usual(before, one)?.limit ?? Infinity));
  if (free.length > 0) return indeterminate(free.map(said).join('; '));
  // A process that has started in the meantime has inherited its parent's limit, which may leave it more room.
  const given = asked.filter(
    (one) => !dead.has(one.node) && !one.refused && !one.notAttempted && usual(before, one),
  );
  if (given.length > 0)
    return indeterminate(
      given.map(({ node, process }) => `${node}: ${process} requested more and got it`).join('; '),
    );
  const ended = [...dead].map((name) => `${name} exited because of the limit`);
  const limited = now.filter(({ node }) => !dead.has(node)).slice(0, 3);
  return limited.length + ended.length === 0
    ? indeterminate('the limits could not be read for any process')
    : confirmed([...ended, ...limited.map((one) => `${said(one)}${answered(asked, one)}`)].join('; '));
}

/**
 * Describes what happened when the probe made a process request more of the resource, as in
 * `, and a request for more failed: EMFILE`.
 */
function answered(
  asked: readonly (ResourceRequest & { readonly node: string })[],
  { node, process }: Read,
): string {
  const one = asked.find((other) => other.node === node && process.includes(other.process));
  if (one?.refused !== undefined) return `, and a request for more failed: ${one.refused}`;
  return one?.notAttempted === undefined ? '' : `, but was not probed: ${one.notAttempted}`;
}

async function requestAll(
  nodes: readonly Node[],
  resource: Resource,
  amount: number,
): Promise<readonly (ResourceRequest & { readonly node: string })[]> {
  const all = await Promise.all(
    nodes.map(async (node) =>
      (await limitsOf(node).request(resource, amount)).map((one) => ({ ...one, node: node.name })),
    ),
  );
  return all.flat();
}

async function evidenceOfRestoredLimit(
  nodes: readonly Node[],
  resource: Resource,
  before: readonly Read[],
): Promise<Evidence> {
  const now = await readAll(nodes, resource);
  const short = now.filter((one) => one.limit < (usual(before, one)?.limit ?? 0));
  return short.length > 0
    ? indeterminate(short.map(said).join('; '))
    : confirmed(`the original limits are restored for ${now.map(({ process }) => process).join(', ')}`);
}

const usual = (
  before: readonly Read[],
  { node, process }: Pick<Read, 'node' | 'process'>,
): Read | undefined => before.find((one) => one.node === node && one.process === process);

const said = ({ node, process, limit: may, used: has }: Read): string =>
  `${node}: ${process} has a limit of ${may} and uses ${has}`;

function limitsOf(node: Node): NonNullable<Node['limits']> {
  if (node.limits === undefined) throw new Error('this runtime cannot access its limits');
  return node.limits;
}
