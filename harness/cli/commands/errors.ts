import { UsageError } from '../../errors.ts';
import { generatorOf } from '../../drive/source.ts';
import { readHistory } from '../../judge/read-history.ts';
import { adviceOn, surveyWrites } from '../../judge/write-errors.ts';
import { defaultNodes } from '../../plan/create-plan.ts';
import { parseDuration, printDuration } from '../../plan/parse.ts';
import type { Plan } from '../../plan/plan.ts';
import { enterNamespace } from '../../provision/local/enter-namespace.ts';
import { exitCodes } from '../../record/exit-codes.ts';
import { intolerancesOf, type System } from '../../system.ts';
import { parsePairs, systemOptions } from '../../plan/options.ts';
import { describeErrors, type ErrorsResult } from '../errors-result.ts';
import { loadFault, loadSystem, type AnyWorkload } from '../../plan/plugins.ts';
import { prepare } from '../../plan/prepare.ts';
import { printResult } from '../print.ts';
import { supportedFaults } from '../../plan/supported-faults.ts';
import { ERRORS_DEFAULTS, type TestOptions } from '../test-command.ts';
import { runWithProgress } from './test.ts';
import { printOut } from '../../support/output.ts';

export interface ErrorsOptions extends TestOptions {
  readonly wait: string;
}

/**
 * The workloads that can write unique values and read all of them at the end, the preferred ones first, with the options
 * that make them do so. Registers get one write each.
 */
const WORKLOADS: Readonly<Partial<Record<string, readonly string[]>>> = {
  set: [],
  log: [],
  broadcast: [],
  register: ['keys=1000', 'zipf=0', 'perKey=1', 'read=0', 'write=1', 'cas=0'],
  queue: ['enqueue=0.9999', 'promise=total'],
};
/** A leader that does not hear the others for long causes errors that short faults do not. */
const DEFAULT_FAULTS = ['partition', 'kill', 'pause', 'deaf-leader'];

/**
 * `labrys errors`: write unique values while faults are injected, read everything at the end, and show for each error how
 * many of its writes took effect.
 */
export async function errors(specifier: string, options: ErrorsOptions): Promise<number> {
  // This restarts the program in a new namespace, so it comes first.
  if ((options.runtime ?? 'local') === 'local') enterNamespace();
  const waitMs = parseDuration(options.wait, '--wait');
  const system = await loadSystem(specifier);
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
    with: [...added, ...(options.with ?? [])],
  });
  const { plan } = prepared;
  const ran = await runWithProgress(
    {
      ...prepared,
      plan: {
        ...plan,
        phases: plan.phases.map((phase) =>
          phase.name === 'final' ? { ...phase, seconds: (phase.seconds ?? 0) + waitMs / 1000 } : phase,
        ),
        reproduce: reproduceCommand(plan, added, waitMs),
      },
      workload: withDelayedReads(prepared.workload, waitMs),
    },
    options,
  );
  const { history, marks } = readHistory(ran.folder);
  // Without the final reads, only writes that took effect would be counted.
  const isComplete = marks.some(({ name, what }) => name === 'phase' && what === 'final');
  if (ran.interrupted || !isComplete || ran.result.verdict === 'could-not-run') {
    printResult(ran.plan, ran.result, ran.folder, options);
    return ran.interrupted ? 130 : exitCodes['could-not-run'];
  }
  const { errors: found, ...counts } = surveyWrites(history, marks, prepared.workload.reads);
  const version = ran.plan.versions['system'];
  const result: ErrorsResult = {
    schema: 'labrys/errors@1',
    run: ran.plan.run,
    system: system.name,
    ...(version !== undefined && { version }),
    workload: prepared.workload.name,
    runtime: ran.plan.runtime,
    faults: ran.result.metrics.faultsConfirmed,
    ...counts,
    errors: found.map((error) => ({ ...error, advice: adviceOn(error, counts) })),
    ...(ran.result.verdict === 'violation' && { violation: ran.result.sentence }),
    ...(ran.result.errors && { problems: ran.result.errors }),
    reproduce: ran.plan.reproduce,
  };
  printOut(options.json ? `${JSON.stringify(result)}\n` : describeErrors(result));
  if (found.every(({ applied, absent }) => applied + absent === 0)) return exitCodes.undecided;
  return result.errors.some(({ advice }) => advice === 'wrong') ? exitCodes.violation : exitCodes.pass;
}

function defaultWorkload({ name, clients }: System): string {
  const found = Object.keys(WORKLOADS).find((workload) => clients.some((one) => one.workload === workload));
  if (found !== undefined) return found;
  throw new UsageError(`${name} has no client that writes unique values and reads them again`, {
    hint: `Add one with clientFor(workload, open) in its file, for one of these workloads: ${Object.keys(WORKLOADS).join(', ')}.`,
  });
}

/** Of {@link DEFAULT_FAULTS}, those that the system is made for. The runtime is checked later. */
async function defaultFaults(
  system: System,
  { runtime = 'local', nodes, option = [] }: TestOptions,
): Promise<string> {
  const faults = await Promise.all(DEFAULT_FAULTS.map(loadFault));
  const capabilities = new Set(faults.flatMap(({ needs }) => needs));
  const { supported } = await supportedFaults(
    faults,
    { name: runtime, capabilities },
    system,
    intolerancesOf(system, systemOptions(system, parsePairs('--option', option))),
  );
  return supported
    .filter(({ minNodes = 1 }) => minNodes <= Number(nodes ?? system.size ?? defaultNodes))
    .map(({ name }) => name)
    .join(',');
}

/** The workload, but its final phase begins with a pause, in which delayed writes may still take effect. */
function withDelayedReads(workload: AnyWorkload, waitMs: number): AnyWorkload {
  const { final } = workload;
  if (final === undefined) return workload;
  return {
    ...workload,
    final(options, random) {
      const source = generatorOf(final(options, random));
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

/** The command that repeats the run, without the options that this command adds by itself. */
function reproduceCommand({ reproduce }: Plan, added: readonly string[], waitMs: number): string {
  const command = added.reduce(
    (line, pair) => line.replace(` --with ${pair}`, ''),
    reproduce.replace(/^npx labrys test/, 'npx labrys errors'),
  );
  const wait = printDuration(waitMs);
  return wait === ERRORS_DEFAULTS.wait ? command : `${command} --wait ${wait}`;
}
