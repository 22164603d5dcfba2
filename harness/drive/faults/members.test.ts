/**
 * Tests of membership changes. A bug in this code could erase the data of a healthy member or fail to add a member
 * back, and the system under test would be blamed for it.
 */
import { expect, test } from 'vitest';
import type { Node } from '../../runtime.ts';
import type { MemberRole, Membership, MembershipContext, System } from '../../system.ts';
import { traitsOf } from '../../traits.ts';
import { membersOf, type RunMembers } from './members.ts';
import type { Readiness } from '../start/ready.ts';
import { virtualTime } from '../testing/virtual-time.ts';

interface Given {
  /** The role of n1, which by default is not a member. The other nodes are voters. */
  readonly role?: MemberRole;
  readonly dead?: readonly string[];
  /** The nodes that reject all membership requests. */
  readonly refusing?: readonly string[];
  /** How n1 fails on each of its next starts. Once the list is used up, it starts normally and becomes ready. */
  readonly starts?: ('ends' | 'ends late' | 'hangs')[];
  readonly hangs?: boolean;
  /** Whether a new node asks to join, instead of being added. */
  readonly joins?: boolean;
  /** Whether a node that asks to join is first added as a learner. */
  readonly addsLearner?: boolean;
  /** A member that lists n1 whatever happens. */
  readonly outdated?: string;
  /** The members whose lists are frozen, with the nodes that they list. The test may change it. */
  readonly frozen?: Map<string, readonly string[]>;
  readonly restartsOthers?: boolean;
  readonly membership?: Partial<Membership>;
}

/** Creates three nodes that record every action performed on them. */
function cluster(given: Given = {}) {
  const { dead = [], refusing = [], starts = [], hangs = false, membership, joins = false } = given;
  const time = virtualTime();
  const did: string[] = [];
  const down = new Set(dead);
  let { role } = given;
  let isHanging = hangs;
  const nodes = ['n1', 'n2', 'n3'].map((name) => ({
    name,
    state: async () => (down.has(name) ? 'dead' : 'running'),
    kill: async () => void (down.add(name), did.push(`kill ${name}`)),
    wipe: async () => void did.push(`wipe ${name}`),
    start: async () => {
      if (!down.has(name)) return;
      const start = starts.shift();
      did.push(`start ${name}`);
      isHanging = start === 'hangs' || start === 'ends late';
      if (start === 'ends late') time.after(500, () => down.add(name));
      if (start !== 'ends') down.delete(name);
    },
    lastLines: () => [],
  })) as unknown as readonly [Node, Node, Node];
  const ask = (at: Node): void => {
    if (refusing.includes(at.name)) throw new Error(`${at.name} refuses`);
  };
  const change = (at: Node, what: string, to: MemberRole | undefined): void => {
    ask(at);
    did.push(`${what} at ${at.name}`);
    role = to;
  };
  const system: Partial<System> = {
    readySeconds: 1,
    ready: async ({ name }) => {
      if (down.has(name) || (name === 'n1' && isHanging)) throw new Error('not ready');
    },
    membership: {
      list: async (at) => {
        ask(at);
        const frozen = given.frozen?.get(at.name);
        if (frozen) return frozen.map((node) => ({ node, id: node, role: 'voter' }));
        const others = ['n2', 'n3'].map((node) => ({ node, id: node, role: 'voter' as const }));
        // A removed node still believes that it is a voter.
        const own = role ?? (at.name === 'n1' || at.name === given.outdated ? 'voter' : undefined);
        return own ? [...others, { node: 'n1', id: 'n1', role: own }] : others;
      },
      remove: async ({ name }, at) => change(at, `remove ${name}`, undefined),
      [joins ? 'join' : 'add']: async ({ name }: Node, at: Node, _: unknown, as: MemberRole) =>
        change(at, `${joins ? 'join' : 'add'} ${name} as ${as}`, as),
      ...(given.addsLearner && {
        add: async ({ name }, at) => change(at, `add ${name} as learner`, 'learner'),
      }),
      promote: async ({ name }, at) => change(at, `promote ${name}`, 'voter'),
      ...membership,
    },
  };
  const readiness = { system, time, traits: traitsOf('sim', {}) } as unknown as Readiness;
  const changes: string[] = [];
  const members = membersOf(readiness, nodes, undefined, {
    onChange: (what) => void changes.push(what),
    onErased: () => {},
    needsRunning: (node) => void (given.restartsOthers && node.start()),
  }) as RunMembers;
  const join = (as: MemberRole, first?: Node) => time.run(() => members.join(nodes[0], as, undefined, first));
  return { time, did, changes, nodes, readiness, members, join };
}

const refused = (): Promise<never> => Promise.reject(new Error('refused'));
const added = (as: MemberRole, at = 'n2') => ['kill n1', `add n1 as ${as} at ${at}`, 'start n1'];

test.each<readonly [string, Given, MemberRole, readonly string[]]>([
  ['a voter that is ready is left alone', { role: 'voter' }, 'voter', []],
  ['so is a learner', { role: 'learner' }, 'learner', []],
  ['a removed node is added', {}, 'voter', added('voter')],
  ['a dead voter is started with its data', { role: 'voter', dead: ['n1'] }, 'voter', ['start n1']],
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
  [
    'members that have exited are restarted',
    { dead: ['n2', 'n3'], restartsOthers: true },
    'voter',
    ['start n2', 'start n3', ...added('voter')],
  ],
  [
    'a node that asks to join is wiped and started first',
    { joins: true },
    'voter',
    ['kill n1', 'wipe n1', 'start n1', 'join n1 as voter at n2'],
  ],
  [
    'it asks even if it has already been added in a lesser role',
    { joins: true, addsLearner: true },
    'voter',
    ['kill n1', 'add n1 as learner', 'start n1', 'join n1 as voter'],
  ],
  [
    'if it exits after it has joined, it is restarted with its data',
    { joins: true, starts: ['ends late'] },
    'voter',
    ['kill n1', 'wipe n1', 'start n1', 'join n1 as voter', 'start n1'],
  ],
  [
    'such a node is removed before it is wiped',
    { joins: true, role: 'learner', dead: ['n1'] },
    'voter',
    ['kill n1', 'remove n1 at n2', 'wipe n1', 'start n1', 'join n1 as voter at n3'],
  ],
])('%s', async (_, given, as, expected) => {
  const { did, join } = cluster(given);
  await join(as);
  const withoutMember = (what: string): string => (given.joins ? what.replace(/ at n\d/, '') : what);
  expect(did.map(withoutMember)).toEqual(expected.map(withoutMember));
});

test.each<Given>([
  { role: 'voter', hangs: true },
  { joins: true, outdated: 'n3' },
])('a node that a member still lists as a voter is not erased: %j', async (given) => {
  const { time, did, nodes, members, join } = cluster(given);
  if (given.joins) await time.run(() => members.remove(nodes[0], nodes[1]));
  await expect(join('voter')).rejects.toThrow(/did not become ready|n1 was still listed/);
  expect(did.filter((what) => /^(add|wipe)/.test(what))).toEqual([]);
});

test.each<readonly [Partial<Membership>, readonly string[]]>([
  [{}, ['n2 no longer lists n1', 'n2 lists n1 as a learner', 'n2 lists n1 as a voter']],
  [{ remove: refused }, []],
])('only the changes that happened are confirmed (%#)', async (membership, expected) => {
  const { time, changes, nodes, members, join } = cluster({ role: 'voter', membership });
  await time.run(() => members.remove(nodes[0], nodes[1]).catch(() => {}));
  await join('learner');
  await join('voter');
  expect(changes).toEqual(expected);
});

test('a new voter is not added again because one member lags', async () => {
  const { did, changes, join } = cluster({ frozen: new Map([['n2', ['n2', 'n3']]]) });
  await join('voter');
  expect([did, changes]).toEqual([added('voter'), ['n3 lists n1 as a voter']]);
});

test.each([[[]], [['n2', 'n3']]])(
  'a node whose removal was refused is not erased because one member lists %j',
  async (listed) => {
    const { time, did, nodes, members, join } = cluster({
      role: 'voter',
      frozen: new Map([['n2', listed]]),
      membership: { remove: refused },
    });
    await time.run(() => members.remove(nodes[0], nodes[2]).catch(() => {}));
    await join('voter');
    await time.run(() => members.restore(() => {}));
    expect(did).toEqual([]);
  },
);

test('a node whose removal took effect without a response is added again, although one member lags', async () => {
  const frozen = new Map([['n3', ['n1', 'n2', 'n3']]]);
  const { time, did, nodes, members } = cluster({ frozen, membership: { remove: refused } });
  time.after(8000, () => frozen.clear());
  await time.run(() => members.remove(nodes[0], nodes[1]).catch(() => members.restore(() => {})));
  expect(did).toEqual(added('voter'));
});

test('a new voter that exits because a removal has arrived late is added again', async () => {
  const { time, did, nodes, readiness, join } = cluster({ joins: true, starts: ['ends late', 'hangs'] });
  time.after(
    400,
    () => void readiness.system.membership?.remove(nodes[0], nodes[1], {} as MembershipContext),
  );
  await join('voter');
  expect(did.filter((what) => what.startsWith('join'))).toHaveLength(2);
});

test('a node that vanishes after it has rejoined is reported, and not replaced', async () => {
  const { time, did, nodes, readiness, members, join } = cluster();
  await join('voter');
  await readiness.system.membership?.remove(nodes[0], nodes[1], {} as MembershipContext);
  await time.run(() => members.restore(() => {}));
  expect(did).toEqual([...added('voter'), 'remove n1 at n2']);
  expect(await time.run(() => members.disagreement(false))).toMatch(/although it was added again$/);
});

test('a node that the system claims to have added, but does not list, has not joined', async () => {
  const { changes, join } = cluster({ membership: { add: async () => {} } });
  await expect(join('voter')).rejects.toThrow('n1 was added, but was not listed as a voter within 60 s');
  expect(changes).toEqual([]);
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

test('a cluster that has refused two nodes is not asked for long, until it accepts one again', async () => {
  const refusing: string[] = [];
  const { time, nodes, members, join } = cluster({ role: 'voter', refusing });
  await time.run(() => members.remove(nodes[0], nodes[1]));
  refusing.push('n2', 'n3');
  const secondsToFail = async (): Promise<number> => {
    const since = time.now();
    await expect(join('learner')).rejects.toThrow('could list the members');
    return Math.round((time.now() - since) / 1e9);
  };
  expect([await secondsToFail(), await secondsToFail(), await secondsToFail()]).toEqual([60, 60, 5]);
  refusing.length = 0;
  await join('learner');
  refusing.push('n2', 'n3');
  expect(await secondsToFail()).toBe(60);
});

test('nodes that fail to become ready do not shorten the retries', async () => {
  const refusing: string[] = [];
  const { time, nodes, members, join } = cluster({ role: 'voter', refusing, starts: ['hangs', 'hangs'] });
  await time.run(() => members.remove(nodes[0], nodes[1]));
  for (const _ of [1, 2]) await expect(join('voter')).rejects.toThrow('did not become ready');
  refusing.push('n2', 'n3');
  await expect(join('voter')).rejects.toThrow('within 60 s');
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
  [{ role: 'voter' }, added('voter')],
  [{ role: 'learner', membership: { remove: refused } }, ['promote n1 at n2']],
  // A dead voter needs no action here, because it is restarted later with its data.
  [{ role: 'voter', dead: ['n1'], membership: { remove: refused } }, []],
])(
  'after the faults, a node whose removal was requested becomes a voter again: %j',
  async (given, expected) => {
    const { time, did, nodes, readiness } = cluster(given);
    const members = membersOf(readiness, nodes) as RunMembers;
    await time.run(() => members.restore(() => {}));
    expect(did).toEqual([]);
    await time.run(() =>
      members
        .remove(nodes[0], nodes[1])
        .catch(() => {})
        .then(() => members.restore(() => {})),
    );
    expect(did.filter((what) => !what.startsWith('remove'))).toEqual(expected);
  },
);

test.each<readonly [Given, string | undefined, number]>([
  [{ role: 'voter' }, undefined, 0],
  [{}, 'n2 does not list n1 as a voter, although nobody asked to remove it', 30],
  [{ refusing: ['n2'] }, 'n3 does not list n1 as a voter, although nobody asked to remove it', 30],
  [{ role: 'learner' }, 'n1 does not list n1 as a voter, although nobody asked to remove it', 30],
  [{ refusing: ['n1', 'n2', 'n3'] }, undefined, 0],
  [
    { role: 'voter', frozen: new Map([['n3', ['n3', 'n2', 'n1', 'n4']]]) },
    'n1 lists the voters n1 (ID n1), n2 (ID n2), n3 (ID n3), but n3 lists n1 (ID n1), n2 (ID n2), n3 (ID n3), n4 (ID n4)',
    30,
  ],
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
