/** The rows of the catalog for progress and growth. catalog/progress.slow.test.ts runs them. */
import type { GivenOptions } from '../../harness/plan/test-options.ts';

export interface ProgressRow {
  readonly about: string;
  readonly system: string;
  readonly options: GivenOptions;
  readonly verdict: 'pass' | 'undecided' | 'violation';
  readonly hasBadNews?: true;
  /** What the verdict's sentence must say. */
  readonly says: RegExp;
}

const under = (failure: string): GivenOptions => ({ nemesis: `./test/progress/failure.ts:${failure}` });
const store = (failure: string, trouble: string, promise = 'clean') => ({
  system: './test/progress/system.ts',
  options: { ...under(failure), options: { trouble, promise } },
});
const raft = (failure: string, more: GivenOptions = {}) => ({
  system: 'raft',
  options: { ...under(failure), ...more },
});
const hoarding = (limit: string) => ({
  system: './test/progress/hoarding.ts',
  options: { ...under('down'), options: { limit } },
});
const serves = { verdict: 'pass', says: /Progress was checked (once|\d+ times)\.(?!.*although)/ } as const;

export const PROGRESS_ROWS: readonly ProgressRow[] = [
  {
    about: 'A correct quorum store has a node whose disk hangs.',
    ...store('hung-disk', 'none', 'partial'),
    ...serves,
  },
  {
    about: 'Two of its three nodes are down, so Labrys has to restart one first.',
    ...store('majority-down', 'none'),
    ...serves,
  },
  {
    about: 'A restarted node needs 8 s before it serves reads.',
    ...store('restarted', 'slow-start'),
    ...serves,
  },
  { about: 'One member is a witness, which never serves clients.', ...store('down', 'witness'), ...serves },
  {
    about: 'The store needs its first node, which is down.',
    ...store('down', 'needs-first'),
    verdict: 'violation',
    says: /^n2 and n3 served no read for 11.\d s, .* while n1 was down\..* under clean failures/,
  },
  {
    about: 'The same store promises no progress.',
    ...store('down', 'needs-first', 'none'),
    verdict: 'pass',
    says: /broke no promise: n2 and n3 served no read for 11/,
  },
  {
    about: 'The store waits for every node that answers pings, and the disk of one hangs.',
    ...store('hung-disk', 'trusts-pings', 'partial'),
    verdict: 'violation',
    says: /n1 had a disk that hung\..* under partial failures/,
  },
  {
    about: 'The same store promises progress only under clean failures.',
    ...store('hung-disk', 'trusts-pings'),
    verdict: 'pass',
    says: /broke no promise: .* n1 had a disk that hung/,
  },
  {
    about: 'A restarted node serves no read until it has served a write.',
    ...store('restarted', 'reads-need-write'),
    verdict: 'violation',
    says: /^n1 served no read .* although n1, n2 and n3 were healthy/,
  },
  { about: 'A Raft leader keeps a majority, but cannot reach one follower.', ...raft('one-link'), ...serves },
  {
    about: 'A Raft leader keeps one link into a majority of five nodes, and steps down.',
    ...raft('last-link', { nodes: 5 }),
    ...serves,
  },
  {
    about: 'The same leader does not step down.',
    ...raft('last-link', { nodes: 5, bug: 'no-check-quorum' }),
    verdict: 'violation',
    says: /(n\d) was connected only to n\d.* \1 kept its leadership/,
  },
  {
    about: 'It does not step down, and one node has no client.',
    ...raft('last-link', { nodes: 5, clients: 4, bug: 'no-check-quorum' }),
    verdict: 'violation',
    says: /kept its leadership/,
  },
  {
    about: 'It does not step down, but clients give up after 300 ms.',
    ...raft('last-link', { nodes: 5, deadline: '300ms', bug: 'no-check-quorum' }),
    verdict: 'undecided',
    says: /--deadline is too short/,
  },
  {
    about: 'Every Raft message was delayed by 20 s until just before the check.',
    ...raft('all-slow'),
    ...serves,
  },
  {
    about: 'A leader keeps every message for a node that is down.',
    ...hoarding('Infinity'),
    verdict: 'undecided',
    hasBadNews: true,
    says: /grew from \d+ kB/,
  },
  { about: 'The same leader keeps at most 1,000 messages.', ...hoarding('1000'), ...serves },
];

export const progressSection = (): string => `## Progress

These rows test the [progress check](../reference/progress.md) on [a Node program](../../test/progress/server.mjs) and on Raft, in the simulation.

| situation | verdict |
|---|---|
${PROGRESS_ROWS.map(({ about, verdict }) => `| ${about} | ${verdict} |`).join('\n')}`;
