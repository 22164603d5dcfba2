import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { seeded } from '../../harness/random.ts';
import { CLIENTS, type Link } from '../../harness/runtime.ts';
import { leavesMajority, majorityOf } from '../../harness/quorum.ts';
import { allLinks, randomShape, type ShapeName } from './shapes.ts';

const names = (n: number): string[] => Array.from({ length: n }, (_, i) => `n${i + 1}`);
const sized = (min: number): fc.Arbitrary<readonly [nodes: string[], seed: number]> =>
  fc.tuple(fc.integer({ min, max: 9 }).map(names), fc.integer());

function shapeOf(name: ShapeName, nodes: readonly string[], seed: number, single = 'n1') {
  const shape = randomShape(name, nodes, single, seeded(seed));
  if (shape === undefined) throw new Error(`the shape ${name} is not possible with ${nodes.length} nodes`);
  const cut = new Set(shape.cut.map(({ from, to }) => `${from} ${to}`));
  return {
    ...shape,
    receives: (to: string, from: string): boolean => to === from || !cut.has(`${from} ${to}`),
  };
}

/** Checks a property of a partition shape for random seeds, with between `min` and 9 nodes. */
async function always(
  name: ShapeName,
  min: number,
  check: (shape: ReturnType<typeof shapeOf>, nodes: readonly string[]) => void,
): Promise<void> {
  await fc.assert(
    fc.property(sized(min), ([nodes, seed]) => {
      check(shapeOf(name, nodes, seed, nodes.at(-1)), nodes);
    }),
  );
}

const shapes: readonly [ShapeName, number][] = [
  ['halves', 2],
  ['one', 2],
  ['majority', 3],
  ['majorities-ring', 3],
  ['bridge', 3],
  ['leader', 2],
  ['one-way', 2],
  ['clients', 2],
];

test.each(shapes)('%s: cuts at least one link, none twice, and only existing ones', async (name, min) => {
  await always(name, min, ({ cut }, nodes) => {
    const links = new Set(allLinks(name === 'clients' ? [...nodes, CLIENTS] : nodes).map(asText));
    expect(cut.length).toBeGreaterThan(0);
    expect(new Set(cut.map(asText)).size).toBe(cut.length);
    for (const link of cut) expect(links.has(asText(link))).toBe(true);
  });
});

test.each(shapes)('%s: nodes that are not affected stay connected', async (name, min) => {
  await always(name, min, ({ hit, receives }, nodes) => {
    const rest = nodes.filter((node) => !hit.includes(node));
    for (const a of rest) for (const b of rest) expect(receives(a, b)).toBe(true);
  });
});

test.each(shapes)('%s: each affected node has lost at least one link', async (name, min) => {
  await always(name, min, ({ hit, cut }) => {
    expect(hit.length).toBeGreaterThan(0);
    for (const node of hit) expect(cut.some(({ from, to }) => from === node || to === node)).toBe(true);
  });
});

test.each(['halves', 'one', 'majority', 'bridge', 'leader'] as const)(
  '%s: cuts links in both directions',
  async (name) => {
    await always(name, 3, ({ cut }) => {
      const texts = new Set(cut.map(asText));
      for (const { from, to } of cut) expect(texts.has(asText({ from: to, to: from }))).toBe(true);
    });
  },
);

test('halves: the sides differ by at most one node', async () => {
  await always('halves', 2, ({ hit }, nodes) => {
    expect(hit.length).toBe(Math.floor(nodes.length / 2));
  });
});

test('one: one node is isolated', async () => {
  await always('one', 2, ({ hit, cut }, nodes) => {
    expect(hit.length).toBe(1);
    expect(cut.length).toBe(2 * (nodes.length - 1));
  });
});

test('leader: the leader is isolated', async () => {
  await always('leader', 2, ({ hit, cut }, nodes) => {
    expect(hit).toEqual([nodes.at(-1)]);
    expect(cut.length).toBe(2 * (nodes.length - 1));
  });
});

test('majority: a majority stays connected', async () => {
  await always('majority', 3, ({ hit, cut }, nodes) => {
    expect(nodes.length - hit.length).toBeGreaterThanOrEqual(majorityOf(nodes.length));
    expect(leavesMajority(nodes, cut, new Set())).toBe(true);
  });
});

test('majorities-ring: each node reaches a different majority', async () => {
  await always('majorities-ring', 3, ({ receives }, nodes) => {
    const groups = nodes.map((to) => nodes.filter((from) => receives(to, from)));
    for (const some of groups) expect(some.length).toBe(majorityOf(nodes.length));
    expect(new Set(groups.map((some) => some.join())).size).toBe(nodes.length);
  });
});

test('bridge: one node is connected to all others, which form two separate groups', async () => {
  await always('bridge', 3, ({ receives }, nodes) => {
    const bridges = nodes.filter((node) =>
      nodes.every((other) => receives(node, other) && receives(other, node)),
    );
    expect(bridges.length).toBe(1);
    const sides = new Set(nodes.map((node) => nodes.filter((other) => receives(node, other)).join()));
    expect(sides.size).toBe(3);
  });
});

test('one-way: all cuts have the same direction', async () => {
  await always('one-way', 2, ({ cut, hit }, nodes) => {
    const [from, to] = [new Set(cut.map((link) => link.from)), new Set(cut.map((link) => link.to))];
    expect(from.intersection(to).size).toBe(0);
    expect(cut.length).toBe(hit.length * (nodes.length - hit.length));
  });
});

test('one-way: the seed chooses the direction', () => {
  const directions = Array.from({ length: 50 }, (_, seed) => {
    const { cut, hit } = shapeOf('one-way', names(5), seed);
    return hit.includes(cut[0]?.to ?? '');
  });
  expect(new Set(directions).size).toBe(2);
});

test('randomShape returns undefined if there are too few nodes', () => {
  expect(randomShape('bridge', names(2), 'n1', seeded(1))).toBeUndefined();
  expect(randomShape('majorities-ring', names(2), 'n1', seeded(1))).toBeUndefined();
  expect(randomShape('halves', names(1), 'n1', seeded(1))).toBeUndefined();
});

test('leavesMajority requires a majority of nodes that are running and connected', () => {
  const nodes = names(5);
  const { cut } = shapeOf('one', nodes, 1);
  const alone = cut[0]?.from ?? '';
  const others = nodes.filter((node) => node !== alone);
  expect(leavesMajority(nodes, cut, new Set())).toBe(true);
  expect(leavesMajority(nodes, cut, new Set(others.slice(0, 1)))).toBe(true);
  expect(leavesMajority(nodes, cut, new Set(others.slice(0, 2)))).toBe(false);
  expect(leavesMajority(nodes, allLinks(nodes), new Set())).toBe(false);
});

function asText({ from, to }: Link): string {
  return `${from} ${to}`;
}
