import type { ClientControl, FaultContext } from '../../harness/fault.ts';
import type { Unavailable } from '../../harness/quorum.ts';
import { sharedCuts, sharedShaping } from '../../harness/drive/faults/links.ts';
import { seeded } from '../../harness/random.ts';
import type { Testbed } from './testbed.ts';

/** The fault tests run without clients, so the functions that control clients do nothing. */
const undo = (): void => {};
const noClients: ClientControl = {
  pause: () => undo,
  readOnly: () => undo,
  redirect: () => undo,
  limitRate: () => undo,
  fullSpeed: () => undo,
  allowBlockedWrites: () => undo,
  burst: () => {},
};

export interface FaultContextOptions {
  readonly quorum?: FaultContext['quorum'];
  readonly impaired?: Iterable<string>;
  /** The parts of the cluster that are already unavailable. By default, these are the impaired nodes. */
  readonly unavailable?: readonly Unavailable[];
}

/**
 * Creates the contexts for all fault injections on one testbed. As in a real run, if several injections block or shape
 * links at the same time, their effects are combined.
 */
export function faultContexts(testbed: Testbed): {
  readonly context: (seed: number, options?: FaultContextOptions) => FaultContext;
} {
  const { cluster, time } = testbed;
  const { add: cut } = sharedCuts(cluster.network);
  const { add: shape } = sharedShaping(cluster.network);
  return {
    context: (seed, { quorum = 'always', impaired = [], unavailable = [{ nodes: [...impaired] }] } = {}) => ({
      nodes: cluster.nodes,
      network: cluster.network,
      serves: () => true,
      time,
      random: seeded(seed),
      turn: Math.abs(seed),
      signal: new AbortController().signal,
      quorum,
      impaired: new Set(impaired),
      unavailable: unavailable.filter(({ nodes = [], cuts = [] }) => nodes.length + cuts.length > 0),
      leaders: async (among = cluster.nodes) =>
        ((await testbed.leaders?.()) ?? []).filter(({ node }) => among.some(({ name }) => name === node)),
      inRole: async (role, among) => among.filter(({ name }) => testbed.roles?.[name] === role),
      clients: noClients,
      features: {
        members: testbed.members,
        admin: testbed.adminOperations,
        failpoints: testbed.armFailpoint && {
          names: ['before-write'],
          atMessage: 'at-message',
          arm: testbed.armFailpoint,
        },
      },
      scenario: {
        // Waiting for an event always times out, because these tests have no clients and no messages.
        next: (_, ms) => time.sleep(ms).then(() => undefined),
        acknowledgedWrites: () => Math.floor(time.now() / 1e6),
        hasElections: false,
        maxElectionMs: 5000,
        electionsMs: [],
        successorMs: 5000,
        tolerated: new Set(),
      },
      note: () => {},
      restart: (node) => testbed.restart(node),
      cut,
      shape,
    }),
  };
}
