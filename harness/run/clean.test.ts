import { expect, test } from 'vitest';
import type { Leftover } from '../runtime.ts';
import { selectLeftovers } from './clean.ts';

const leftover = (what: string, run: string, more: Partial<Leftover> = {}): Leftover => ({
  what,
  run,
  inUse: false,
  remove: async () => {},
  ...more,
});
const found = [
  leftover('container', 'a'),
  leftover('own data', 'a', { recorded: ['/project/results/a/nodes/n1/data'] }),
  leftover('other data', 'b', { recorded: ['/project/results-2/b/nodes/n1/data'] }),
  leftover('network', 'c', { inUse: true }),
  leftover('container of another project in use', 'e', { inUse: true }),
  leftover('other data in use', 'd', { inUse: true, recorded: ['/other/results/d/nodes/n1/data'] }),
];

test.each([
  [
    undefined,
    false,
    {
      selected: ['container', 'own data'],
      inUse: ['network', 'container of another project in use', 'other data in use'],
      elsewhere: ['other data'],
    },
  ],
  [
    undefined,
    true,
    {
      selected: ['container', 'own data', 'network'],
      inUse: [],
      elsewhere: ['other data', 'container of another project in use', 'other data in use'],
    },
  ],
  ['b', false, { selected: ['other data'], inUse: [], elsewhere: [] }],
  ['d', false, { selected: [], inUse: ['other data in use'], elsewhere: [] }],
  ['d', true, { selected: ['other data in use'], inUse: [], elsewhere: [] }],
  ['e', true, { selected: ['container of another project in use'], inUse: [], elsewhere: [] }],
])('run %s, force %s', (run, force, expected) => {
  const isHere = (name: string): boolean => name === 'c';
  const groups = selectLeftovers(found, run, { force, results: '/project/results' }, isHere);
  expect(
    Object.fromEntries(Object.entries(groups).map(([name, some]) => [name, some.map(({ what }) => what)])),
  ).toEqual(expected);
});
