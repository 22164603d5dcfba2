/**
 * Implements `labrys errors`. For each error that a system returns, it measures whether the failed writes took effect
 * anyway.
 */
import { generatorOf } from '../drive/load/source.ts';
import { UsageError } from '../errors.ts';
import { adviceOn, tallyWrites } from '../judge/write-errors.ts';
import { reproduceCommand, type Test } from '../plan/command-line.ts';
import { defaultNodes } from '../plan/create-plan.ts';
import { systemOptions } from '../plan/plugin-options.ts';
import { parseNemesis, printDuration } from '../plan/parse.ts';
import { loadFault } from '../plan/plugins.ts';
import { selectSystem } from '../plan/select-system.ts';
import { prepare } from '../plan/prepare.ts';
import { supportedFaults } from '../plan/supported-faults.ts';
import { ERRORS_DEFAULTS, type Pairs, type TestOptions } from '../plan/test-options.ts';
import { intolerancesOf, type System } from '../system.ts';
import type { AnyWorkload } from '../workload.ts';
import type { ErrorsResult } from './errors-result.ts';
import type { Observer } from './run-test.ts';
import { recordTest, type RecordedRun } from './record-test.ts';

/**
 * The workloads that can write unique values and read them all back at the end, in order of preference. Each name maps
 * to the options that the workload needs for this. For example, `register` must write each key only once.
 */
const WORKLOADS: Readonly<Partial<Record<string, Pairs>>> = {
  set: {},
  log: {},
  broadcast: {},
  register: { keys: 1000, zipf: 0, perKey: 1, read: 0, write: 1, cas: 0 },
  queue: { enqueue: 0.9999, promise: 'total' },
};

/**
 * Writes unique values while faults are injected, and reads everything back at the end. It then groups the failed
 * writes by their error, and counts how many in each group took effect. The result has no counts if the run ended
 * before the final reads.
 *
 * @param waitMs how long to wait for delayed writes to take effect before the final reads
 */
export async function measureErrors(
  { system: specifier, options }: Test,
  waitMs: number,
  observer: Observer,
): Promise<{ readonly run: RecordedRun; readonly errors?: ErrorsResult }> {
  const { system } = await selectSystem(specifier, options);
  const requested = options.workload ?? defaultWorkload(system);
  const workload = system.workloads?.[requested]?.workload ?? requested;
  const added = WORKLOADS[workload];
  if (added === undefined)
    throw new UsageError(`labrys errors cannot use the workload ${requested}, whose writes are not unique`, {
      hint: `Available: ${Object.keys(WORKLOADS).join(', ')}.`,
    });
  const prepared = await prepare(specifier, {
    time: ERRORS_DEFAULTS.time,
    deadline: ERRORS_DEFAULTS.deadline,
    ...options,
    workload: requested,
    nemesis: options.nemesis ?? (await defaultFaults(system, options)),
    with: { ...added, ...options.with },
  });
  const { plan } = prepared;
  // Omit the workload options that this command adds automatically.
  const command = reproduceCommand(
    { system: specifier, options: { ...prepared.options, with: options.with } },
    'errors',
  );
  const run = await recordTest(
    {
      ...prepared,
      plan: {
        ...plan,
        phases: plan.phases.map((phase) =>
          phase.name === 'final' ? { ...phase, seconds: (phase.seconds ?? 0) + waitMs / 1000 } : phase,
        ),
        reproduce: waitMs === ERRORS_DEFAULTS.wait ? command : `${command} --wait ${printDuration(waitMs)}`,
      },
      workload: withDelayedReads(prepared.workload, waitMs),
    },
    options,
    observer,
  );
  const { history, annotations } = run;
  // The counts are meaningful only if the final reads ran, because only those reads can show that a write did not take
  // effect.
  const isComplete = annotations.some(({ name, what }) => name === 'phase' && what === 'final');
  if (run.interrupted || !isComplete || run.result.verdict === 'could-not-run') return { run };
  const { errors: found, ...counts } = tallyWrites(
    history,
    annotations,
    prepared.workload.reads,
    plan.deadlineMs,
  );
  const result: ErrorsResult = {
    schema: 'labrys/errors@1',
    run: run.plan.run,
    system: system.name,
    version: run.plan.versions['system'],
    workload: prepared.workload.name,
    runtime: run.plan.runtime,
    faults: run.result.metrics.faultsConfirmed,
    ...counts,
    errors: found.map((error) => ({ ...error, advice: adviceOn(error, counts) })),
    violation: run.result.verdict === 'violation' ? run.result.sentence : undefined,
    problems: run.result.errors,
    reproduce: run.plan.reproduce,
  };
  return { run, errors: result };
}

function defaultWorkload({ name, clients }: System): string {
  const found = Object.keys(WORKLOADS).find((workload) => clients.some((one) => one.workload === workload));
  if (found !== undefined) return found;
  throw new UsageError(`${name} has no client that writes unique values and reads them back`, {
    hint: `Add clientFor(workload, open) to the system file for one of these workloads: ${Object.keys(WORKLOADS).join(', ')}.`,
  });
}

/**
 * Returns the default value of `--nemesis`, reduced to the faults that the system is designed to tolerate. Whether the
 * runtime supports them is checked later.
 */
async function defaultFaults(
  system: System,
  { runtime = 'local', nodes, options }: TestOptions,
): Promise<string> {
  const faults = await Promise.all(parseNemesis(ERRORS_DEFAULTS.nemesis).map(({ name }) => loadFault(name)));
  const capabilities = new Set(faults.flatMap(({ needs }) => needs));
  const { supported } = await supportedFaults(
    faults,
    { name: runtime, capabilities },
    system,
    intolerancesOf(system, systemOptions(system, options)),
  );
  return supported
    .filter(({ minNodes = 1 }) => minNodes <= (nodes ?? system.size ?? defaultNodes))
    .map(({ name }) => name)
    .join(',');
}

/**
 * Returns a copy of the workload whose final phase begins with a pause, during which delayed writes can still take
 * effect.
 */
function withDelayedReads(workload: AnyWorkload, waitMs: number): AnyWorkload {
  const { final } = workload;
  if (final === undefined) return workload;
  return {
    ...workload,
    final(...args) {
      const source = generatorOf(final(...args));
      let began: number | undefined;
      return {
        next(turn) {
          began ??= turn.time;
          return turn.time - began < waitMs * 1e6 ? 'wait' : source.next(turn);
        },
        observe: (event) => source.observe?.(event),
      };
    },
  };
}
