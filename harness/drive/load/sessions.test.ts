import { check, checkersOf, readJsonl, type Operation, type Operations } from 'knossos-js';
import { describe, expect, test } from 'vitest';
import register from '../../../workloads/register.ts';
import { NotApplied, type Call, type Connection } from '../../client.ts';
import { seeded } from '../../random.ts';
import type { Plan } from '../../record/plan.ts';
import type { Node } from '../../runtime.ts';
import type { Afterwards, AnyWorkload, OperationGenerator } from '../../workload.ts';
import { ClientSession, sessionRulesOf, Sessions, type SessionRules } from './sessions.ts';
import { never, play, type Script } from '../testing/scripted-load.ts';

const MOVING: SessionRules = { moves: 'move', needToken: true };
const STAYING: SessionRules = { moves: 'stay', needToken: true };

/** Returns a generator that invokes the named operations in sequence, with the values 0, 1, 2 and so on. */
function inTurn(...names: readonly string[]): OperationGenerator<Operations> {
  let next = 0;
  return {
    next: ({ readOnly }) =>
      readOnly
        ? 'wait'
        : next < names.length
          ? { f: names[next] as string, key: 'x', value: next++ }
          : 'wait',
  };
}

describe('a client that drops the token during a call', () => {
  /**
   * Runs one client that invokes four operations, the second of which is `f`. Each operation sets the session token to
   * the operation's input value, and the second one then calls `rest`.
   */
  async function dropping(f: string, rest: (call: Call, connection: Connection) => unknown) {
    const received: unknown[] = [];
    const { operations, load } = await play({
      clients: 1,
      sessions: STAYING,
      source: () => inTurn('write', f, 'write', 'write'),
      perform(_, call, connection) {
        received.push(call.session.token);
        call.session.token = call.value;
        if (call.value !== 1) return;
        return rest(call, connection);
      },
    });
    const ids = [...new Set(operations.map(({ session }) => session))];
    return {
      sessions: operations.map(({ session }) => 'abcd'[ids.indexOf(session)]).join(''),
      outcome: operations[1]?.outcome,
      nextToken: received[2],
      unknown: load.counts.unknown,
    };
  }
  const early = (rest: (call: Call) => unknown) => (call: Call) => {
    call.session.token = undefined;
    return rest(call);
  };
  const late =
    (rest: (call: Call) => unknown) =>
    (call: Call, { time }: Connection) =>
      time.sleep(300).then(() => early(rest)(call));
  const renew = ({ session }: Call): void => void (session.token = 'new');
  const answer = (): void => {};
  const refuse = (): Promise<never> => Promise.reject(new NotApplied('refused'));
  const reset = (): Promise<never> => Promise.reject(new Error('reset'));

  test.each([
    ['read', 'sets a new one', early(renew), 'abbb', 'ok', 'new'],
    ['write', 'sets a new one', early(renew), 'abbb', 'ok', 'new'],
    ['read', 'answers without a new one', early(answer), 'aabb', 'fail', undefined],
    ['write', 'answers without a new one', early(answer), 'abcc', 'ok', undefined],
    ['write', 'refuses', early(refuse), 'aabb', 'fail', undefined],
    [
      'read',
      'sets a new one and refuses',
      early((call) => (renew(call), refuse())),
      'aabb',
      'fail',
      undefined,
    ],
    ['write', 'sets a new one and fails', early((call) => (renew(call), reset())), 'abcc', 'info', undefined],
    ['write', 'never answers', early(never), 'abcc', 'info', undefined],
    ['read', 'sets a new one, all after the deadline', late(renew), 'abcc', 'ok', undefined],
    ['read', 'answers, all after the deadline', late(answer), 'aabb', 'fail', undefined],
    ['write', 'fails, all after the deadline', late(reset), 'abcc', 'info', undefined],
    ['write', 'never answers, all after the deadline', late(never), 'abcc', 'info', undefined],
  ] as const)('of a %s, and %s', async (f, _, rest, sessions, outcome, nextToken) => {
    const unknown = outcome === 'info' ? 1 : 0;
    expect(await dropping(f, rest)).toEqual({ sessions, outcome, nextToken, unknown });
  });

  /**
   * Checks the causal consistency of a store whose replicas are 20 writes behind the primary. The replicas reject a
   * session token that is ahead of them, and the client then retries without a token. `saysSo` determines whether the
   * client reports that it has dropped the token.
   */
  async function isCausal(saysSo: boolean): Promise<unknown> {
    const log: [key: unknown, value: unknown][] = [];
    let value = 0;
    const { text } = await play({
      sessions: MOVING,
      source: () => ({
        next: ({ random }) => ({ f: random.pick(['read', 'write']), key: random.below(3), value: ++value }),
      }),
      perform(f, { key, value: input, session, answeredBy }, { node }) {
        if (f === 'write') return (answeredBy('n1'), void (session.token = log.push([key, input])));
        const seen = node.name === 'n1' ? log : log.slice(0, -20);
        if (saysSo && Number(session.token) > seen.length) session.token = undefined;
        session.token = seen.length;
        return seen.findLast(([written]) => written === key)?.[1];
      },
    });
    const { history } = readJsonl(text);
    return (await Promise.all(checkersOf(['causal']).map((one) => check(history, one)))).map(
      (one) => one.valid,
    );
  }

  test('causes a false positive only if it does not say so', async () => {
    expect([await isCausal(true), await isCausal(false)]).toEqual([[true], [false]]);
  });
});

describe('under load', () => {
  const writes = (afterwards?: Afterwards) => (): OperationGenerator<Operations> => ({
    next: ({ readOnly }) => (readOnly ? 'wait' : { f: 'write', key: 'x', value: 1, afterwards }),
  });
  const withToken: Script['perform'] = (_, { session }) => void (session.token ??= session.id);
  const count = (operations: readonly Operation[], field: 'session' | 'node' | 'process'): number =>
    new Set(operations.map((operation) => operation[field])).size;
  const one = { clients: 1, sessions: MOVING, perform: withToken };

  test('a workload may keep a session at its node, move it, or end it', async () => {
    const [stays, moves, ends] = await Promise.all(
      (['stay', 'move', 'end'] as const).map((afterwards) => play({ ...one, source: writes(afterwards) })),
    ).then(
      (results) => results.map(({ operations }) => operations) as [Operation[], Operation[], Operation[]],
    );
    expect([count(stays, 'session'), count(stays, 'node')]).toEqual([1, 1]);
    expect([count(moves, 'session'), count(moves, 'node')]).toEqual([1, 3]);
    expect(moves.filter(({ node }, i) => node === moves[i - 1]?.node)).toEqual([]);
    expect([count(ends, 'session'), count(ends, 'node')]).toEqual([ends.length, 1]);
  });

  test.each(['move', 'hurry'] as const)('after a %s, the next operation follows at once', async (wish) => {
    const { operations } = await play({ ...one, source: writes(wish) });
    const pauses = operations.slice(1).map(({ callTime }, i) => callTime - Number(operations[i]?.returnTime));
    expect(new Set(pauses)).toEqual(new Set([0]));
  });

  test('if the client never uses the token, sessions move only if the system needs none', async () => {
    const script = { clients: 1, source: writes('move') };
    const needing = await play({ ...script, sessions: MOVING });
    expect(count(needing.operations, 'node')).toBe(1);
    expect(needing.load.errors).toEqual([expect.stringContaining('`session.token` is never used')]);
    const { operations, load } = await play({ ...script, sessions: { ...MOVING, needToken: false } });
    expect([count(operations, 'session'), count(operations, 'node'), load.errors]).toEqual([1, 3, []]);
  });

  test.each([
    { sessions: STAYING, perform: withToken, expected: 1 },
    { sessions: STAYING, perform: undefined, expected: 3 },
  ])('a redirected client continues its session only with a token', async ({ expected, ...script }) => {
    const { operations } = await play({
      ...script,
      clients: 1,
      source: writes(),
      prepare: ({ load, time }) =>
        time.after(300, () => time.after(300, load.clients.redirect([{ name: 'n1' }]))),
    });
    expect([count(operations, 'node'), count(operations, 'session')]).toEqual([2, expected]);
  });

  test.each(['operations', 'connections'])('a session leaves a node that rejects its %s', async (refused) => {
    const refuse = ({ name }: Node): void => {
      if (name === 'n1') throw new NotApplied('refused');
    };
    const { operations } = await play({
      clients: 1,
      sessions: { ...MOVING, needToken: false },
      source: writes('stay'),
      ...(refused === 'operations'
        ? { perform: (_, __, { node }) => refuse(node) }
        : {
            binding: {
              workload: 'register',
              open: async ({ node }) => (refuse(node), { write: async () => {} }),
            },
          }),
    });
    expect(operations.at(-1)).toMatchObject({ outcome: 'ok', node: expect.not.stringMatching('n1') });
  });

  test('sessions move to a suspect node more often than to another one', async () => {
    const { operations } = await play({
      ...one,
      source: writes('move'),
      prepare: ({ suspects }) => suspects.marked('fault', '', { nodes: ['n3'], details: { cuts: [] } }),
    });
    const moves = operations.slice(1).filter((_, i) => operations[i]?.node !== 'n3');
    // The fault has made n3 a suspect node, so we expect three in four moves to go there. If nodes were chosen
    // uniformly, only half would.
    expect(moves.filter(({ node }) => node === 'n3').length / moves.length).toBeGreaterThan(0.625);
  });

  test('sessions do not move to a node whose clients are redirected', async () => {
    const { operations } = await play({
      ...one,
      source: writes('move'),
      prepare: ({ load }) => load.clients.redirect([{ name: 'n3' }]),
    });
    expect(new Set(operations.map(({ node }) => node))).toEqual(new Set(['n1', 'n2']));
  });

  test('a call that awaits a late response keeps the old session, and its worker begins another', async () => {
    const { operations } = await play({
      ...one,
      sessions: STAYING,
      source: () => inTurn('write', 'write', 'write'),
      perform: (f, call, connection) => (call.value === 1 ? never() : withToken(f, call, connection)),
    });
    expect(operations.map(({ session }) => session)).toEqual([0, 0, 1]);
  });

  test('in the final phase, a session whose token no node reaches is replaced after two failures', async () => {
    const script = (name: 'main' | 'final'): Script => ({
      clients: 1,
      sessions: STAYING,
      phases: [{ name, seconds: 1, faultsAllowed: false }],
      source: () => inTurn('write', 'read', 'read', 'read'),
      perform(f, { session }) {
        if (f === 'write') session.token = 'unreachable';
        else if (session.token) throw new NotApplied('behind');
      },
    });
    const outcomesIn = async (name: 'main' | 'final') =>
      (await play(script(name))).operations.map(({ outcome }) => outcome);
    expect(await outcomesIn('final')).toEqual(['ok', 'fail', 'fail', 'ok']);
    expect(await outcomesIn('main')).toEqual(['ok', 'fail', 'fail', 'fail']);
  });

  test('in the final phase, sessions return to their nodes and stay there, and a node without a client is visited', async () => {
    const reads = new Map<string, number>();
    const { operations } = await play({
      ...one,
      clients: 2,
      phases: [
        { name: 'main', seconds: 0.0105, faultsAllowed: false },
        { name: 'final', seconds: 1, faultsAllowed: false },
      ],
      source: ({ name }) =>
        name === 'main'
          ? writes('move')()
          : {
              next({ node }) {
                reads.set(node, (reads.get(node) ?? 0) + 1);
                return Number(reads.get(node)) > 9 ? 'done' : { f: 'read', key: 'x', value: undefined };
              },
            },
    });
    const final = operations.filter(({ f }) => f === 'read');
    const visits = Map.groupBy(final, ({ node, session }) => `${node} ${session}`);
    expect([...visits].map(([visit, { length }]) => `${visit}: ${length}`).toSorted()).toEqual([
      'n1 0: 9',
      'n2 1: 9',
      expect.stringMatching(/^n3 [01]: 9$/),
    ]);
  });
});

test.each([
  ['move', 'read', 0.2],
  ['move', 'write', 0.5],
  ['move', 'failure', 0.5],
  ['move seldom', 'read', 0.04],
  ['move seldom', 'write', 0.04],
  ['move seldom', 'failure', 0.5],
  ['stay', 'move', 0],
] as const)(
  'sessions that %s do so after a %s with probability %d, and prefer suspect nodes',
  (moves, after, share) => {
    const nodes = ['n1', 'n2', 'n3'].map((name) => ({ name }) as Node) as [Node, Node, Node];
    const sessions = new Sessions(
      { moves, needToken: false },
      { workers: 1, random: seeded(1), nodes: () => nodes, isSuspect: (node) => node === nodes[2] },
    );
    const tries = 4000;
    const targets = Array.from({ length: tries }, () => {
      const worker = { session: new ClientSession(0), node: nodes[0], targetNode: nodes[0] };
      sessions.mayMove(worker, after);
      expect(sessions.takeHurry(worker)).toBe(worker.targetNode !== nodes[0] && after !== 'failure');
      return worker.targetNode;
    });
    const shareAt = (node: Node): number => targets.filter((target) => target === node).length / tries;
    expect(Math.abs(shareAt(nodes[1]) - share / 4)).toBeLessThanOrEqual(share / 10);
    expect(Math.abs(shareAt(nodes[2]) - (3 * share) / 4)).toBeLessThanOrEqual(share / 10);
  },
);

test('a run has sessions if its workload or one of its models is about them', () => {
  const rulesOf = (plan: Partial<Plan>, workload: Partial<AnyWorkload> = {}) =>
    sessionRulesOf(
      { workload: { name: 'w', options: {} }, ...plan } as Plan,
      { models: register.models, ...workload } as AnyWorkload,
    );
  expect(rulesOf({ models: ['linearizable'] })).toBeUndefined();
  expect(rulesOf({ models: ['linearizable', 'causal'] })).toEqual(STAYING);
  expect(rulesOf({ models: ['causal'], promisesLinearizability: true }, { sessions: () => 'move' })).toEqual({
    moves: 'move',
    needToken: false,
  });
});
