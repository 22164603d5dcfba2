/** Describes the results of a {@link ProgressCheck}. */
import type { FrozenFaults } from '../../fault.ts';
import { truncate } from '../../support/truncate.ts';
import type { ProgressPromise } from '../../system.ts';
import type { NodeReports } from '../watch/node-reports.ts';

/** A requirement that was not met in time. */
export interface Stall {
  readonly outcome: 'stalled' | 'left behind';
  readonly nodes: readonly string[];
  /** A clause without its subject, such as `acknowledged no write`. */
  readonly what: string;
  readonly error?: string | undefined;
  readonly seconds: number;
  /** A clause that says why the system may not be to blame. */
  readonly doubt?: string;
}

/** What else is known when a stall has broken a promise. */
interface Circumstances {
  /** The nodes that consider themselves leaders. It is undefined if the system does not say. */
  readonly leaders: readonly string[] | undefined;
  readonly reports: NodeReports;
  readonly promise: ProgressPromise;
  /** True if the system has not declared the promise. */
  readonly isDefault: boolean;
}

// The formatter is not created in advance, because the first one takes tens of milliseconds to load.
const listed = (items: readonly string[]): string => new Intl.ListFormat('en-GB').format(items);
const membersOf = ({ quorum }: FrozenFaults): readonly string[] => quorum.map(({ name }) => name);
const meanwhile = ({ others }: FrozenFaults): string =>
  others.length > 0 ? `, while ${others.join(', and ')}` : '';

export const failuresOf = ({ isClean }: FrozenFaults): Exclude<ProgressPromise, 'none'> =>
  isClean ? 'clean failures' : 'partial failures';

/** Returns a clause that says that the quorum has served. */
export const describeService = (seconds: number, frozen: FrozenFaults): string =>
  `${listed(membersOf(frozen))} served within ${seconds.toFixed(1)} s${meanwhile(frozen)}`;

/** Returns a clause that says which nodes did not serve, for how long, and under which faults. */
export function describeStall({ nodes, what, seconds }: Stall, frozen: FrozenFaults): string {
  const members = membersOf(frozen);
  const subject = nodes.length === members.length ? 'they' : listed(members);
  const health = members.length === 1 ? 'it was healthy' : `${subject} were healthy and connected`;
  return `${listed(nodes)} ${what} for ${seconds.toFixed(1)} s, although ${health}${meanwhile(frozen)}`;
}

/** Returns the last part of the violation's signature. */
export function kindOfStall({ outcome }: Stall, frozen: FrozenFaults): string {
  const conditions = frozen.others.length > 0 ? `under ${failuresOf(frozen)}` : 'in a healthy cluster';
  return `${outcome === 'stalled' ? 'a quorum stalled' : 'a member was left behind'} ${conditions}`;
}

/** Returns the sentences of the verdict, which also say which nodes led and how far each member had applied the log. */
export function explainStall(
  stall: Stall,
  frozen: FrozenFaults,
  { leaders, reports, promise, isDefault }: Circumstances,
): string {
  const members = membersOf(frozen);
  const roles = leaders?.map(
    (node) => `${node} ${members.includes(node) ? 'was the leader' : 'kept its leadership'}`,
  );
  const positions = members.flatMap((node) => {
    const latest = reports.latestOf(node);
    return latest ? `${truncate(String(latest.position), 40)} at ${node}` : [];
  });
  const sentences = [
    describeStall(stall, frozen),
    roles && `At the end, ${listed(roles) || 'no node was the leader'}`,
    positions.length > 0 && `The last log entry applied was ${listed(positions)}`,
    stall.error && `The last error at ${stall.nodes[0]} was “${truncate(stall.error, 200)}”`,
    isDefault
      ? `A system that elects its leader promises progress under ${promise}, unless it declares \`progress: 'none'\``
      : `The system promises progress under ${promise}`,
  ];
  return `${sentences.filter(Boolean).join('. ')}.`;
}
