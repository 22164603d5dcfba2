/** The rows of the catalog for errors, recovery, jobs and whole swarms. troubles.slow.test.ts runs them. */
import type { GivenOptions } from '../../harness/plan/test-options.ts';
import { QUEUE_PROMISES } from '../../workloads/testing/job-workers.ts';

export interface Trouble {
  /** The value of the troubled store's option `trouble`. */
  readonly name: string;
  readonly about: string;
  readonly options: GivenOptions;
  readonly verdict: 'pass' | 'undecided' | 'violation';
  /** The name of the system file in `troubled/`, if the row needs other limits than those of `system.ts`. */
  readonly file?: 'quota' | 'elections';
  /** What the verdict's sentence must say. */
  readonly says?: RegExp;
}

const CALM = { workload: 'register' } as const;
const RESTARTS = { ...CALM, nemesis: 'kill:all', nemesisInterval: '3s', quorum: 'always' } as const;
const EARLY_RESTART = { ...RESTARTS, time: '20s', onlyFaults: [0], with: { perKey: 5000 } } as const;
const TRANSACTIONS = { ...RESTARTS, workload: 'list-append' } as const;
const QUEUE = { ...RESTARTS, workload: 'queue', with: { promise: 'total', enqueue: 0.3 } } as const;
const { lease, backoff, within } = QUEUE_PROMISES;
const JOBS = { ...RESTARTS, workload: 'jobs', rate: 20, with: { lease, backoff, within } } as const;
const LONG_JOBS = { ...JOBS, with: { lease, backoff, within: 8000, work: 2 * lease } } as const;
const LATE_FAULT = { time: '12s', nemesisInterval: '6s' } as const;
const OUTAGES = {
  ...RESTARTS,
  nemesis: 'kill:one',
  nemesisInterval: '500ms',
  onlyFaults: [1],
  outages: true,
} as const;
const TWO_RESTARTS = { ...RESTARTS, time: '12s', nemesisInterval: '2s', onlyFaults: [0, 1] } as const;
const COMPACTIONS = { ...CALM, nemesis: 'admin-crash', nemesisInterval: '1s', time: '20s' } as const;
const LOCKS = { ...RESTARTS, workload: 'lock', time: '12s', with: { locks: 1, hold: 200 } } as const;
const SWARM = { ...CALM, nemesis: 'swarm', time: '90s', rate: 30 } as const;
/** The first fault is a kill that is skipped to keep the majority, but the simulation's delays begin all the same. */
const SKIPPED_KILL = {
  ...CALM,
  nemesis: 'kill:one,duplicate',
  nemesisInterval: '2s',
  onlyFaults: [3, 4],
  quorum: 'never',
  nodes: 2,
  time: '20s',
} as const;
const DEPOSITIONS = { ...RESTARTS, nemesis: 'kill:leader', nemesisInterval: '1500ms', time: '45s' } as const;
const UNEXPLAINED = /no fault explains/;
const LASTING = /errors still occurred/;

const passes = (name: string, options: GivenOptions, about: string): Trouble => ({
  name,
  about,
  options,
  verdict: 'pass',
});
const doubts = (name: string, options: GivenOptions, says: RegExp, about: string): Trouble => ({
  ...passes(name, options, about),
  verdict: 'undecided',
  says,
});

export const TROUBLES: readonly Trouble[] = [
  doubts(
    'read-errors',
    CALM,
    UNEXPLAINED,
    'One read in thirty ends with an error, although there is no fault.',
  ),
  doubts(
    'write-errors',
    CALM,
    UNEXPLAINED,
    'One write in thirty ends with an error, although there is no fault.',
  ),
  doubts(
    'returns-errors',
    { ...CALM, time: '30s' },
    /expects the result of an update that has succeeded/,
    'One write in thirty has no effect, and its client returns the error instead of throwing it.',
  ),
  doubts('drops-requests', { ...CALM, time: '12s' }, /no answer/, 'One request in thirty is never answered.'),
  doubts(
    'bad-checksums',
    RESTARTS,
    /checksum mismatch/,
    'Requests report a wrong checksum for 1.5 s after a restart.',
  ),
  {
    name: 'forbidden-error',
    about: 'After a restart, the store returns an error that its client throws as a `Violation`.',
    options: RESTARTS,
    verdict: 'violation',
    says: /must never occur.*assertion failed/,
  },
  passes('conflicts', CALM, 'One request in thirty is refused, and the client throws `NotApplied`.'),
  passes(
    'declared-errors',
    CALM,
    'One request in thirty ends with an error that is listed in `expectedErrors`.',
  ),
  passes(
    'passes-on-errors',
    SKIPPED_KILL,
    'A request fails when the simulation breaks its connection, although no fault is active.',
  ),
  doubts(
    'never-reconnects',
    SKIPPED_KILL,
    LASTING,
    'After the simulation has broken a connection, one request in four fails for good.',
  ),
  passes('lock-waits', RESTARTS, 'At all times, one request in thirty is answered only after its deadline.'),
  passes('slow-start', CALM, 'All requests fail during the first two seconds of the cluster.'),
  passes('slow-recovery', RESTARTS, 'All requests fail for 1.5 s after a restart.'),
  doubts('relapses', RESTARTS, LASTING, 'From 1.5 s after a restart on, one request in four fails for good.'),
  doubts(
    'hangs-after-restart',
    RESTARTS,
    /no answer/,
    'After a restart, one request in seven is never answered.',
  ),
  passes('safe-mode-ends', TWO_RESTARTS, 'After a second restart, the store refuses writes for 35 s.'),
  {
    name: 'safe-mode-stays',
    about: 'After a second restart, the store refuses writes for good.',
    options: TWO_RESTARTS,
    verdict: 'violation',
    says: /no write succeeded/,
  },
  {
    ...passes(
      'leader-warms-up',
      { ...DEPOSITIONS, onlyFaults: [0, 1, 2, 3, 4, 5, 6, 7] },
      'A new leader refuses writes for 3 s, and eight leaders in a row are killed.',
    ),
    file: 'elections',
  },
  {
    ...doubts(
      'leader-stalls',
      { ...DEPOSITIONS, onlyFaults: [0, 1] },
      /no write was acknowledged/,
      'A new leader refuses writes for 20 s, and two leaders in a row are killed.',
    ),
    file: 'elections',
  },
  doubts('never-writes', RESTARTS, /no write succeeded/, 'Every write is refused from the start.'),
  doubts(
    'fills-up',
    CALM,
    /the quota is used up/,
    'After 3 s, every write is refused for good, although there is no fault.',
  ),
  doubts('wedges', CALM, /no answer/, 'Shortly before the end of the load, writes begin to hang for good.'),
  passes(
    'primary-moves',
    TRANSACTIONS,
    'Only one node accepts transactions that write, and after a restart it is another one.',
  ),
  doubts(
    'primary-is-gone',
    TRANSACTIONS,
    /txn failed in/,
    'After a restart, every node accepts only the transactions that do not write.',
  ),
  passes('backups', CALM, 'Writes are refused for three of every four seconds.'),
  doubts('login-damaged', RESTARTS, /users is corrupt/, 'Opening one of the clients reports damaged data.'),
  doubts(
    'login-fails',
    CALM,
    UNEXPLAINED,
    'Opening one of the clients ends with an error, although there is no fault.',
  ),
  passes('login-refused', CALM, 'One of the clients is refused, and throws `NotApplied` when it is opened.'),
  doubts(
    'cas-stays-dead',
    RESTARTS,
    /cas failed in/,
    'After a restart, one kind of operation is refused for good.',
  ),
  doubts(
    'cas-cannot-write',
    RESTARTS,
    /cas failed in/,
    'After a restart, a compare-and-set is refused for good whenever its comparison succeeds.',
  ),
  doubts(
    'half-turned-away',
    EARLY_RESTART,
    /status 503/,
    'After a restart, half of all requests get 503 for good.',
  ),
  passes('turns-away-briefly', RESTARTS, 'The same happens for only 8 s.'),
  doubts(
    'node-stays-dead',
    RESTARTS,
    /failed in .* at n3/,
    'After a restart, one node refuses everything for good.',
  ),
  {
    name: 'restarts-only-once',
    about: 'A node survives its first restart, but cannot start again when `--outages` has killed it.',
    options: OUTAGES,
    verdict: 'violation',
    says: /did not come back/,
  },
  doubts(
    'stuck-until-restart',
    OUTAGES,
    /failed in .* at n3/,
    'After a restart, one node refuses everything until it is restarted again, as `--outages` would do.',
  ),
  doubts(
    'throttled-until-restart',
    OUTAGES,
    /the rate limit is exceeded/,
    'After a restart, one node throttles most requests until it is restarted again.',
  ),
  doubts(
    'crawls-until-restart',
    OUTAGES,
    /the response took/,
    'After a restart, one node takes 2 s for each request until it is restarted again.',
  ),
  passes('warms-up-slowly', OUTAGES, 'After a restart, one node takes 2 s for each request for 50 s.'),
  doubts('node-stops', CALM, /failed in .* at n3/, 'After 3 s, one node refuses everything for good.'),
  doubts(
    'node-stops',
    EARLY_RESTART,
    /failed in .* at n3/,
    'One node works for 3 s after a restart, and then refuses everything for good.',
  ),
  doubts(
    'key-stays-locked',
    EARLY_RESTART,
    /the key is locked/,
    'After a restart, the writes to one key are refused for good.',
  ),
  doubts(
    'locked-while-slow',
    EARLY_RESTART,
    /the key is locked/,
    'The same happens while one node is slow for a minute.',
  ),
  passes('lock-expires', EARLY_RESTART, 'The writes to one key are refused for 8 s after a restart.'),
  doubts(
    'pool-shrinks',
    EARLY_RESTART,
    /the pool is exhausted/,
    'After a restart, eleven of twelve writes are refused for good.',
  ),
  passes('contention', EARLY_RESTART, 'Three of four writes are refused at all times.'),
  doubts(
    'new-keys-refused',
    { ...EARLY_RESTART, with: { perKey: 30 } },
    /no room for another key/,
    'After a restart, the first write to each new key is refused for good.',
  ),
  doubts(
    'old-key-unreadable',
    { ...RESTARTS, ...LATE_FAULT, with: { perKey: 20 } },
    /no fault explains.*the archive is offline/,
    'After a restart, one node cannot read a key that only the final reads ask for.',
  ),
  passes(
    'archive-warms-up',
    { ...RESTARTS, ...LATE_FAULT, with: { perKey: 20 } },
    'One node cannot read such a key for 4 s after a restart.',
  ),
  doubts(
    'login-stays-dead',
    EARLY_RESTART,
    /the account is locked/,
    'After a restart, one of the clients can never be opened again.',
  ),
  {
    ...passes(
      'rate-limit',
      EARLY_RESTART,
      'Each node admits 100 requests in a minute, which the limit `slowdown` allows.',
    ),
    file: 'quota',
  },
  doubts(
    'stays-throttled',
    EARLY_RESTART,
    /the rate limit is exceeded/,
    'After a restart, a rate limit refuses eleven of twelve requests, however slowly they come.',
  ),
  doubts('crawls', RESTARTS, /the response took/, 'After a restart, every request takes 2 s for good.'),
  doubts(
    'often-crawls',
    { ...RESTARTS, ...LATE_FAULT },
    /the response took/,
    'After a restart, every fifth request takes 2 s for good.',
  ),
  passes(
    'stalls-at-times',
    { ...CALM, time: '34s', clients: 60, rate: 30 },
    'All requests wait during the last 2.5 s of every 11 s, but the control ends before the first of these stalls.',
  ),
  passes('cold-cache', RESTARTS, 'Every request takes 2 s for the first 20 s after a restart.'),
  doubts(
    'abandons-jobs',
    { ...JOBS, with: { ...JOBS.with, work: 200 } },
    /errors still occurred.*closed the connection/,
    'From the time of the faults on, one of two workers abandons its longer jobs.',
  ),
  doubts(
    'cancel-stays-dead',
    { ...JOBS, with: { ...JOBS.with, delay: 1000, work: 200 }, rate: 8 },
    /cancel failed in/,
    'After a restart, the queue declines every cancellation.',
  ),
  doubts(
    'stops-confirming',
    JOBS,
    /No fault explains/,
    'After a restart, one of two workers no longer confirms the jobs that it has run.',
  ),
  doubts(
    'consumer-gives-up',
    QUEUE,
    /dequeue failed in .* at n3/,
    'After a restart, one node’s consumers always find the queue empty.',
  ),
  passes('none', QUEUE, 'A correct queue is restarted.'),
  doubts(
    'worker-gives-up',
    JOBS,
    /n3 started its last job/,
    'After a restart, one of two workers takes no more jobs.',
  ),
  doubts(
    'runs-twice',
    { ...JOBS, ...LATE_FAULT, nemesis: 'pause' },
    /No fault explains/,
    'Every job runs twice, also long before the first pause.',
  ),
  doubts(
    'some-run-twice',
    { ...JOBS, with: { ...JOBS.with, work: 200 } },
    /No fault explains/,
    'After a restart, one job in ten runs twice, but only while jobs are added in batches.',
  ),
  doubts(
    'one-job-loops',
    { ...JOBS, time: '12s', onlyFaults: [0] },
    /No fault explains/,
    'After a restart, the completion of one job is never stored, so that it runs again after every lease.',
  ),
  doubts(
    'rare-errors',
    { ...RESTARTS, nemesisInterval: '1s', outages: true },
    LASTING,
    'One request in eighty ends with an error, and a fault is close during the whole load.',
  ),
  doubts(
    'done-not-stored',
    { ...JOBS, ...LATE_FAULT },
    /No fault explains/,
    'A restart repeats jobs that had finished long before.',
  ),
  {
    name: 'drops-late-jobs',
    about: 'A job is lost after the load has ended, although the jobs before and after it run.',
    options: { ...JOBS, nemesis: 'none' },
    verdict: 'violation',
    says: /never ran/,
  },
  passes('none', JOBS, 'A correct job queue is restarted, and repeats the jobs that were running.'),
  doubts(
    'renewal-dies',
    LONG_JOBS,
    /still running it. No fault explains/,
    'After a restart, leases are no longer renewed, so long jobs run twice.',
  ),
  passes('renews', LONG_JOBS, 'Jobs outlast their first lease, which is renewed.'),
  passes('standby', JOBS, 'Only one worker is active, and another one takes over after a restart.'),
  {
    name: 'batch-forgotten',
    about: 'A write is forgotten if the client sends it in the form `batch`.',
    options: { ...CALM, forms: ['batch'] },
    verdict: 'violation',
  },
  passes('batches', { ...CALM, forms: ['batch'] }, 'Some writes are sent in the form `batch`.'),
  {
    name: 'copy-differs',
    about: 'A copy of the data that no client reads differs from the others.',
    options: CALM,
    verdict: 'violation',
    says: /disagree about their copies/,
  },
  {
    name: 'copy-rewritten-in-place',
    about: 'A compaction truncates a copy before it rewrites it, and the node is killed in between.',
    options: COMPACTIONS,
    verdict: 'violation',
    says: /disagree about their copies/,
  },
  passes(
    'copy-replaced',
    COMPACTIONS,
    'A compaction replaces a copy atomically, and the node is killed meanwhile.',
  ),
  passes('copy-lags', CALM, 'One copy is still changing when the stored data is checked.'),
  doubts(
    'copy-unreadable',
    CALM,
    /could not be checked/,
    'The check of the stored data always ends with an error.',
  ),
  passes('copy-busy', CALM, 'The first three checks of the stored data end with an error.'),
  passes(
    'locks-expire',
    LOCKS,
    'Locks have no fencing tokens, and every outage lasts longer than a lease, so no lock can survive a kill.',
  ),
  {
    name: 'forgets-locks',
    about: 'Locks have no fencing tokens, and are forgotten in a restart that is shorter than a lease.',
    options: { ...LOCKS, nemesis: 'crash-loop:all' },
    verdict: 'violation',
    says: /held|holders/,
  },
  doubts('rare-damage', SWARM, /checksum mismatch/, 'In one test of a swarm, reads report a wrong checksum.'),
  passes('slow-recovery', SWARM, 'In a swarm, all requests fail for 1.5 s after each restart.'),
];

const REQUIRED = { pass: 'must pass', undecided: 'must be undecided', violation: 'must report a violation' };

/** Returns the section of docs/results/catalog.md that lists the rows. */
export const troublesSection = (): string => `## Errors, recovery, jobs and swarms

The data of the [troubled store](../../test/catalog/troubled/node.ts) is consistent in most rows, but other things go wrong. Each row is a value of its option \`trouble\`, and is run once in the simulation.
The rows that must pass show correct but unusual behavior. See [how calls end](../reference/verdicts.md#errors).

| trouble | workload | what happens | the test |
|---|---|---|---|
${TROUBLES.map(({ name, options, about, verdict }) => `| \`${name}\` | ${options.workload} | ${about} | ${REQUIRED[verdict]} |`).join('\n')}`;
