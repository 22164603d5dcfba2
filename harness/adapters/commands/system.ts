import type { Call, Client, ClientBinding, ProgramSupport, StartedWorkload } from '../../client.ts';
import { EnvironmentError, ExpectedError, RoutineError, Surprise } from '../../errors.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { seeded } from '../../random.ts';
import { lastOutputLines } from '../../support/last-output.ts';
import type { System } from '../../system.ts';
import { COMMANDS, type Evaluation, type Property } from '../../workload.ts';
import { patienceNs } from '../patience.ts';
import { meaningOf, untilEnded, type Meaning } from './execute.ts';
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
  type CommandsRun,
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
  const executions = resources.use(new Executions(run, template, options.wait * 1000));
  if (selection.first !== undefined) await executions.first(selection.first);
  const names = [...selection.drivers, ...selection.checks];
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
      const methodOf = (name: string) => (call: Call) =>
        executions.operation(name, folder && node.name, call);
      return Object.fromEntries(names.map((name) => [name, methodOf(name)])) as Client<never>;
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

const POLL_MS = 100;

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
  readonly #latest = new Map<string, Meaning & { readonly began: number }>();
  /**
   * The final checks that have succeeded, and the `finally_` commands that ended without a result. They may have changed the
   * data, and may not expect to run again.
   */
  readonly #haveRun = new Set<string>();
  /** The time since which each final check has failed in every execution, in nanoseconds. */
  readonly #failingSince = new Map<string, number>();

  constructor(run: CommandsRun, template: Template, waitMs: number) {
    this.#run = run;
    this.#template = template;
    this.#waitMs = waitMs;
  }

  /** Runs the template's `first_` command. Throws an {@link EnvironmentError} if the command fails. */
  async first(name: string): Promise<void> {
    const { ending, what, lastLines } = await this.#execute(name, {}, this.#run.signal);
    if (ending === 'answer') return;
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
    const meaning = await this.#execute(name, { node, replica: via, key: key as string | undefined }, signal);
    const { ending, hasObjected, what, brief, lastLines } = meaning;
    this.#latest.set(name, { ...meaning, began });
    if (!hasObjected || !this.isFinalPhase) this.#failingSince.delete(name);
    else if (!this.#failingSince.has(name)) this.#failingSince.set(name, began);
    if (roleOf(name) === 'finally' ? !hasObjected : roleOf(name) === 'eventually' && ending === 'answer')
      this.#haveRun.add(name);
    if (ending === 'answer') return isDriver(name) ? undefined : true;
    if (hasObjected && !isDriver(name)) {
      const violated = `${via === undefined ? '' : `at ${via}, `}it ${what}`;
      return this.#haveRun.has(name)
        ? {
            violated: `${violated}, but an earlier run of it may have changed the data`,
            lastLines,
            isDoubtful: true,
          }
        : { violated, lastLines };
    }
    // Record the first failure of each command that may prevent a pass, so that the result shows its output.
    const isAllowed = ending === 'refusal' || (ending === 'outage' && this.#run.hadFaults());
    if (!signal.aborted && !isAllowed && !this.#reported.has(name)) {
      this.#reported.add(name);
      this.#run.recordFailure(`${name} ${brief}`, lastLines);
    }
    throw new { refusal: RoutineError, outage: ExpectedError, surprise: Surprise }[ending](what);
  }

  /**
   * Returns how long a check should be repeated after its latest execution, in nanoseconds. An exit code does not
   * distinguish a violated rule from a service that is unavailable or has a rate limit.
   */
  patienceFor(check: string): number {
    const { ending, began = 0 } = this.#latest.get(check) ?? {};
    if (ending === 'outage' || ending === 'refusal') return patienceNs(ending === 'refusal');
    // A check that has failed for this long at one node need not be repeated at the next.
    return began < (this.#failingSince.get(check) ?? -Infinity) + patienceNs() ? patienceNs() : 0;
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
    const meaning = meaningOf(ending, this.#run.expectedErrors);
    const prefix = `${(this.loadEnd === 0 ? 0 : began / 1e9).toFixed(3)} ${name}${call.key ? ` ${call.key}` : ''}`;
    for (const line of ending.lines) clientLog(`${prefix}: ${line}`);
    if (meaning.ending !== 'answer') clientLog(`${prefix} ${meaning.what}`);
    return meaning;
  }
}
