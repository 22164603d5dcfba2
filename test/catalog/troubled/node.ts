/**
 * A store whose data is always consistent, but which can have other troubles, such as errors or a worker that gives up.
 * The first node keeps the data, and the others forward requests to it. See ../troubles.ts.
 */
import { NotApplied, type Key, type Protocol } from 'labrys/kit';
import { jobOperations, type JobTable, type StoredJob } from '../../../workloads/testing/job-workers.ts';

interface Request {
  readonly f: string;
  readonly key: Key;
  readonly input: unknown;
}

type Step = readonly [f: 'r' | 'append', key: Key, element: number | null];

/** How much longer a lease lasts if it is renewed. */
const RENEWED_MS = 2000;

/** How long a lock is granted for. Locks have no fencing tokens, and the input of each operation is its process. */
const LOCK_LEASE_MS = 1000;

/** Reading this key returns a node's checksum. */
export const CHECKSUM = 'checksum';
/** Reading this key makes a node rewrite its copy of the data. */
export const COMPACT = 'compact';

const NAMES = {
  register: ['read', 'write', 'cas'],
  jobs: ['add', 'cancel', 'take', 'finish'],
  queue: ['enqueue', 'dequeue'],
  'list-append': ['txn'],
  lock: ['acquire', 'use', 'release'],
};

const protocol: Protocol<{ forward: { in: Request; out: unknown } }> =
  ({ options: { trouble } }) =>
  (host) => {
    const { id, peers, disk, clock, random } = host;
    const first = [id, ...peers].toSorted()[0] as string;
    const starts = disk.list<number>('starts');
    const wasRestarted = starts.items.length > 0;
    if (trouble === 'restarts-only-once' && starts.items.length > 1) throw new Error('the lock file exists');
    starts.push(clock.wall());
    const upMs = (): number => clock.wall() - (starts.items.at(-1) as number);
    const isUnlucky = trouble === 'rare-damage' && id === first && !wasRestarted && random.below(5) === 0;
    const isRare = (): boolean => random.below(30) === 0;
    /** The jobs that were removed only in memory. */
    const forgotten = new Set<string>();
    const stored = (): readonly StoredJob[] => disk.get<StoredJob[]>('jobs') ?? [];
    const table: JobTable = {
      get now() {
        return clock.wall();
      },
      jobs: () => stored().filter((job) => !forgotten.has(job.id)),
      put(name, job) {
        if (job === null && trouble === 'done-not-stored') return void forgotten.add(name);
        const all = stored().some((old) => old.id === name) ? stored() : [...stored(), { id: name }];
        disk.set(
          'jobs',
          all.flatMap((old) => (old.id === name ? (job ?? []) : old)),
        );
      },
    };
    const finished = new Set<string>();
    let loopingJob: string | undefined;
    let [addedAt, hasDropped] = [0, false];

    const executeOnLock = ({ f, key, input: process }: Request): unknown => {
      const name = `lock ${key} ${trouble === 'forgets-locks' ? starts.items.length : ''}`;
      const [holder, until = 0] = disk.get<[unknown, number]>(name) ?? [];
      const isHeld = clock.wall() < until;
      if (f === 'use') return true;
      if (f === 'release') return isHeld && holder === process && (disk.set(name, [null, 0]), true);
      return !isHeld && (disk.set(name, [process, clock.wall() + LOCK_LEASE_MS]), [null, LOCK_LEASE_MS]);
    };

    const execute = ({ f, key, input }: Request): unknown => {
      if (NAMES.lock.includes(f)) return executeOnLock({ f, key, input });
      const value = disk.get(`key ${key}`) ?? null;
      const elements = (value ?? []) as number[];
      const put = (next: unknown): void => disk.set(`key ${key}`, next);
      if (f === 'read') return value;
      if (f === 'write') return put(input);
      if (f === 'cas' && trouble === 'cas-cannot-write' && wasRestarted && value === (input as unknown[])[0])
        throw new NotApplied('unavailable');
      if (f === 'cas') return value === (input as unknown[])[0] && (put((input as unknown[])[1]), true);
      if (f === 'txn')
        return (input as Step[]).map(([step, list, element]) => {
          const old = disk.get<number[]>(`key ${list}`) ?? [];
          if (step === 'append') disk.set(`key ${list}`, [...old, element]);
          return [step, list, step === 'r' ? old : element];
        });
      if (f === 'enqueue') return put([...elements, input]);
      if (f === 'dequeue') return (put(elements.slice(1)), elements[0] ?? null);
      if (f === 'add' && trouble === 'some-run-twice' && (input as unknown[]).length > 1) addedAt = upMs();
      if (f === 'add' && trouble === 'drops-late-jobs') {
        // After the load, jobs are added half a second apart.
        const isFirstLate = !hasDropped && upMs() > 5000 && upMs() - addedAt > 400;
        addedAt = upMs();
        if (isFirstLate) return void (hasDropped = true);
      }
      if (f === 'finish' && (trouble === 'runs-twice' || trouble === 'some-run-twice')) {
        const [{ id: job }] = input as [StoredJob];
        const isAffected =
          trouble === 'runs-twice' || (wasRestarted && job.endsWith('7') && upMs() - addedAt < 300);
        if (isAffected && !finished.has(job)) return void finished.add(job);
      }
      if (f === 'finish' && trouble === 'one-job-loops' && wasRestarted) {
        const [{ id: job }] = input as [StoredJob];
        if ((loopingJob ??= job) === job) return undefined;
      }
      if (f === 'take' && (trouble === 'renews' || (trouble === 'renewal-dies' && !wasRestarted))) {
        const jobs = table.jobs().map((job) => (job.isLeased ? { ...job, due: job.due + RENEWED_MS } : job));
        return jobOperations.take({
          now: table.now,
          jobs: () => jobs,
          put: (name, job) => table.put(name, job),
        });
      }
      return jobOperations[f as keyof typeof jobOperations](table, key, input as never);
    };
    /** For how long the first node refuses writes after it has become the leader again. */
    const takeoverMs = { 'leader-warms-up': 3000, 'leader-stalls': 20_000 }[trouble ?? ''];
    if (takeoverMs !== undefined) host.report({ role: id === first ? 'leader' : 'follower' });
    const commit = async (request: Request): Promise<unknown> => {
      if (wasRestarted && request.f !== 'read' && upMs() < (takeoverMs ?? 0))
        throw new NotApplied('the leader is taking over');
      const output = execute(request);
      await disk.sync();
      return output;
    };

    let checks = 0;
    /** Returns the checksum of this node's copy of the data, which no operation of a workload reads. */
    const checksum = (): number => {
      checks++;
      if (trouble === 'copy-unreadable' || (trouble === 'copy-busy' && checks < 4))
        throw new Error('the copy is being rebuilt');
      if (disk.get('copy') === 'truncated') return -Number(id.slice(1));
      if (id !== 'n3') return 0;
      return trouble === 'copy-lags' ? Math.max(0, 4 - checks) : Number(trouble === 'copy-differs');
    };

    const compact = async (): Promise<null> => {
      if (disk.get('copy') === 'truncated') return null;
      disk.set(trouble === 'copy-rewritten-in-place' ? 'copy' : 'new copy', 'truncated');
      await disk.sync();
      await clock.sleep(500);
      disk.set('copy', 'complete');
      await disk.sync();
      return null;
    };

    const requestsIn: number[] = [];
    const isWithinQuota = (): boolean => {
      const minute = Math.floor(upMs() / 60_000);
      return (requestsIn[minute] = (requestsIn[minute] ?? 0) + 1) <= 100;
    };
    /** The keys are numbered in the order in which they come into use. */
    let firstKey: number | undefined;
    const isNew = (key: Key): boolean =>
      Number(String(key).slice(1)) > (firstKey ??= Number(String(key).slice(1))) + 10;

    let hasLostConnection = false;
    const serve = async (request: Request): Promise<unknown> => {
      const { f } = request;
      if (request.key === CHECKSUM) return checksum();
      if (request.key === COMPACT) return await compact();
      if (Array.isArray(request.input) && f === 'write')
        return trouble === 'batch-forgotten'
          ? undefined
          : await serve({ ...request, input: request.input[0] });
      const isRecovering = wasRestarted && upMs() < 1500;
      if (trouble === 'read-errors' && f === 'read' && isRare())
        throw new Error(`error ${random.below(1000)}`);
      if (trouble === 'write-errors' && f === 'write' && isRare()) throw new Error('internal error');
      if (trouble === 'returns-errors' && f === 'write' && isRare()) return { error: 'busy' };
      if (trouble === 'rare-errors' && random.below(80) === 0) throw new Error('internal error');
      if (trouble === 'declared-errors' && isRare()) throw new Error('too many requests');
      if (trouble === 'conflicts' && isRare()) throw new NotApplied('the transaction conflicted');
      if (trouble === 'drops-requests' && isRare()) await new Promise(() => {});
      if (trouble === 'lock-waits' && isRare()) await host.clock.sleep(8000);
      if (trouble === 'hangs-after-restart' && wasRestarted && random.below(7) === 0)
        await new Promise(() => {});
      if (trouble === 'slow-start' && !wasRestarted && upMs() < 2000)
        throw new Error('there is no leader yet');
      if (trouble === 'slow-recovery' && isRecovering) throw new Error('the log is being replayed');
      if (trouble === 'bad-checksums' && isRecovering) throw new Error('checksum mismatch');
      if (trouble === 'forbidden-error' && isRecovering) throw new Error('assertion failed');
      if (trouble === 'cas-stays-dead' && wasRestarted && f === 'cas') throw new NotApplied('unavailable');
      if (trouble === 'half-turned-away' && wasRestarted && random.below(2) === 0)
        throw new NotApplied('status 503');
      if (trouble === 'turns-away-briefly' && wasRestarted && upMs() < 8000 && random.below(2) === 0)
        throw new NotApplied('status 503');
      if (trouble === 'node-stays-dead' && wasRestarted && id === 'n3') throw new NotApplied('unavailable');
      if (id === 'n3' && starts.items.length === 2) {
        if (trouble === 'stuck-until-restart') throw new NotApplied('unavailable');
        if (trouble === 'throttled-until-restart' && random.below(12) > 0)
          throw new NotApplied('the rate limit is exceeded');
        if (trouble === 'crawls-until-restart' || (trouble === 'warms-up-slowly' && upMs() < 50_000))
          await host.clock.sleep(2000);
      }
      if (trouble === 'node-stops' && id === 'n3' && upMs() > 3000) throw new NotApplied('unavailable');
      const safeModeMs = { 'safe-mode-ends': 35_000, 'safe-mode-stays': Infinity }[trouble ?? ''] ?? 0;
      if (starts.items.length > 2 && f !== 'read' && upMs() < safeModeMs)
        throw new NotApplied('the store is in safe mode');
      if (trouble === 'relapses' && wasRestarted && upMs() > 1500 && random.below(4) === 0)
        throw new Error('internal error');
      if (trouble === 'fills-up' && f !== 'read' && upMs() > 3000)
        throw new NotApplied('the quota is used up');
      if (trouble === 'wedges' && f !== 'read' && upMs() > 5000) await new Promise(() => {});
      if (trouble === 'backups' && f !== 'read' && upMs() % 4000 > 1000)
        throw new NotApplied('a backup is running');
      if (trouble === 'key-stays-locked' && wasRestarted && f !== 'read' && request.key === 'x1')
        throw new NotApplied('the key is locked');
      if (trouble === 'locked-while-slow' && wasRestarted) {
        if (f !== 'read' && request.key === 'x1') throw new NotApplied('the key is locked');
        if (id === 'n3' && upMs() < 60_000) await host.clock.sleep(2000);
      }
      if (trouble === 'lock-expires' && wasRestarted && f !== 'read' && request.key === 'x1' && upMs() < 8000)
        throw new NotApplied('the key is locked');
      if (trouble === 'pool-shrinks' && wasRestarted && f !== 'read' && random.below(12) > 0)
        throw new NotApplied('the pool is exhausted');
      if (trouble === 'contention' && f !== 'read' && random.below(4) > 0)
        throw new NotApplied('the transaction conflicted');
      if (trouble === 'new-keys-refused' && wasRestarted && f !== 'read' && isNew(request.key))
        throw new NotApplied('there is no room for another key');
      const isArchived = wasRestarted && id === 'n3' && request.key === 'x0';
      if (
        isArchived &&
        (trouble === 'old-key-unreadable' || (trouble === 'archive-warms-up' && upMs() < 4000))
      )
        throw new Error('the archive is offline');
      if (trouble === 'rate-limit' && !isWithinQuota()) throw new NotApplied('the rate limit is exceeded');
      if (trouble === 'stays-throttled' && wasRestarted && random.below(12) > 0)
        throw new NotApplied('the rate limit is exceeded');
      if (wasRestarted && (trouble === 'crawls' || (trouble === 'cold-cache' && upMs() < 20_000)))
        await host.clock.sleep(2000);
      if (trouble === 'often-crawls' && wasRestarted && random.below(5) === 0) await host.clock.sleep(2000);
      if (trouble === 'stalls-at-times' && upMs() % 11_000 > 8500)
        await host.clock.sleep(11_000 - (upMs() % 11_000));
      if (trouble === 'cancel-stays-dead' && wasRestarted && f === 'cancel') return false;
      if (trouble === 'stops-confirming' && wasRestarted && id === 'n3' && f === 'finish') return undefined;
      if (trouble === 'never-writes' && f !== 'read') throw new NotApplied('the store is read-only');
      if (f === 'txn' && (request.input as Step[]).some(([step]) => step === 'append')) {
        const isPrimary = wasRestarted ? id === 'n2' && trouble === 'primary-moves' : id === 'n1';
        if (!isPrimary) throw new NotApplied('this node is read-only');
      }
      if (isUnlucky && f === 'read') throw new Error('checksum mismatch');
      const isIdle = wasRestarted && id === 'n3' && trouble?.endsWith('-gives-up');
      if (f === 'take' && (isIdle || (trouble === 'standby' && id !== (wasRestarted ? 'n3' : 'n2'))))
        return [];
      if (f === 'dequeue' && isIdle) return null;
      if (trouble === 'never-reconnects' && hasLostConnection && random.below(4) === 0)
        throw new Error('the connection is closed');
      if (id === first) return await commit(request);
      return await host.call(first, 'forward', request).catch((error: unknown) => {
        hasLostConnection = true;
        throw error;
      });
    };

    const methods = Object.entries(NAMES).flatMap(([workload, names]) =>
      names.map((f) => [`${workload}.${f}`, (input: unknown, key: Key) => serve({ f, key, input })]),
    );
    return { start: () => disk.sync(), peer: { forward: commit }, client: Object.fromEntries(methods) };
  };

export default protocol;
