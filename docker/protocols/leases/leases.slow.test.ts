import { expect, test } from 'vitest';
import { simulatedTrial } from '../../../harness/kit/testing/simulated-trial.ts';
import protocol from './leases.ts';
import { leaseRules } from './rules.ts';

test.each([
  ['grants nothing for a whole lease after its restart', { lease: '5000', drift: '3' }, 802_151],
  ['grants nothing for longer than other systems need', { lease: '20000', drift: '1' }, 1],
])('a lock service causes no false positive if it %s', async (_, options, seed) => {
  const trial = {
    workload: 'lock',
    nemesis: 'kill:all',
    time: '8s',
    nodes: 2,
    clients: 1,
    rate: 5,
    options,
    with: { locks: '10', hold: '900' },
  };
  const { kinds, violations } = await simulatedTrial('leases', trial, seed);
  expect({ kinds, violations }).toEqual({ kinds: [], violations: [] });
});

test('a late request may replace a later one of its holder that has expired', () => {
  const request = (number: number) => ({ key: 'x', holder: 'other', number });
  const brokenAfter = (ms: number): string[] => {
    const broken: string[] = [];
    let now = 0;
    const host = {
      id: 'n1',
      peers: ['n2'],
      clock: { monotonic: () => now, wall: () => now },
      disk: new Map(),
      broken: (rule: string) => broken.push(rule),
    };
    const rules = leaseRules.rules?.(host as never, undefined as never, {
      options: { lease: '500', drift: '1' },
      bug: undefined,
    });
    rules?.answers?.grant?.(request(5), 'n2')?.(true);
    now = ms;
    rules?.answers?.grant?.(request(4), 'n2')?.(true);
    return broken;
  };
  expect(brokenAfter(499)).toEqual(['replaced the lease of x with an earlier request from its holder']);
  expect(brokenAfter(500)).toEqual([]);
});

test.each([
  [{ lease: '0', drift: '1' }, 'lease should be a whole number of milliseconds, at least 1, but is 0'],
  [{ lease: '1000', drift: '0.9' }, 'drift should be a number of at least 1, but is 0.9'],
])('invalid options are rejected: %j', (options, message) => {
  expect(() => protocol({ options, bug: undefined })).toThrow(message);
});
