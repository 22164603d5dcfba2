import { expect, test } from 'vitest';
import { neighbours, TOPOLOGIES } from './topology.ts';

const names = Array.from({ length: 25 }, (_, i) => `n${i}`);

test.each([2, 3, 4])('in tree%i, a node has a parent and up to that many children', (children) => {
  const links = neighbours(names, `tree${children}`);
  expect(links['n0']).toEqual(names.slice(1, children + 1));
  expect(links['n1']).toEqual(['n0', ...names.slice(children + 1, 2 * children + 1)]);
  expect(Object.values(links).flat()).toHaveLength(2 * (names.length - 1));
});

test.each(Object.keys(TOPOLOGIES))('%s connects all nodes, in both directions', (topology) => {
  const links = neighbours(names, topology);
  const reached = new Set(['n0']);
  for (const name of reached) for (const other of links[name] as readonly string[]) reached.add(other);
  expect(reached.size).toBe(names.length);
  for (const name of names)
    for (const other of links[name] as readonly string[]) expect(links[other]).toContain(name);
});
