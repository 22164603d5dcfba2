import { join } from 'node:path';
import type {
  AdapterCall,
  Call,
  Client,
  ClientBinding,
  ProgramSupport,
  StartedWorkload,
} from '../../client.ts';
import { EnvironmentError, ExpectedError, Inexcusable, RoutineError } from '../../errors.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { seeded } from '../../random.ts';
import { soundsLikeDamage } from '../../support/error-kinds.ts';
import { excerptOf, lastOutputLines } from '../../support/last-output.ts';
import type { System } from '../../system.ts';
import { COMMANDS, type Evaluation, type Property } from '../../workload.ts';
import { patienceNs } from '../patience.ts';
import { Replicas } from '../replicas.ts';
import {
  hintsAtRefusal,
  isRoutine,
  mayHaveBeenRefused,
  meaningOf,
  reportsProblem,
  untilEnded,
  type Ending,
  type Meaning,
} from './execute.ts';
import {
  Drivers,
  finalCommands,
  placesToCheck,
  isDriver,
  roleOf,
  selectCommands,
  type FinalCheck,
} from './schedule.ts';
import {
  commandsIn,
  containerTemplate,
  localTemplate,
  printsErrors,
  type CommandsRun,
  servicesNamedIn,
  type CommandCall,
  type Template,
} from './templates.ts';
import workload, { type Options } from './workload.ts';

/**
 * Returns a copy of the system in which the commands of a test template replace the clients. See
 * docs/how-to/commands.md. Throws a `UsageError` if the directory contains no runnable commands.
 *
 * @param folder a local directory. If it is omitted, the templates are loaded from the containers defined in the
 * system's Compose file.
 */
export function withCommands(system: System, folder?: string): System {
  if (folder !== undefined) commandsIn(folder);
  const binding: ClientBinding = {
    workload: COMMANDS,
    definition: workload,
    open: () => Promise.reject(new Error(`the workload ${COMMANDS} has not been started`)),
    // The cast is safe because `programs` is missing only in the simulation, which does not allow test templates.
    start: (run) =>
      startCommands(
        { ...run, ...(run.programs as ProgramSupport), random: seeded(run.seed).fork('clients') },
        folder,
      ),
  };
  return { ...system, clients: [binding], workloads: {}, swarmWorkloads: [], rate: undefined };
}

async function startCommands(run: CommandsRun, folder: string | undefined): Promise<StartedWorkload> {
  const options = run.options as unknown as Options;
  await using resources = new AsyncDisposableStack();
  if (folder === undefined && options.awaitSetup) await untilSetUp(run, options.wait);
  const template =
    folder === undefined
      ? await containerTemplate(run, options.template)
      : localTemplate(
          folder,
          resources.use(await registerRun({ run: 'labrys-commands', folders: [] })).folder,
          run,
        );
  const selection = selectCommands([...template.keys()], run.random.fork('commands'));
  const loud = selection.drivers.filter((name) => folder !== undefined && printsErrors(join(folder, name)));
  const executions = resources.use(new Executions(run, template, options.wait * 1000, loud));
  if (selection.first !== undefined) await executions.first(selection.first);
  const names = [...selection.drivers, ...selection.checks];
  const named =
    folder === undefined ? run.services.map(({ name }) => name) : servicesNamedIn(folder, run.services);
  const owned = resources.move();
  return {
    properties: selection.checks.map((name): Property => ({
      name,
      kind: roleOf(name) === 'anytime' ? 'always' : 'eventually',
      source: 'command',
    })),
    main() {
      executions.loadEnd = run.time.now() + run.loadMs * 1e6;
      return new Drivers(selection, options.parallel);
    },
    final() {
      executions.isFinalPhase = true;
      return finalCommands(selection, placesToCheck(executions.served, run.services), (check) =>
        executions.patienceFor(check),
      );
    },
    async open({ node, nodes }) {
      if (folder !== undefined) executions.served = nodes.map(({ name }) => name);
      const usedServices = [...new Set([...nodes.map(({ name }) => name), ...named])];
      const methodOf = (name: string) => (call: AdapterCall) => {
        call.noteDetails?.({ requests: [], usedServices });
        return executions.operation(name, folder && node.name, call);
      };
      return Object.fromEntries(names.map((name) => [name, methodOf(name)])) as Client<never>;
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

const POLL_MS = 100;
/** The number of different lines to remember from the output of successful driver commands. */
const MAX_USUAL_LINES = 1000;

/** Removes the keys, numbers and ids from a line of output. */
const withoutNumbers = (line: string): string =>
  line.replaceAll(/\w+/g, (word) => (/\d/.test(word) ? '' : word));

async function untilSetUp(
  { assertions, time, signal, announce }: CommandsRun,
  seconds: number,
): Promise<void> {
  if (!assertions.isSetUp) announce('waiting until a service writes the line antithesis_setup');
  for (const end = time.now() + seconds * 1e9; !assertions.isSetUp; await time.sleep(POLL_MS, signal))
    if (time.now() > end)
      throw new EnvironmentError(`no service signaled within ${seconds} s that testing may begin`, {
        hint: 'One of the services must append {"antithesis_setup":{"status":"complete"}} to $ANTITHESIS_OUTPUT_DIR/sdk.jsonl. Allow more time with --with wait=SECONDS, or start without waiting by adding --with awaitSetup=false.',
      });
}

/** Executes the template's commands during one run. Disposing of it kills any commands that are still running. */
class Executions implements AsyncDisposable {
  /** The time at which the load ends, in nanoseconds since the start of the run. */
  loadEnd = 0;
  isFinalPhase = false;
  /** The nodes to which the commands can be directed. A command in a container chooses its own. */
  served: readonly string[] = [];
  readonly #run: CommandsRun;
  readonly #template: Template;
  readonly #waitMs: number;
  readonly #ended = new AbortController();
  readonly #running = new Set<Promise<unknown>>();
  /**
   * The names of the commands whose failure and output have already been recorded. Each command is recorded only once.
   */
  readonly #reported = new Set<string>();
  /** The name of a command that had to be killed in the main phase because it did not exit on its own. */
  #killed: string | undefined;
  /** How the latest execution of each command ended. */
  readonly #latest = new Map<
    string,
    { readonly kind: Meaning['kind']; readonly ending: Ending; readonly began: number }
  >();
  /**
   * The final checks that have succeeded, and the `finally_` commands that could not reach a service. They may have
   * changed the data, and may not expect to run again.
   */
  readonly #haveRun = new Set<string>();
  /** The lines that driver commands have printed when they succeeded, without their numbers. */
  readonly #usualLines = new Set<string>();
  /** The commands that have printed an error when they could not reach a service. */
  readonly #haveReportedOutage = new Set<string>();
  /** The drivers whose text shows that they would do so. */
  readonly #loud: readonly string[];
  readonly #replicas: ReadonlyMap<string, Replicas>;
  /** The time since which each final check has failed in every execution, in nanoseconds. */
  readonly #failingSince = new Map<string, number>();

  constructor(run: CommandsRun, template: Template, waitMs: number, loud: readonly string[]) {
    this.#run = run;
    this.#loud = loud;
    this.#template = template;
    this.#waitMs = waitMs;
    this.#replicas = new Map([...template.keys()].filter(isDriver).map((name) => [name, new Replicas()]));
  }

  /** Runs the template's `first_` command. Throws an {@link EnvironmentError} if the command fails. */
  async first(name: string): Promise<void> {
    const { outcome, what, lastLines } = await this.#execute(name, {}, this.#run.signal);
    if (outcome === 'ok') return;
    for (const line of lastOutputLines(`${name} failed`, lastLines)) this.#run.announce(line);
    throw new EnvironmentError(`${name} ${what}`, {
      hint: 'This command runs before any fault, so the test cannot begin. Its output is in clients.log in the run’s directory.',
    });
  }

  /**
   * Runs a command as an operation. For a driver command, which generates load, this method resolves on success and
   * throws otherwise. For a command that checks the system, it resolves with the result of the check, and throws if
   * there is no result. `node` is undefined for a command in a container, which chooses its own nodes.
   */
  async operation(
    name: string,
    own: string | undefined,
    { key, value, signal }: Call,
  ): Promise<Evaluation | undefined> {
    this.#latest.delete(name);
    const began = this.#run.time.now();
    if (roleOf(name) === 'finally' && this.#killed !== undefined)
      throw new ExpectedError(`was not run, because ${this.#killed} did not exit on its own`);
    const { via } = (value ?? {}) as Partial<FinalCheck>;
    const node = via !== undefined && this.served.includes(via) ? via : own;
    const { kind, what, brief, lastLines, isDoubtful, ending } = await this.#execute(
      name,
      { node, replica: via, key: key as string | undefined },
      signal,
    );
    this.#latest.set(name, { kind, ending, began });
    if (kind !== 'failed' || !this.isFinalPhase) this.#failingSince.delete(name);
    else if (!this.#failingSince.has(name)) this.#failingSince.set(name, began);
    const [replicas, used] = [this.#replicas.get(name), node === undefined ? [] : [node]];
    const isRefused = kind !== 'ok' && isRoutine(ending);
    if (kind === 'ok' || isRefused) replicas?.count(used, kind === 'ok' ? 'accepted' : 'refused');
    if (kind === 'unreachable') this.#haveReportedOutage.add(name);
    if (
      roleOf(name) === 'finally'
        ? kind === 'ok' || kind === 'unreachable'
        : roleOf(name) === 'eventually' && kind === 'ok'
    )
      this.#haveRun.add(name);
    if (kind === 'ok' && !isDriver(name)) return true;
    if (kind === 'ok') {
      for (const line of lastLines)
        if (this.#usualLines.size < MAX_USUAL_LINES) this.#usualLines.add(withoutNumbers(line));
      return undefined;
    }
    const place = via === undefined ? '' : `at ${via}, `;
    if (kind === 'failed' && this.#haveRun.has(name))
      return {
        violated: `${place}it ${what}, but an earlier run of it may have changed the data`,
        lastLines,
        isDoubtful: true,
      };
    // During the load, a check is not repeated. If it says nothing, only the other commands show that requests fail.
    const mayBeRefusal =
      !this.isFinalPhase &&
      mayHaveBeenRefused(ending) &&
      (lastLines.length > 0 || this.#haveReportedOutage.size > 0);
    // The exit code may be that of a silent request, as with `curl -sf`, `wget -q` or `timeout`.
    const isUnexplained = !ending.hasErrorOutput && ending.code !== 1;
    if (!isDriver(name) && kind === 'failed')
      return {
        violated: `${place}it ${what}`,
        lastLines,
        ...((isUnexplained || ((isDoubtful || mayBeRefusal) && roleOf(name) !== 'eventually')) && {
          isDoubtful: true,
        }),
      };
    // The requests of commands are expected to fail during faults. Record the first other failure of each command, so
    // that the result shows its output.
    const isProblem =
      kind === 'failed' &&
      reportsProblem(
        ending,
        (line) => this.#usualLines.has(withoutNumbers(line)),
        this.#haveReportedOutage.has(name) || this.#loud.includes(name),
      );
    const mayBeRequest = kind !== 'late' && kind !== 'broken' && !isProblem;
    const isNormal = mayBeRequest && isRefused;
    const isExpected = isNormal || (mayBeRequest && this.#run.hadFaults());
    if (!signal.aborted && !isExpected && !this.#reported.has(name)) {
      this.#reported.add(name);
      this.#run.recordFailure(`${name} ${brief}`, lastLines);
    }
    if (isProblem || (kind === 'broken' && !isDoubtful)) throw new Inexcusable(what);
    // The response that made a command give up may say more than the command's own last words.
    const damage = ending.lines.find(soundsLikeDamage);
    if (damage !== undefined) throw new ExpectedError(`${brief}: ${excerptOf([damage])[0]}`);
    // The judge knows routine errors by their messages, so this one needs a message of its own.
    if (isNormal && replicas?.refusesEverything(used))
      throw new ExpectedError(`${node} has refused every execution; it ${what}`);
    throw new (isNormal ? RoutineError : ExpectedError)(what);
  }

  /**
   * Returns how long a check should be repeated after its latest execution, in nanoseconds. An exit code does not
   * distinguish a violated rule from a service that is unavailable or has a rate limit.
   */
  patienceFor(check: string): number {
    const latest = this.#latest.get(check);
    if (latest?.kind === 'unreachable') return patienceNs(isRoutine(latest.ending));
    const since = this.#failingSince.get(check);
    if (latest === undefined || since === undefined) return 0;
    const patience = patienceNs(hintsAtRefusal(latest.ending));
    // A check that has failed for this long at one node need not be repeated at the next.
    return latest.began < since + patience ? patience : 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ended.abort();
    await Promise.allSettled(this.#running);
  }

  async #execute(name: string, call: CommandCall, signal: AbortSignal) {
    const { time, random, clientLog } = this.#run;
    const began = time.now();
    // The final phase can begin before `loadEnd`, because the load ends early when a `singleton_driver_` command exits.
    const loadMs = this.isFinalPhase ? 0 : Math.max(0, this.loadEnd - began) / 1e6;
    const start = random.pick(this.#template.get(name) ?? []);
    const running = start(call).then((program) =>
      untilEnded(program, loadMs + this.#waitMs, time, AbortSignal.any([signal, this.#ended.signal])),
    );
    this.#running.add(running);
    const ending = await running.finally(() => this.#running.delete(running));
    if (ending.isLate && !this.isFinalPhase) this.#killed ??= name;
    const meaning = meaningOf(ending);
    const prefix = `${(this.loadEnd === 0 ? 0 : began / 1e9).toFixed(3)} ${name}${call.key ? ` ${call.key}` : ''}`;
    for (const line of ending.lines) clientLog(`${prefix}: ${line}`);
    if (meaning.outcome !== 'ok') clientLog(`${prefix} ${meaning.what}`);
    return { ...meaning, ending };
  }
}
