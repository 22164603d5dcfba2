/**
 * Tests of membership changes. A bug in this code could erase the data of a healthy member or fail to add a member
 * back, and the system under test would be blamed for it.
 */
import { expect, test } from 'vitest';
import type { Node } from '../runtime.ts';
import type { MemberRole, Membership, System } from '../system.ts';
import { traitsOf } from '../traits.ts';
import { membersOf, type RunMembers } from './members.ts';
import type { Readiness } from './ready.ts';
import { virtualTime } from './testing/virtual-time.ts';

interface Given {
  /** The role of n1, which by default is not a member. The other nodes are voters. */
  readonly role?: MemberRole;
  readonly dead?: readonly string[];
  /** The nodes that reject all membership requests. */
  readonly refusing?: readonly string[];
  /** How n1 fails on each of its next starts. Once the list is used up, it starts normally and becomes ready. */
  readonly starts?: ('ends' | 'hangs')[];
  readonly hangs?: boolean;
  readonly membership?: Partial<Membership>;
}

/** Creates three nodes that record every action performed on them. */
function cluster({ role, dead = [], refusing = [], starts = [], hangs = false, membership }: Given = {}) {
  const time = virtualTime();
  const did: string[] = [];
  const down = new Set(dead);
  let isHanging = hangs;
  const nodes = ['n1', 'n2', 'n3'].map((name) => ({
    name,
    state: async () => (down.has(name) ? 'dead' : 'running'),
    kill: async () => void (down.add(name), did.push(`kill ${name}`)),
    start: async () => {
      const start = starts.shift();
      did.push(`start ${name}`);
      isHanging = start === 'hangs';
      if (start !== 'ends') down.delete(name);
    },
    lastLines: () => [],
  })) as unknown as readonly [Node, Node, Node];
  const ask = (at: Node, change?: string): void => {
    if (refusing.includes(at.name)) throw new Error(`${at.name} refuses`);
    if (change) did.push(`${change} at ${at.name}`);
  };
  const system: Partial<System> = {
    readySeconds: 1,
    ready: async ({ name }) => {
      if (down.has(name) || (name === 'n1' && isHanging)) throw new Error('not ready');
    },
    membership: {
      list: async (at) => {
        ask(at);
        const others = ['n2', 'n3'].map((node) => ({ node, id: node, role: 'voter' as const }));
        // A removed node still believes that it is a voter.
        const own = role ?? (at.name === 'n1' ? 'voter' : undefined);
        return own ? [...others, { node: 'n1', id: 'n1', role: own }] : others;
      },
      remove: async ({ name }, at) => ask(at, `remove ${name}`),
      add: async ({ name }, at, _, as) => ask(at, `add ${name} as ${as}`),
      promote: async ({ name }, at) => ask(at, `promote ${name}`),
      ...membership,
    },
  };
  const readiness = { system, time, traits: traitsOf('sim', {}) } as unknown as Readiness;
  const join = (as: MemberRole, first?: Node) =>
    time.run(async () => membersOf(readiness, nodes)?.join(nodes[0], as, undefined, first));
  return { time, did, nodes, readiness, join };
}

const added = (as: MemberRole, at = 'n2') => ['kill n1', `add n1 as ${as} at ${at}`, 'start n1'];

test.each<readonly [string, Given, MemberRole, readonly string[]]>([
  ['a voter that is ready is left alone', { role: 'voter' }, 'voter', []],
  ['so is a learner', { role: 'learner' }, 'learner', []],
  ['a removed node is added', {}, 'voter', added('voter')],
  ['a dead voter is replaced', { role: 'voter', dead: ['n1'] }, 'voter', added('voter')],
  ['a voter that is not ready is replaced', { role: 'voter', hangs: true }, 'voter', added('voter')],
  ['a learner is promoted', { role: 'learner' }, 'voter', ['promote n1 at n2']],
  ['a dead learner is replaced', { role: 'learner', dead: ['n1'] }, 'voter', added('voter')],
  [
    'a learner that cannot be promoted is replaced',
    { role: 'learner', membership: { promote: undefined } },
    'voter',
    added('voter'),
  ],
  ['a new learner need not become ready', { starts: ['hangs'] }, 'learner', added('learner')],
  ['a dead member is not asked', { dead: ['n2'] }, 'voter', added('voter', 'n3')],
  [
    'a refusal is followed by a request to the next member',
    { refusing: ['n2'] },
    'voter',
    added('voter', 'n3'),
  ],
  ['a node that ends is added again', { starts: ['ends'] }, 'voter', [...added('voter'), ...added('voter')]],
])('%s', async (_, given, as, expected) => {
  const { did, join } = cluster(given);
  await join(as);
  expect(did).toEqual(expected);
});

test('the preferred member is asked first', async () => {
  const { did, nodes, join } = cluster();
  await join('voter', nodes[2]);
  expect(did).toEqual(added('voter', 'n3'));
});

test.each<readonly [Given, RegExp, number]>([
  [{ starts: ['hangs'] }, /did not become ready/, 1],
  [{ role: 'learner', hangs: true }, /did not become ready/, 1],
  [{ starts: Array.from({ length: 400 }, () => 'ends') }, /its process terminated/, 60],
  [{ refusing: ['n2', 'n3'] }, /could list the members within 60 s: n1 is the only node that responds/, 60],
])('a node that cannot join is given up (%#)', async (given, message, seconds) => {
  const { time, join } = cluster(given);
  await expect(join('voter')).rejects.toThrow(message);
  expect(Math.round(time.now() / 1e9)).toBe(seconds);
});

test('the only voter may answer for itself', async () => {
  const members = [
    { node: 'n1', id: 'n1', role: 'voter' },
    { node: 'n2', id: 'n2', role: 'learner' },
  ] as const;
  const { did, join } = cluster({ dead: ['n2', 'n3'], membership: { list: async () => members } });
  await join('voter');
  expect(did).toEqual([]);
});

test.each<readonly [Given, readonly string[]]>([
  [{}, added('voter')],
  [{ role: 'learner' }, ['promote n1 at n2']],
  // A dead voter needs no action here, because it is restarted later with its data.
  [{ role: 'voter', dead: ['n1'] }, []],
])(
  'after the faults, a node whose removal was requested becomes a voter again: %j',
  async (given, expected) => {
    const { time, did, nodes, readiness } = cluster(given);
    const members = membersOf(readiness, nodes) as RunMembers;
    await time.run(() => members.restore(() => {}));
    expect(did).toEqual([]);
    await time.run(() => members.remove(nodes[0], nodes[1]).then(() => members.restore(() => {})));
    expect(did).toEqual(['remove n1 at n2', ...expected]);
  },
);

test.each<readonly [Given, string | undefined, number]>([
  [{ role: 'voter' }, undefined, 0],
  [{}, 'n2 does not list n1 as a voter, although nobody asked to remove it', 30],
  [{ refusing: ['n2'] }, 'n3 does not list n1 as a voter, although nobody asked to remove it', 30],
  [{ role: 'learner' }, 'n1 does not list n1 as a voter, although nobody asked to remove it', 30],
  [{ refusing: ['n1', 'n2', 'n3'] }, undefined, 0],
])('the lists of all nodes that respond are compared: %j', async (given, expected, seconds) => {
  const { time, nodes, readiness } = cluster(given);
  expect(await time.run(async () => membersOf(readiness, nodes)?.disagreement(true))).toBe(expected);
  expect(Math.round(time.now() / 1e9)).toBe(seconds);
});

test.each<Given>([{ refusing: ['n2', 'n3'] }, { starts: Array.from({ length: 400 }, () => 'ends') }])(
  'an interrupt ends the attempts to add a node (%#)',
  async (given) => {
    const { time, nodes, readiness } = cluster(given);
    const interrupt = new AbortController();
    time.after(2000, () => interrupt.abort());
    await time.run(async () => membersOf(readiness, nodes, interrupt.signal)?.join(nodes[0], 'voter'));
    expect(Math.round(time.now() / 1e9)).toBe(2);
  },
);

test('members are not changed if one node existed before the run, and learners need `promote`', () => {
  const { nodes, readiness } = cluster();
  expect(membersOf(readiness, [...nodes, { ...nodes[0], restartedBy: 'systemd' }])).toBeUndefined();
  expect(membersOf(readiness, nodes)?.learners).toBe(true);
  expect(membersOf(cluster({ membership: { promote: undefined } }).readiness, nodes)?.learners).toBe(false);
});
